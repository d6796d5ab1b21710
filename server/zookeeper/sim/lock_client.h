// LockClient takes and releases a lock by ZooKeeper's recipe: it creates an ephemeral sequential node, and watches the
// node before its own until there is none. It checks that no two clients of one cluster believe that they hold the lock
// at the same time.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_LOCK_CLIENT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_LOCK_CLIENT_H_

#include <cstdint>
#include <deque>
#include <string>

#include "runtime/clock.h"
#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/session.h"

namespace lockstep::sim::zk {

class LockClient {
 public:
  // The client runs from its construction until Stop. `rivals` are all lock clients of the run. The references outlive
  // this object.
  LockClient(Context& context, uint32_t number, const std::deque<LockClient>& rivals);

  void Stop();

 private:
  // Lists the contenders, and takes the next step of the recipe. It can resume the recipe at any point.
  void Contend();
  void OnContenders(const Response& response);
  void Acquire(std::string path);
  void Release();
  // Sends a request, and calls `done` with the response. If the client cannot continue, it calls Contend later instead.
  void Send(const znodes::Operation& request, Connection::Done done);
  bool relies_on_lock() const;

  Context& context_;
  const std::deque<LockClient>& rivals_;
  Session session_;
  runtime::Timer timer_;
  std::string awaited_path_;
  std::string held_path_;
  znodes::SessionId holder_ = 0;  // Identifies the session that has acquired the lock, or is 0 after the release.
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_LOCK_CLIENT_H_
