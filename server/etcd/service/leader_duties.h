// LeaderDuties runs the leader's background tasks. It starts the LogClock, which timestamps commands, and expires
// leases that are not renewed.
//
// A new leader first proposes a command that expires leases. The reply to that command proves that all entries of
// earlier terms have been applied, and the clock resumes from the log's latest timestamp. The time since that timestamp
// is lost, which extends every lease and session. A leader therefore writes its time into an idle log once a second,
// for as long as any lease or session exists.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "core/types.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/log_clock.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/held_renewals.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class LeaderDuties {
 public:
  // A leader looks for expired leases this often.
  static constexpr int64_t kTickMicros = 250'000;

  LeaderDuties(runtime::Scheduler& scheduler, const KvMachine& machine, runtime::LogClock& log_clock,
               HeldRenewals& renewals)
      : scheduler_(scheduler), machine_(machine), log_clock_(log_clock), renewals_(renewals), tick_(scheduler) {}
  void Attach(runtime::Consensus& consensus) { consensus_ = &consensus; }

  // Returns true if this node is the leader and has applied all entries of earlier terms.
  bool has_begun() const { return consensus_ != nullptr && log_clock_.is_running(consensus_->state()); }
  // `begun` is called whenever has_begun() becomes true.
  void SetBegun(std::function<void()> begun) { begun_ = std::move(begun); }

  // Called when the node's role or term may have changed.
  void OnRoleChanged(const State& state);

 private:
  void Begin();
  void Tick();
  // Returns false while an entry has been waiting far longer than usual for its commit. Call it once in each tick.
  bool IsCommitting();
  // Proposes a command that expires leases at `log_millis`. It is never forwarded to another leader. `done` is called
  // in a later task, and only within the same term.
  void Expire(int64_t log_millis, std::function<void(bool is_applied)> done);
  bool NeedsExtension() const;

  runtime::Scheduler& scheduler_;
  const KvMachine& machine_;
  runtime::LogClock& log_clock_;
  HeldRenewals& renewals_;
  runtime::Consensus* consensus_ = nullptr;
  std::function<void()> begun_;
  Term term_ = 0;            // Holds the term in which this node leads, or 0 if it does not lead.
  bool expiring_ = false;    // The flag is set while a command that expires leases is in flight.
  Index commit_index_ = 0;   // The commit index has had this value, with entries beyond it,
  int64_t stuck_ticks_ = 0;  // for this many ticks.
  runtime::Timer tick_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_
