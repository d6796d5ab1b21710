#include "sim/own/modelled_application.h"

#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "sim/full/application.h"
#include "sim/full/stored_state.h"
#include "sim/node_runner.h"
#include "sim/own/model_judge.h"
#include "sim/own/modelled_replica.h"
#include "sim/own/quoted.h"
#include "sim/own/user_call.h"

namespace lockstep::sim {
namespace {

// Returns null if the application has no durable state machine.
std::unique_ptr<runtime::StateMachine> OpenDurable(ModelledApplication& application, World& world, NodeId node,
                                                   const ServerDisk& disk) {
  return CallUser(world, {"MakeDurableMachine", node}, [&] {
    auto machine = application.MakeDurableMachine(disk);
    if (!machine.ok()) throw ProcessExit{machine.status()};
    if (*machine != nullptr && (*machine)->durable() == nullptr) {
      throw std::logic_error("the machine's durable() is null");
    }
    return *std::move(machine);
  });
}

// OwnApplication puts a user's application on whole nodes, for one run.
class OwnApplication final : public Application {
 public:
  // `world` outlives this object.
  OwnApplication(World& world, std::unique_ptr<ModelledApplication> own) : own_(std::move(own)), judge_(world, *own_) {}

  std::unique_ptr<Replica> MakeReplica(const ReplicaHost& host) override {
    std::unique_ptr<runtime::StateMachine> machine;
    if (host.disk.has_value()) machine = OpenDurable(*own_, judge_.world(), host.node, *host.disk);
    if (machine == nullptr) machine = judge_.MakeMemoryMachine(host.node);
    if (machine == nullptr && host.spare_disk.has_value()) {
      machine = OpenDurable(*own_, judge_.world(), host.node, *host.spare_disk);
    }
    if (machine == nullptr) throw std::logic_error("override MakeMachine, MakeDurableMachine or both");
    has_durable_machines_ |= machine->durable() != nullptr;
    return MakeModelledReplica(std::move(machine), judge_, host);
  }

  std::unique_ptr<runtime::StateMachine> OpenStoredState(const ServerDisk& disk) override {
    std::unique_ptr<runtime::StateMachine> machine = OpenDurable(*own_, judge_.world(), kNoNode, disk);
    if (machine == nullptr) return nullptr;
    return WithSessions(MakeUnjudgedMachine(std::move(machine), judge_.ContextOutsideNodes()));
  }

  std::unique_ptr<runtime::StateMachine> MakePlainMachine(const ServerDisk* disk) override {
    std::unique_ptr<runtime::StateMachine> machine;
    if (disk != nullptr) machine = OpenDurable(*own_, judge_.world(), kNoNode, *disk);
    if (machine == nullptr) machine = judge_.MakeMemoryMachine(kNoNode);
    return machine == nullptr ? nullptr : MakeUnjudgedMachine(std::move(machine), judge_.ContextOutsideNodes());
  }

  OperationCodec* codec() override { return &judge_; }
  Conversation* conversation() override { return &judge_; }
  bool ComparesStateAt(Index index) const override { return !has_durable_machines_ || IsSampled(index); }
  uint64_t HashMachineState(runtime::StateMachine& machine) override { return judge_.images().Hash(machine); }
  std::string DescribeDifference(uint64_t here, uint64_t there) const override {
    return judge_.images().DescribeDifference(here, there);
  }

 private:
  // The judge has a state machine and a model that may refer to the application, so it is destroyed first.
  const std::unique_ptr<ModelledApplication> own_;
  ModelJudge judge_;
  bool has_durable_machines_ = false;
};

}  // namespace

std::string TextOf(const absl::StatusOr<std::string>& answer) {
  return answer.ok() ? *answer
                     : absl::StrCat(absl::StatusCodeToString(answer.status().code()), ": ", answer.status().message());
}

std::string ModelledApplication::Describe(const Operation& operation) { return Printable(operation.bytes); }

Runner RunnerWith(std::function<std::unique_ptr<ModelledApplication>()> make) {
  const ApplicationMaker join = [make = std::move(make)](World& world) {
    return std::make_unique<OwnApplication>(world, make());
  };
  return [join](const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
    if (scenario.stack != Stack::kFull) return RunCoreOrFull(scenario, choices, observer, checks);
    return RunNodes(join, scenario, choices, observer, checks);
  };
}

}  // namespace lockstep::sim
