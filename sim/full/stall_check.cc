#include "sim/full/stall_check.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "sim/full/goals.h"

namespace lockstep::sim {
namespace {

// A node may still append entries for this long after its apply backlog has filled up, because inputs were
// already queued. This time bound is not enforced across a pause of the process.
constexpr int64_t kQueuedMicrosMax = 10;

}  // namespace

StallCheck::StallCheck(World& world, const runtime::DriverOptions& options, const State& started)
    : world_(world),
      backlog_entries_max_(options.backlog_entries_max),
      apply_timeout_micros_(options.apply_timeout_micros),
      last_at_start_(started.log.last_index()),
      last_index_(last_at_start_) {}

void StallCheck::OnStep(const Input& input, const State& state, Condition condition) {
  CheckBacklog(input, state, condition.was_paused);
  CheckReport(state, condition);
  const bool leads = state.role == Role::kLeader;
  if (led_while_stalled_ && !leads) Reach(world_, NodeGoal::kStalledLeaderHandedOver);
  led_while_stalled_ = is_reported_ && leads && state.transfer.has_value();
}

void StallCheck::OnMachineStalled(const absl::Status& status) {
  is_reported_ = !status.ok();
  held_since_.reset();
}

void StallCheck::CheckBacklog(const Input& input, const State& state, bool was_paused) {
  const auto* const receive = std::get_if<input::Receive>(&input.event);
  const bool brings_entries = std::holds_alternative<input::Propose>(input.event) ||
                              (receive != nullptr && std::holds_alternative<AppendEntries>(receive->message.body));
  const bool has_grown = std::exchange(last_index_, state.log.last_index()) < state.log.last_index();
  if (was_paused) full_since_.reset();
  if (brings_entries && has_grown && full_since_.has_value() && world_.now > *full_since_ + kQueuedMicrosMax) {
    return world_.Fail(
        "BacklogBoundedProp", state.id,
        absl::StrCat("has accepted entries up to ", last_index_, " although ", backlog_entries_max_,
                     " or more have been waiting for its state machine for ", world_.now - *full_since_, " us"));
  }
  const Index before = std::max({state.applied_index, last_at_start_, state.log.base_index()});
  if (state.commit_index < before + backlog_entries_max_) {
    full_since_.reset();
  } else if (!full_since_.has_value()) {
    full_since_ = world_.now;
    Reach(world_, NodeGoal::kBacklogFull);
  }
}

// Checks that a hung state machine is reported within three apply timeouts. A stalled or slow disk also delays
// commands, because the log is read from it, but that does not count as a stall of the state machine.
void StallCheck::CheckReport(const State& state, Condition condition) {
  const bool waits = state.apply_index > state.applied_index && condition.is_machine_held && !condition.is_disk_held &&
                     world_.scenario.fault_ppm[Fault::kSlowDisk] == 0;
  if (!waits || condition.was_paused || is_reported_) return held_since_.reset();
  if (!held_since_.has_value()) held_since_ = world_.now;
  if (world_.now - *held_since_ <= 3 * apply_timeout_micros_) return;
  world_.Fail("StallReportedProp", state.id,
              absl::StrCat("its state machine has hung for ", world_.now - *held_since_,
                           " us, three times the timeout, and it has not reported that"));
}

}  // namespace lockstep::sim
