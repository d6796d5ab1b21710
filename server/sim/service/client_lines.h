// LineClients exercises locks and elections. Each client joins the queue of waiters for a lock or for leadership,
// acquires it in its turn, and releases it.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LINES_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LINES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_leases.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

class LineClients {
 public:
  LineClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls, LeaseClients& leases)
      : world_(world),
        connections_(connections),
        judge_(judge),
        calls_(calls),
        leases_(leases),
        observes_(world.scenario.clients) {}

  void Lock(uint32_t number);
  void Campaign(uint32_t number);
  // Unlocks the key of any client, which may hold its lock, wait for it, or neither.
  void UnlockAnother(uint32_t number);
  void Leader(uint32_t number);
  void Observe(uint32_t number);
  // Stops the client's observation of an election.
  void Stop(uint32_t number);

 private:
  // Returns the lease of any client, or 0.
  int64_t BorrowLease();
  // Returns true if another client may wait in a line. In a calm run, the last one must keep the load going.
  bool MayWait() const { return !world_.scenario.has_disturbances() || waiting_ + 1 < world_.scenario.clients; }
  void Unlock(uint32_t number, const Held& held);
  void Lead(uint32_t number, const std::string& name, const Held& held, int turns);

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
  LeaseClients& leases_;
  std::map<std::string, Held> leaderships_;  // Holds the first leadership of each key.
  std::vector<uint64_t> observes_;           // Identifies each client's Observe call, or is 0 if it has none.
  uint32_t waiting_ = 0;                     // Counts the clients that wait for a lock or an election.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_LINES_H_
