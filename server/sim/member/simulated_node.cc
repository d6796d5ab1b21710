#include "server/sim/member/simulated_node.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/parse.h"
#include "runtime/group/group.h"
#include "runtime/group/recorded_observer.h"
#include "runtime/machine/forwarding_machine.h"

namespace lockstep::sim::member {
namespace {

class MemberChecker final : public StepChecker {
 public:
  MemberChecker(Context& context, Process& process, const runtime::GroupOptions& options, runtime::NodeObserver& next)
      : StepChecker(context.world, process, options.id, &next),
        context_(context),
        member_process_(process),
        cluster_(options.cluster) {}

  void OnStep(const Input& input, const State& state, const EffectSink& effects) override {
    if (std::holds_alternative<input::SnapshotInstalled>(input.event)) {
      context_.Reach(Goal::kSnapshotInstalled);
      member_process_.SetInstallingSnapshot(false);
    }
    for (const Effect& effect : effects) {
      if (std::holds_alternative<effect::InstallSnapshot>(effect)) member_process_.SetInstallingSnapshot(true);
    }
    if (IsNewlyConfirmed(state, effects) && context_.on_leader_confirmed != nullptr && is_checking()) {
      context_.on_leader_confirmed(member_process_.server());
    }
    member_process_.SetLeading(state.role == Role::kLeader);
    StepChecker::OnStep(input, state, effects);
  }

 private:
  // Returns true if a quorum has just confirmed a request of this node.
  bool IsNewlyConfirmed(const State& state, const EffectSink& effects) {
    const RequestId last = state.confirmed_reads.empty() ? last_confirmed_ : state.confirmed_reads.back().request_id;
    return std::exchange(last_confirmed_, last) != last || std::ranges::any_of(effects, [](const Effect& effect) {
             const auto* const outcome = std::get_if<effect::Outcome>(&effect);
             return outcome != nullptr && outcome->kind == effect::OutcomeKind::kDone;
           });
  }

  std::string NameCommand(std::string_view command) const override {
    return context_.describe_command == nullptr ? "" : "the command " + context_.describe_command(command);
  }

  GroupChecks& ChooseChecks(const State& /*state*/) override {
    GroupChecks& checks =
        member_process_.is_intact() ? context_.checks[cluster_] : context_.forgetful_checks.emplace_back();
    if (checks.id == 0) checks.id = context_.checks.size() + context_.forgetful_checks.size();
    return checks;
  }

  Context& context_;
  Process& member_process_;
  const uint64_t cluster_;
  RequestId last_confirmed_ = 0;
};

// ApplyTap passes committed commands to Context::before_apply before the state machine applies them.
class ApplyTap final : public runtime::ForwardingMachine {
 public:
  ApplyTap(Context& context, Process& process, runtime::StateMachine& machine)
      : ForwardingMachine(machine), context_(context), process_(process) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    Observe(commands);
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    Observe(commands);
    const size_t count = inner_.ApplySome(commands, replies);
    for (size_t i = 0; context_.after_apply != nullptr && i < count; ++i)
      context_.after_apply(commands[i].bytes, replies[replies.size() - count + i]);
    return count;
  }

 private:
  void Observe(std::span<const runtime::Command> commands) {
    for (const runtime::Command& command : commands) {
      const auto decoded = kvsm::DecodeCommand(command.bytes);
      if (!decoded.has_value()) continue;
      const kvsm::CommandKind kind = kvsm::PlainKind(decoded->kind);
      if (kind == kvsm::CommandKind::kLeaseGrant || kind == kvsm::CommandKind::kKeepAlive)
        context_.last_renewal_micros = context_.world.now;
      kvsm::proto::KeepAlive renewal;
      if (kind != kvsm::CommandKind::kKeepAlive || !kvsm::Parse(decoded->body, renewal)) continue;
      for (const int64_t lease : renewal.lease_ids()) context_.renewal_micros[lease] = context_.world.now;
    }
    if (context_.before_apply != nullptr) context_.before_apply(process_.server(), nullptr, commands);
  }

