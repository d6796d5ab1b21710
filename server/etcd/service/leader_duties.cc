#include "server/etcd/service/leader_duties.h"

#include "kvsm/command.h"
#include "kvsm/znodes/state.h"

namespace lockstep::server {
namespace {

// While a lease or session exists, the log's last timestamp is renewed once it is this old.
constexpr int64_t kUnrecordedMillisMax = 1000;

bool HasLeaseOrSession(const kvsm::Machine& machine) {
  return !machine.leases().all().empty() ||
         (machine.znodes() != nullptr && machine.znodes()->statistics().sessions > 0);
}

// Returns true if no earlier leader has logged a command since a restore, which leaves a snapshot at index 1.
bool IsFirstAfterRestore(const State& state) {
  if (state.role != Role::kLeader || state.snapshot.last_included.index != 1) return false;
  for (Index index = state.log.first_index(); index < state.leading.term_start_index; ++index) {
    if (state.log.At(index).kind == EntryKind::kCommand) return false;
  }
  return true;
}

}  // namespace

void LeaderDuties::OnRoleChanged(const State& state) {
  const Term term = state.role == Role::kLeader ? state.current_term : 0;
  if (term == term_) return;
  term_ = term;
  expiring_ = false;
  tick_.Stop();
  if (term != 0) Begin();
}

bool LeaderDuties::NeedsExtension() const {
  // The former cluster may have renewed leases of which its backup knows nothing.
  if (IsFirstAfterRestore(consensus_->state())) return true;
  const kvsm::Machine& machine = *machine_.state();
  return machine.znodes() != nullptr && machine.znodes()->NeedsExtension(machine.log_millis());
}

// A command without a time restarts the timeouts of the ZooKeeper sessions whose servers have gone. Unless that is
// needed, the command has the time 1, which is too early to have any effect.
void LeaderDuties::Begin() {
  const bool extends = NeedsExtension();
  Expire(extends ? 0 : 1, [this, extends](bool is_applied) {
    if (!is_applied) return tick_.Set(kTickMicros, [this] { Begin(); });
    // The entries of earlier terms may have brought the need.
    if (!extends && NeedsExtension()) return Begin();
    log_clock_.Begin(term_, machine_.state()->log_millis());
    Tick();
    if (begun_) begun_();
  });
}

// A quorum whose disks hang still answers heartbeats, but no renewal can succeed.
bool LeaderDuties::IsCommitting() {
  const State& state = consensus_->state();
  const bool has_moved = std::exchange(commit_index_, state.commit_index) != state.commit_index;
  stuck_ticks_ = has_moved || state.commit_index == state.log.last_index() ? 0 : stuck_ticks_ + 1;
  return (stuck_ticks_ - 1) * kTickMicros <= 2 * consensus_->headway().latency_micros;
}

void LeaderDuties::Tick() {
  tick_.Set(kTickMicros, [this] { Tick(); });
  if (IsCommitting()) log_clock_.Observe(consensus_->state());
  const int64_t millis = log_clock_.Millis(consensus_->state());
  if (millis == 0 || !renewals_.Repeat(millis) || expiring_) return;
  const kvsm::Machine& keys = *machine_.state();
  const bool is_unrecorded = millis - keys.log_millis() >= kUnrecordedMillisMax && HasLeaseOrSession(keys);
  if (!is_unrecorded && !keys.HasExpired(millis)) return;
  Expire(millis, [this](bool is_applied) {
    // One command expires only a bounded number of ZooKeeper sessions, but thousands may time out after a member
    // crashes. If more are due, submit the next command without waiting for the next tick.
    const kvsm::Machine& machine = *machine_.state();
    const bool is_behind = is_applied && machine.znodes() != nullptr && machine.HasExpired(machine.log_millis());
    if (is_behind && has_begun()) tick_.Set(0, [this] { Tick(); });
  });
}

void LeaderDuties::Expire(int64_t log_millis, std::function<void(bool is_applied)> done) {
  expiring_ = true;
  const auto finish = [this, term = term_, done = std::move(done)](bool is_applied) {
    scheduler_.RunAfter(0, lifetime_.Guard([this, term, done, is_applied] {
      if (term_ != term) return;
      expiring_ = false;
      done(is_applied);
    }));
  };
  runtime::SharedBytes command(kvsm::EncodeCommand(kvsm::CommandKind::kExpireLeases, log_millis, ""));
  const runtime::AnswerDone answered =
      lifetime_.Guard([finish](const runtime::Answer& answer) { finish(answer.ok()); });
  if (!consensus_->Propose(std::move(command), answered).ok()) finish(false);
}

}  // namespace lockstep::server
