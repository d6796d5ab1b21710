#include "sim/own/modelled_application.h"

#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "sim/full/stored_state.h"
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

}  // namespace

std::string TextOf(const absl::StatusOr<std::string>& answer) {
  return answer.ok() ? *answer
                     : absl::StrCat(absl::StatusCodeToString(answer.status().code()), ": ", answer.status().message());
}

std::string ModelledApplication::Describe(const Operation& operation) { return Printable(operation.bytes); }

uint32_t ModelledApplication::drawing_client() const { return judge_ == nullptr ? 0 : judge_->drawing_client(); }

void ModelledApplication::Join(World& world) { judge_ = std::make_shared<ModelJudge>(world, *this); }

std::unique_ptr<Replica> ModelledApplication::MakeReplica(const ReplicaHost& host) {
  World& world = judge_->world();
  std::unique_ptr<runtime::StateMachine> machine;
  if (host.disk.has_value()) machine = OpenDurable(*this, world, host.node, *host.disk);
  if (machine == nullptr) machine = judge_->MakeMemoryMachine(host.node);
  if (machine == nullptr && host.spare_disk.has_value()) {
    machine = OpenDurable(*this, world, host.node, *host.spare_disk);
  }
  if (machine == nullptr) throw std::logic_error("override MakeMachine, MakeDurableMachine or both");
  has_durable_machines_ |= machine->durable() != nullptr;
  return MakeModelledReplica(std::move(machine), *judge_, host);
}

std::unique_ptr<runtime::StateMachine> ModelledApplication::OpenStoredState(const ServerDisk& disk) {
  std::unique_ptr<runtime::StateMachine> machine = OpenDurable(*this, judge_->world(), kNoNode, disk);
  if (machine == nullptr) return nullptr;
  return WithSessions(MakeUnjudgedMachine(std::move(machine), judge_->ContextOutsideNodes()));
}

std::unique_ptr<runtime::StateMachine> ModelledApplication::MakePlainMachine(const ServerDisk* disk) {
  std::unique_ptr<runtime::StateMachine> machine;
  if (disk != nullptr) machine = OpenDurable(*this, judge_->world(), kNoNode, *disk);
  if (machine == nullptr) machine = judge_->MakeMemoryMachine(kNoNode);
  return machine == nullptr ? nullptr : MakeUnjudgedMachine(std::move(machine), judge_->ContextOutsideNodes());
}

void ModelledApplication::OnRunEnded() { judge_->DestroyMachines(); }

bool ModelledApplication::ComparesStateAt(Index index) const { return !has_durable_machines_ || IsSampled(index); }

uint64_t ModelledApplication::HashMachineState(runtime::StateMachine& machine) {
  return judge_->images().Hash(machine);
}

std::string ModelledApplication::DescribeDifference(uint64_t here, uint64_t there) const {
  return judge_->images().DescribeDifference(here, there);
}

OperationCodec* ModelledApplication::codec() { return judge_.get(); }

Conversation* ModelledApplication::conversation() { return judge_.get(); }

}  // namespace lockstep::sim
