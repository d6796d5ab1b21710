// LateSessions checks that an interruption extends a ZooKeeper session by little more than its own length.
//
// It adds up the time for which a session has had no connection while the cluster was undisturbed. That sum may exceed
// the session's timeout only by a fixed allowance, and by another one for each interruption. The failure of the
// session's own server starts the sum again only if no other server can have learned of the silence.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_LATE_SESSIONS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_LATE_SESSIONS_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "kvsm/znodes/rows.h"
#include "runtime/clock.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/zookeeper/sim/ledger.h"

namespace lockstep::sim::member {

class LateSessions {
 public:
  // Watches the run's first cluster, whose history `ledger` holds. The arguments outlive this object.
  LateSessions(Context& context, Fleet& fleet, zk::Context& zk, const zk::Ledger& ledger);

 private:
  // A Witness is a process with a ZooKeeper port, and the number of snapshots that it has restored.
  using Witness = std::pair<uint64_t, uint64_t>;
  // A Silence describes the undisturbed time since a session last had a connection.
  struct Silence {
    int64_t epoch = 0;
    // The session's server has renewed its lease for this long, less the allowances.
    int64_t owned_micros = 0;
    bool was_owned = false;
    // The server's last batch was committed at `renewed_micros`. This much has passed since, less the allowances.
    int64_t renewed_micros = 0;
    int64_t orphaned_micros = 0;
    // These have followed the log for `witnessed_micros` of the owned time in a row, and ever since.
    std::set<Witness> witnesses;
    int64_t witnessed_micros = 0;
  };

  void Check();
  // Returns true if every running member has kept up with one leader since the last call.
  bool IsUndisturbed();
  std::set<znodes::SessionId> FindConnected();
  std::set<Witness> FindWitnesses();
  // Returns true if a running member must know how long the session has been silent.
  bool IsWitnessed(bool is_owned, Silence& silence);
  void Count(const znodes::SessionRow& session, bool is_undisturbed, bool has_new_term, Silence& silence);

  Context& context_;
  Fleet& fleet_;
  zk::Context& zk_;
  const zk::Ledger& ledger_;
  const int64_t lease_micros_;
  const int64_t step_micros_;
  // The leader's log ended at `last_index_` at the last check, and `term_` is the last term that had a leader.
  Index last_index_ = 0;
  Term term_ = 0;
  std::map<znodes::SessionId, Silence> silences_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_LATE_SESSIONS_H_
