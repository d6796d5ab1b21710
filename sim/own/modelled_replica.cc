#include "sim/own/modelled_replica.h"

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"
#include "sim/own/exercised_machine.h"

namespace lockstep::sim {
namespace {

std::vector<runtime::Command> WithoutNumbers(std::span<const runtime::Command> commands) {
  std::vector<runtime::Command> plain(commands.begin(), commands.end());
  for (runtime::Command& command : plain) ModelJudge::TakeNumber(command.bytes);
  return plain;
}

// UnjudgedMachine strips the operation number that the simulator prefixes to each command, so that the user's state
// machine never sees it.
class UnjudgedMachine : public runtime::ForwardingMachine {
 public:
  explicit UnjudgedMachine(std::unique_ptr<runtime::StateMachine> inner)
      : ForwardingMachine(*inner), owned_(std::move(inner)) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(WithoutNumbers(commands), replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) final {
    Apply(commands, replies);
    return commands.size();
  }
  std::function<void()> Prefetch(std::span<const runtime::Command> commands) final {
    return inner_.Prefetch(WithoutNumbers(commands));
  }
  // An error is compared like any other result.
  absl::StatusOr<std::string> Lookup(std::string_view query) final { return TextOf(inner_.Lookup(query)); }

 private:
  const std::unique_ptr<runtime::StateMachine> owned_;
};

// NumberedMachine is an UnjudgedMachine that also saves the result of each command that it applies. The result is
// kept until ModelledReplica::Executed, which the node calls afterwards, takes it for checking.
class NumberedMachine final : public UnjudgedMachine {
 public:
  NumberedMachine(UserMachine& user, ModelJudge& judge, const ReplicaHost& host)
      : UnjudgedMachine(std::make_unique<ExercisedMachine>(user)),
        user_(user),
        judge_(judge),
        on_command_(host.on_command) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    // The batch is split after each operation at which the nodes' states are compared.
    size_t begin = 0;
    for (size_t i = 0; i < commands.size(); ++i) {
      const bool compares = ModelJudge::ComparesStates(NumberOf(commands[i]));
      if (!compares && i + 1 < commands.size()) continue;
      ApplyBatch(commands.subspan(begin, i + 1 - begin), replies);
      begin = i + 1;
      if (!compares) continue;
      carried_.back().state = user_.context().images.Hash(user_);
      judge_.CheckInvariant(user_);
    }
  }
  void OnRestored() override {
    inner_.OnRestored();
    judge_.CheckInvariant(user_);
  }

  // Returns the result of the command at `index`, or nothing if that command has not reached the state machine.
  std::optional<Carried> Take(Index index) {
    while (!carried_.empty() && carried_.front().command.index <= index) {
      Carried carried = std::move(carried_.front());
      carried_.pop_front();
      if (carried.command.index == index) return carried;
    }
    return std::nullopt;
  }

 private:
  static Payload NumberOf(runtime::Command command) { return ModelJudge::TakeNumber(command.bytes); }

  void ApplyBatch(std::span<const runtime::Command> batch, std::vector<std::string>& replies) {
    size_t reply = replies.size();
    UnjudgedMachine::Apply(batch, replies);
    for (const runtime::Command& command : batch) {
      on_command_(command);
      carried_.push_back({command, NumberOf(command), replies[reply++], std::nullopt});
      carried_.back().command.bytes = {};
    }
  }

  UserMachine& user_;
  ModelJudge& judge_;
  const std::function<void(const runtime::Command&)> on_command_;
  std::deque<Carried> carried_;  // Holds the results of the applied commands, in log order.
};

class ModelledReplica final : public Replica {
 public:
  ModelledReplica(std::unique_ptr<runtime::StateMachine> machine, ModelJudge& judge, const ReplicaHost& host)
      : judge_(judge),
        user_(std::move(machine),
              {judge.world(), judge.images(), host.node, host.life, host.ended, host.restore_error}),
        numbered_(user_, judge, host),
        sessions_(numbered_, static_cast<uint16_t>(host.supported_version)) {}

  runtime::StateMachine& machine() override { return sessions_; }
  uint64_t Hash() override { return user_.context().images.Hash(sessions_); }
  uint64_t Executed(const runtime::Command& command, std::string_view) override {
    const std::optional<Carried> carried = numbered_.Take(command.index);
    if (!carried.has_value()) return 0;
    judge_.Apply(user_.context().node, *carried);
    return carried->number;
  }

 private:
  ModelJudge& judge_;
  UserMachine user_;
  NumberedMachine numbered_;
  runtime::SessionMachine sessions_;
};

}  // namespace

std::unique_ptr<Replica> MakeModelledReplica(std::unique_ptr<runtime::StateMachine> machine, ModelJudge& judge,
                                             const ReplicaHost& host) {
  return std::make_unique<ModelledReplica>(std::move(machine), judge, host);
}

std::unique_ptr<runtime::StateMachine> MakeUnjudgedMachine(std::unique_ptr<runtime::StateMachine> machine,
                                                           MachineContext context) {
  return std::make_unique<UnjudgedMachine>(std::make_unique<UserMachine>(std::move(machine), std::move(context)));
}

}  // namespace lockstep::sim
