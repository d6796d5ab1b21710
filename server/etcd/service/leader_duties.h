// LeaderDuties: what a leader does of its own accord: it starts the log's clock, and ends leases that nobody keeps
// alive.
//
// Each term begins with a command that ends leases. Its reply tells the log's time, and that everything before the term
// has been applied.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_

#include <functional>
#include <utility>

#include "core/types.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/log_clock.h"
#include "server/etcd/service/kv_machine.h"
#include "server/etcd/service/submitter.h"

namespace lockstep::runtime {

class LeaderDuties {
 public:
  LeaderDuties(Scheduler& scheduler, const KvMachine& machine, LogClock& log_clock, Submitter& submitter)
      : machine_(machine), log_clock_(log_clock), submitter_(submitter), tick_(scheduler) {}
  void Attach(const Consensus& consensus) { consensus_ = &consensus; }

  // Whether this node leads, and has applied everything before its term.
  bool has_begun() const { return consensus_ != nullptr && log_clock_.is_running(consensus_->state()); }
  // `begun` is called whenever that comes true.
  void SetBegun(std::function<void()> begun) { begun_ = std::move(begun); }

  // The node's role or term may have changed.
  void OnRoleChanged(const State& state);

 private:
  void Begin();
  void Tick();

  const KvMachine& machine_;
  LogClock& log_clock_;
  Submitter& submitter_;
  const Consensus* consensus_ = nullptr;
  std::function<void()> begun_;
  Term term_ = 0;          // In which this node leads; 0: it does not.
  bool expiring_ = false;  // Leases are being ended.
  Timer tick_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LEADER_DUTIES_H_
