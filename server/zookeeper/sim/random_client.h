// RandomClient sends bursts of random requests without waiting for responses. Now and then it logs in, moves to another
// member, falls silent, or closes its session.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_RANDOM_CLIENT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_RANDOM_CLIENT_H_

#include <cstdint>

#include "runtime/clock.h"
#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/request_generator.h"
#include "server/zookeeper/sim/session.h"

namespace lockstep::sim::zk {

class RandomClient {
 public:
  // The client runs from its construction until Stop. The references outlive this object.
  RandomClient(Context& context, uint32_t number, RequestGenerator& generator);

  // Stops the client, which either closes its session or leaves it to expire.
  void Stop();
  // Sends a few reads in a later task. Requires: Stop has not been called.
  void ReadSoon();

  const Session& session() const { return session_; }

 private:
  void Think();
  void Act();
  // At regular times, all clients send a quick series of requests, each client of one kind, so that they overlap.
  void Rush(uint64_t kind, int requests);
  void OnConnected();
  void SendBurst();
  // Drops the connection after a delay in which the last requests can reach the server, but perhaps not its Raft log.
  void LeaveSoon();

  Context& context_;
  RequestGenerator& generator_;
  const int64_t think_micros_max_;
  const int64_t burst_max_;
  Session session_;
  runtime::Timer timer_;
  runtime::Timer rush_timer_;
  bool writes_between_ = false;  // A write follows each request of the current rush.
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_RANDOM_CLIENT_H_