  Context& context_;
  Process& process_;
};

class SimulatedNode final : public server::RunningNode {
 public:
  SimulatedNode(Context& context, Process& process, const runtime::GroupOptions& options,
                const server::NodeParts& parts)
      : checker_(context, process, options, parts.observer),
        machine_(context, process, parts.machine),
        network_(process.network().Open()),
        shared_network_(parts.wrap_network(*network_)) {}
  ~SimulatedNode() override {
    if (is_started_) group_->Flush();
  }

  absl::Status Start(server::MemberEnvironment& env, const runtime::GroupOptions& options, uint64_t recording_bytes) {
    auto lock = env.LockDirectory(options.directory);
    if (!lock.ok()) return lock.status();
    lock_ = *std::move(lock);
    for (std::unique_ptr<runtime::Files>* files : {&files_, &machine_files_, &recording_files_}) {
      auto opened = env.OpenDirectory(options.directory);
      if (!opened.ok()) return opened.status();
      *files = *std::move(opened);
    }
    auto group = runtime::Group::Open({env.clock(), env.scheduler(), env.entropy(), *files_}, options);
    if (!group.ok()) return group.status();
    group_ = *std::move(group);
    runtime::NodeObserver* observer = &checker_;
    if (recording_bytes != 0) {
      observer = &recorded_.emplace(*recording_files_, env.clock(),
                                    runtime::RecorderOptionsOf(options, recording_bytes), observer);
    }
    runtime::Files* const background = runtime::NeedsMachineFiles(options, machine_) ? machine_files_.get() : nullptr;
    absl::Status status = group_->Start({*shared_network_, machine_, observer, background, checker_.MakeHooks()});
    is_started_ = status.ok();
    return status;
  }

  runtime::Group& group() override { return *group_; }
  runtime::Recorder* recorder() override { return recorded_.has_value() ? &recorded_->recorder() : nullptr; }
  std::vector<absl::Status> exposed_directories() const override { return {}; }

 private:
  MemberChecker checker_;
  ApplyTap machine_;
  std::unique_ptr<server::DirectoryLock> lock_;
  std::unique_ptr<runtime::Files> files_;
  std::unique_ptr<runtime::Files> machine_files_;
  std::unique_ptr<runtime::Files> recording_files_;
  std::optional<runtime::RecordedObserver> recorded_;
  const std::unique_ptr<runtime::Network> network_;
  const std::unique_ptr<runtime::Network> shared_network_;
  std::unique_ptr<runtime::Group> group_;
  bool is_started_ = false;
};

}  // namespace

runtime::GroupOptions WithLimitsOf(const Scenario& scenario, runtime::GroupOptions options) {
  options.driver.payload_cache_bytes = scenario.payload_cache_bytes;
  options.driver.apply_commands_max = scenario.apply_commands_max;
  Options& core = options.driver.core;
  core.append_entries_max = scenario.options.append_entries_max;
  core.apply_entries_max = scenario.options.apply_entries_max;
  core.snapshot_trailing_entries = scenario.options.snapshot_trailing_entries;
  core.snapshot_chunk_bytes = scenario.options.snapshot_chunk_bytes;
  core.resident_entries = scenario.options.resident_entries;
  return options;
}

absl::StatusOr<std::unique_ptr<server::RunningNode>> StartSimulatedNode(Context& context, Process& process,
                                                                        const server::Settings& settings,
                                                                        const runtime::GroupOptions& options,
                                                                        const server::NodeParts& parts) {
  auto node = std::make_unique<SimulatedNode>(context, process, options, parts);
  const absl::Status status =
      node->Start(process, WithLimitsOf(context.world.scenario, options), settings.recording_bytes);
  if (!status.ok()) return status;
  return std::unique_ptr<server::RunningNode>(std::move(node));
}

}  // namespace lockstep::sim::member
