// RecoveryGate says what must wait for the sessions of a former cluster (kvsm/znodes/recovered_sessions.h).
//
// While one of them has ephemeral nodes, no client is admitted. Its own client would learn that it has expired, or give
// it up, and then take the nodes for those of its next session. While one of them exists at all, no ephemeral node is
// created, because its client may hold a lock that the state lacks.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_RECOVERY_GATE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_RECOVERY_GATE_H_

#include <cstdint>
#include <optional>
#include <set>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/state.h"

namespace lockstep::zookeeper {

class RecoveryGate {
 public:
  // Finds the former sessions of `state`, which may be null. Requires: no transaction is partly applied.
  void Scan(const znodes::State* state);
  void OnSessionEnded(znodes::SessionId session);

  bool admits_clients() const { return with_nodes_.empty(); }
  bool admits_ephemerals() const { return former_.empty(); }

  // Records that the client of `session`, which exists, has seen writes that the cluster lacks. The members' files have
  // then been rolled back, and the session must not be resumed even when later writes have reached the client's zxid.
  void Bar(znodes::SessionId session) { barred_.insert(session); }
  // Bars the sessions that exist when a recovery opens its stand-in.
  void BarAll(const znodes::State& state);
  bool IsBarred(znodes::SessionId session) const { return barred_.contains(session); }

 private:
  std::set<znodes::SessionId> former_;
  std::set<znodes::SessionId> with_nodes_;  // These are some of `former_`.
  std::set<znodes::SessionId> barred_;
};

// Returns the record that gives the stand-in the longest timeout that this server grants, if it needs one. A recovery
// does not know that limit. If the servers' limits differ, the longest one stays.
// Requires: no transaction is partly applied.
std::optional<znodes::Open> FitStandIn(const znodes::State& state, int32_t timeout_millis_max);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_RECOVERY_GATE_H_
