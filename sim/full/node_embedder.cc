// This file implements and checks what an embedding program does with a StackNode, other than client requests.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "sim/forecast.h"
#include "sim/full/goals.h"
#include "sim/full/node.h"
#include "sim/promises.h"
#include "sim/settings.h"

namespace lockstep::sim {

// ---- Options -------------------------------------------------------------------------------------------

// Sets the group options that this run's injected faults exercise. Limits, such as the size of the apply backlog,
// are small enough for a short run to reach them.
void StackNode::AddEmbedderOptions(runtime::GroupOptions& options) const {
  const Scenario& scenario = world_.scenario;
  if (stalls_machines()) {
    options.driver.apply_timeout_micros = scenario.election_timeout_micros;
    if (!scenario.has_disturbances()) options.driver.backlog_entries_max = uint64_t{4} << scenario.seed % 4;
    // `derives_lease` is safe only if no clock drifts or jumps by a tenth of the election timeout. It is set here
    // because the scenarios that inject state machine stalls contain no clock faults of that size.
    options.derives_lease = true;
  }
  // False evidence of a crash puts a derived lease to the test. Only runs with lease reads have drifting clocks.
  if (wires_.has_firewalls() && scenario.stack == Stack::kFull && !scenario.suspends_lease_holders) {
    options.derives_lease = true;
  }
  options.driver.reports_leading = HasObserver(scenario, number_);
  // Leases must stay safe while an operator raises and lowers the timeout, one restart at a time.
  const bool has_lease = options.derives_lease || scenario.options.lease_micros != 0;
  const bool mixes_timeouts = VariesSettings(scenario) && has_lease && scenario.stack == Stack::kFull &&
                              !scenario.by_members && scenario.seed % 2 == 0;
  if (mixes_timeouts && (number_ + life_ / 2) % 2 == 0) options.driver.election_timeout_micros *= 3;
  if (scenario.fault_ppm[Fault::kDivergence] != 0) {
    options.state_check_micros = scenario.seed % 3 == 0 ? 0 : 4 * scenario.pace_micros();
    options.stops_if_diverged = scenario.seed % 2 == 0;
  }
}

// ---- Requests ------------------------------------------------------------------------------------------

void StackNode::WithGroup(const std::function<void(runtime::Group&)>& call) {
  RunNodeCode([&] { call(*group_); });
  if (stopped_ || faults_.dying()) Settle();
}

void StackNode::Upgrade() {
  const bool restarts = runs();
  if (restarts) Crash();
  checks_.versions.Upgrade(number_);
  if (restarts) RestartLater(world_.scenario.election_timeout_micros);
}

void StackNode::BackUp(runtime::ReadLevel level, std::function<void(Index, const runtime::MemoryDisk&)> written) {
  // The backup's files must outlive the group. They are subject to the same faults as this node's disk.
  BackupDisk& backup = *backups_.emplace_back(std::make_unique<BackupDisk>(faults_));
  is_backing_up_ = true;
  WithGroup([&](runtime::Group& group) {
    group.Backup(backup.files, level, [this, &backup, written = std::move(written)](const runtime::Answer& answer) {
      is_backing_up_ = false;
      if (answer.status.ok() && !muted()) written(answer.index, backup.disk);
    });
  });
}

runtime::AnswerDone StackNode::CheckedStaleAnswer(runtime::AnswerDone done) {
  const char* const obstacle = !up() || !state().configuration().IsMember(id_) ? "is not a member"
                               : !group_->status().removed.ok()                ? "has been told of its removal"
                               : !has_known_leader_ ? "has not heard of a leader since its start"
                                                    : nullptr;
  return [this, obstacle, done = std::move(done)](const runtime::Answer& answer) {
    if (muted()) return;
    const bool told = answer.status.ok() || (absl::IsNotFound(answer.status) && answer.reason == effect::Reason::kNone);
    if (told && (obstacle != nullptr || answer.index == 0)) {
      return world_.Fail(
          "StaleReadProp", id_,
          absl::StrCat("answers a stale read although it ", obstacle ? obstacle : "has applied nothing"));
    }
    if (obstacle != nullptr) Reach(world_, NodeGoal::kStaleReadRefused);
    done(answer);
  };
}

// ---- What the group reports ----------------------------------------------------------------------------

void StackNode::OnMachineStalled(const absl::Status& status) {
  if (muted()) return;
  if (stall_check_.has_value()) stall_check_->OnMachineStalled(status);
  if (!status.ok() && has_driver() && group_->status().health().ok()) {
    world_.Fail("StallReportedProp", id_, "its state machine is stalled, and its status says that it is healthy");
  }
}

void StackNode::OnDiverged(NodeId node, const absl::Status& why) {
  if (muted()) return;
  if (node == id_ || node == kNoNode) {
    is_diverged_ = true;
    has_stopped_as_diverged_ =
        group_->options().stops_if_diverged && !absl::StrContains(why.message(), "could not be recorded");
  }
  checks_.divergence.OnDiverged(state(), node);
}

bool StackNode::IsRefusedAsDiverged(const absl::Status& start) {
  const bool is_refused = absl::StrContains(start.message(), "the file 'diverged'");
  if (!start.ok() && !is_refused) return false;
  // A disk that was damaged or rolled back may have lost the record.
  if (std::exchange(has_stopped_as_diverged_, false) && !is_refused && intact_) {
    world_.Fail("DivergedStaysStoppedProp", id_, "has started again after a comparison had stopped it");
  }
  if (is_refused) Exercise(world_, "diverged node refused");
  return is_refused;
}

bool StackNode::IsExpectedStop(const absl::Status& why) {
  if (is_diverged_ || checks_.versions.IsOutdated(number_)) return true;
  if (thrown_at_ == 0) return false;
  if (absl::StrContains(why.message(), absl::StrCat("index ", thrown_at_, " "))) {
    Reach(world_, NodeGoal::kStoppedByException);
  } else if (!faults_.has_had_io_error() && intact_) {
    world_.Fail("ExceptionStopsNodeProp", id_,
                absl::StrCat("Apply threw at index ", thrown_at_, ", but the node stopped with: ", why.message()));
  }
  return true;
}

}  // namespace lockstep::sim
