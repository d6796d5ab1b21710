#include "extras/programs/program_nodes.h"

#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/str_cat.h"
#include "extras/programs/kernel.h"
#include "extras/programs/piecewise_snapshots.h"
#include "extras/programs/repeatable_heap.h"
#include "runtime/node/node_options.h"
#include "server/sim/member/simulated_node.h"

namespace lockstep::sim::app {

// The checks allocate more in a run that is recorded, so they stay out of the program's heap.
class ProgramNodes::Checker final : public StepChecker {
 public:
  Checker(ProgramNodes& nodes, CheckedGroup& group, NodeId id, runtime::NodeObserver* next)
      : StepChecker(nodes.world_, *nodes.kernel_.actor().process, id, next),
        nodes_(nodes),
        group_(group),
        host_(*nodes.kernel_.actor().process) {
    const std::string& name = nodes.kernel_.actor().lane.name;
    Place& place = group.places.try_emplace(id, Place{name}).first->second;
    if (!std::exchange(place.is_running, true) && place.process == name) return;
    nodes.kernel_.ReportMisuse(absl::StrCat("starts node ", ToString(id), " of a cluster in which ", place.process,
                                            " has started it. Give each node its own `id`, and each cluster its own "
                                            "`cluster`"));
  }
  ~Checker() override {
    group_.places[id_].is_running = false;
    SetLeading(false);
    nodes_.kernel_.EndLock(leadership_, "stopped");
  }

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override {
    const RepeatableHeap::Scope elsewhere(false);
    StepChecker::OnStarted(durable, state, effects);
  }
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override {
    const RepeatableHeap::Scope elsewhere(false);
    SetLeading(state.role == Role::kLeader);
    nodes_.has_committed_ = nodes_.has_committed_ || state.commit_index > 0;
    StepChecker::OnStep(input, state, effects);
  }
  void OnLeading(Term term) override {
    leadership_ = nodes_.kernel_.BeginLock("the leadership", static_cast<int64_t>(term));
    // A run has few leaderships, and a program's first acts as the leader are those that need a fence most.
    nodes_.kernel_.AimAtNextCalls();
    StepChecker::OnLeading(term);
  }
  void OnSteppingDown(Term term) override {
    nodes_.kernel_.EndLock(leadership_, "stepped down");
    StepChecker::OnSteppingDown(term);
  }
  // No fault of a program's run changes a state unnoticed, so the program has caused every difference.
  void OnDiverged(NodeId node, const absl::Status& why) override {
    StepChecker::OnDiverged(node, why);
    if (is_checking())
      group_.checks.Fail(world_, "StatesAgreeProp", node == kNoNode ? id_ : node, std::string(why.message()));
  }

 private:
  GroupChecks& ChooseChecks(const State& /*state*/) override {
    group_.has_started = true;
    return group_.checks;
  }
  // The process may have other nodes, so a follower does not overwrite what they have said.
  void SetLeading(bool leads) {
    if (std::exchange(leads_, leads) || leads) host_.SetLeading(leads);
  }

  ProgramNodes& nodes_;
  CheckedGroup& group_;
  member::Process& host_;
  bool leads_ = false;
  SpanId leadership_ = 0;
};

class ProgramNodes::Watch final : public runtime::NodeWatch {
 public:
  Watch(ProgramNodes& nodes, const runtime::NodeOptions& options)
      : nodes_(nodes),
        kernel_(nodes.kernel_),
        key_(options.cluster, options.group),
        start_(kernel_.BeginSpan(absl::StrCat("Open node ", ToString(options.id), " in ", options.directory),
                                 kernel_.ProcessId())) {
    kernel_.PrepareMember();
    kernel_.AtProcessEnd(this, [this] {
      checker_.reset();
      has_crashed_ = true;
    });
  }
  ~Watch() override {
    if (!has_crashed_) kernel_.CancelAtProcessEnd(this);
  }

  void Attach(const runtime::NodeOptions& options, runtime::GroupParts& parts) override {
    CheckedGroup& group = nodes_.groups_[key_];
    if (group.checks.id == 0) group.checks.id = ++nodes_.last_group_;
    group_number_ = group.checks.id;
    parts.observer = &checker_.emplace(nodes_, group, options.id, parts.observer);
    parts.hooks = checker_->MakeHooks();
    parts.hooks.wrap_snapshots = [this](runtime::SnapshotStore& store) -> runtime::SnapshotStore& {
      return snapshots_.emplace(store, kernel_.Random(UINT32_MAX));
    };
  }
  void EndStartup(const absl::Status& result) override {
    kernel_.actor().process->EndStartup();
    if (!result.ok()) return kernel_.EndCall(start_, Outcome::kRefused, result.ToString());
    kernel_.EndCall(start_, Outcome::kOk, group_number_ == 0 ? "restored" : absl::StrCat("ok group=", group_number_));
    const auto group = nodes_.groups_.find(key_);
    if (group_number_ != 0 || group == nodes_.groups_.end() || !group->second.has_started) return;
    kernel_.ReportMisuse(absl::StrCat("restores a backup as cluster ", key_.first,
                                      ", in which a node has already run. Give each restore a new `cluster`"));
  }

 private:
  ProgramNodes& nodes_;
  Kernel& kernel_;
  const std::pair<uint64_t, uint64_t> key_;
  const SpanId start_;
  uint64_t group_number_ = 0;
  std::optional<Checker> checker_;
  std::optional<PiecewiseSnapshots> snapshots_;
  bool has_crashed_ = false;
};

std::unique_ptr<runtime::NodeWatch> ProgramNodes::Prepare(runtime::NodeOptions& options) {
  constexpr uint64_t kRecordingBytesMax = 1 << 20;
  constexpr int64_t kStateCheckMicrosMax = 2'000'000;
  kernel_.RequireThread();
  const Scenario& scenario = world_.scenario;
  static_cast<runtime::GroupOptions&>(options) = member::WithLimitsOf(scenario, options);
  options.segment_bytes = scenario.segment_bytes;
  // A program proposes few commands in a run. The interval 0 stands for the program's own.
  constexpr std::array<uint32_t, 4> kSnapshotEntries = {0, 3, 10, 30};
  if (const uint32_t entries = kSnapshotEntries[kernel_.Random(kSnapshotEntries.size())]; entries != 0)
    options.driver.core.snapshot_interval_entries = entries;
  options.recording_bytes = std::min(options.recording_bytes, kRecordingBytesMax);
  options.state_check_micros = std::min(options.state_check_micros, kStateCheckMicrosMax);
  on_election_timeout(std::chrono::milliseconds(options.driver.election_timeout_micros / 1000));
  return std::make_unique<Watch>(*this, options);
}

}  // namespace lockstep::sim::app
