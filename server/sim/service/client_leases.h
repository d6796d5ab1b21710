// LeaseClients grants leases, keeps them alive over streams, lets them expire, and revokes them.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LEASES_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LEASES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "server/sim/service/client_calls.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

class LeaseClients {
 public:
  LeaseClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls)
      : world_(world), connections_(connections), judge_(judge), calls_(calls), leases_(world.scenario.clients) {}

  // Returns one of the client's leases, or 0 if it has none.
  int64_t AnyLease(uint32_t number);

  void Grant(uint32_t number);
  void Revoke(uint32_t number);
  void TimeToLive(uint32_t number);
  void List(uint32_t number);
  // Stops renewing the client's leases.
  void Stop(uint32_t number);

 private:
  // Kept is a lease that a client keeps alive, on a new stream if the old one breaks.
  struct Kept {
    int64_t id = 0;
    int64_t ttl_micros = 0;
    uint32_t server = 0;
    uint64_t call = 0;        // Identifies the keep-alive stream, or is 0 if there is none.
    std::deque<Asked> asked;  // Holds the renewals that await a response.
    bool given_up = false;    // This is true if the lease is no longer renewed.
  };

  void KeepAlive(uint32_t number, int64_t lease);
  void OpenKeeper(uint32_t number, Kept& kept);

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
  std::vector<std::map<int64_t, Kept>> leases_;  // Holds each client's leases, by id.
  int64_t next_lease_ = 1;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LEASES_H_
