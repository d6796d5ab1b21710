#include "sim/own/modelled_application.h"

#include <deque>
#include <optional>
#include <span>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"
#include "sim/full/stored_state.h"
#include "sim/own/model_judge.h"
#include "sim/own/quoted.h"

namespace lockstep::sim {
namespace {

// The machine on one node. Its commands come with their operations' numbers, which it never sees; what it makes of
// them is kept until it is asked for.
class NumberedMachine final : public runtime::ForwardingMachine {
 public:
  NumberedMachine(runtime::StateMachine& machine, ModelledApplication& application, ModelJudge& judge, NodeId node)
      : ForwardingMachine(machine), application_(application), judge_(judge), node_(node) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    // A state is compared after certain operations: there a batch ends.
    std::vector<runtime::Command> batch;
    std::vector<Payload> numbers;
    for (const runtime::Command& command : commands) {
      batch.push_back(command);
      numbers.push_back(ModelJudge::TakeNumber(batch.back().bytes));
      if (!ModelJudge::ComparesStates(numbers.back())) continue;
      ApplyBatch(batch, numbers, replies);
      carried_.back().state = HashOf(inner_);
      CheckState();
      batch.clear();
      numbers.clear();
    }
    if (!batch.empty()) ApplyBatch(batch, numbers, replies);
  }

  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    Apply(commands, replies);
    return commands.size();
  }
  std::function<void()> Prefetch(std::span<const runtime::Command> commands) override {
    std::vector<runtime::Command> plain(commands.begin(), commands.end());
    for (runtime::Command& command : plain) ModelJudge::TakeNumber(command.bytes);
    return inner_.Prefetch(plain);
  }
  // The machine's own store of large commands would be outside the simulated disk. The node provides one instead.
  runtime::DataStore* data() override { return nullptr; }
  // Errors are answers like any other.
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return TextOf(inner_.Lookup(query)); }
  void OnRestored() override {
    inner_.OnRestored();
    CheckState();
  }

  // What it made of the command at `index`, if it has executed it.
  std::optional<Carried> Take(Index index) {
    while (!carried_.empty() && carried_.front().index <= index) {
      Carried carried = std::move(carried_.front());
      carried_.pop_front();
      if (carried.index == index) return carried;
    }
    return std::nullopt;
  }

 private:
  void ApplyBatch(const std::vector<runtime::Command>& batch, const std::vector<Payload>& numbers,
                  std::vector<std::string>& replies) {
    const size_t first = replies.size();
    inner_.Apply(batch, replies);
    if (replies.size() != first + batch.size()) {
      judge_.Fail("OneReplyEachProp", node_,
                  absl::StrCat("Apply added ", static_cast<int64_t>(replies.size()) - static_cast<int64_t>(first),
                               " replies to ", batch.size(), " commands"));
      replies.resize(first + batch.size());
    }
    for (size_t i = 0; i < batch.size(); ++i) {
      carried_.push_back({batch[i].index, numbers[i], replies[first + i], std::nullopt});
    }
  }

  void CheckState() {
    std::string wrong = application_.WrongWith(inner_);
    if (!wrong.empty()) judge_.Fail("MachineInvariant", node_, std::move(wrong));
  }

  ModelledApplication& application_;
  ModelJudge& judge_;
  const NodeId node_;
  std::deque<Carried> carried_;  // Not taken yet, ascending.
};

class ModelledReplica final : public Replica {
 public:
  ModelledReplica(std::unique_ptr<runtime::StateMachine> own, ModelledApplication& application, ModelJudge& judge,
                  NodeId node)
      : judge_(judge), node_(node), own_(std::move(own)), machine_(*own_, application, judge, node) {}

  runtime::StateMachine& machine() override { return sessions_; }
  uint64_t Executed(const runtime::Command& command, std::string_view) override {
    const std::optional<Carried> carried = machine_.Take(command.index);
    if (!carried.has_value()) return 0;
    judge_.Apply(node_, *carried);
    return carried->number;
  }

 private:
  ModelJudge& judge_;
  const NodeId node_;
  const std::unique_ptr<runtime::StateMachine> own_;
  NumberedMachine machine_;
  runtime::SessionMachine sessions_{machine_};
};

std::unique_ptr<runtime::StateMachine> OpenDurable(ModelledApplication& application, const ServerDisk& disk) {
  auto machine = application.MakeDurableMachine(disk);
  if (!machine.ok()) throw ProcessExit{machine.status()};
  if (*machine != nullptr && (*machine)->durable() == nullptr) {
    throw std::logic_error("MakeDurableMachine returned a machine whose durable() is null");
  }
  return *std::move(machine);
}

}  // namespace

std::string TextOf(const absl::StatusOr<std::string>& answer) {
  return answer.ok() ? *answer
                     : absl::StrCat(absl::StatusCodeToString(answer.status().code()), ": ", answer.status().message());
}

std::string ModelledApplication::Describe(const Operation& operation) { return Printable(operation.bytes); }

void ModelledApplication::Join(World& world) { judge_ = std::make_shared<ModelJudge>(world, *this); }

std::unique_ptr<Replica> ModelledApplication::MakeReplica(const ReplicaHost& host) {
  std::unique_ptr<runtime::StateMachine> machine = host.disk.has_value() ? OpenDurable(*this, *host.disk) : nullptr;
  has_durable_machines_ |= machine != nullptr;
  return std::make_unique<ModelledReplica>(machine != nullptr ? std::move(machine) : MakeMachine(), *this, *judge_,
                                           host.node);
}

std::unique_ptr<runtime::StateMachine> ModelledApplication::OpenStoredState(const ServerDisk& disk) {
  std::unique_ptr<runtime::StateMachine> machine = OpenDurable(*this, disk);
  return machine != nullptr ? WithSessions(std::move(machine)) : nullptr;
}

bool ModelledApplication::ComparesStateAt(Index index) const { return !has_durable_machines_ || IsSampled(index); }

OperationCodec* ModelledApplication::codec() { return judge_.get(); }

Conversation* ModelledApplication::conversation() { return judge_.get(); }

}  // namespace lockstep::sim
