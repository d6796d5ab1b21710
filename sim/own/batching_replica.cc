#include "sim/own/batching_replica.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/own/quoted.h"

namespace lockstep::sim {

BatchingReplica::BatchingReplica(std::unique_ptr<runtime::StateMachine> machine, MachineContext context)
    : user_(std::move(machine), std::move(context)), machine_(user_), choices_(user_.context().MakeChoices(3)) {}

void BatchingReplica::Add(Applied applied) {
  batch_.push_back(std::move(applied));
  // After applying a batch, this replica can compare its state with the simulated cluster's only if some node has
  // reported a state hash for the batch's last command. So the batch may grow to twice `batch_size_` while it waits
  // for such a command.
  if (batch_.size() < (batch_.back().state.has_value() ? batch_size_ : 2 * batch_size_)) return;
  ApplyBatch();
  batch_.clear();
  batch_size_ = 2 + choices_.Below(uint64_t{1} << choices_.Below(7));
}

void BatchingReplica::ApplyBatch() {
  const MachineContext& context = user_.context();
  std::vector<runtime::Command> commands;
  commands.reserve(batch_.size());
  for (const Applied& applied : batch_) commands.emplace_back(applied.command).bytes = applied.bytes;
  std::vector<std::string> replies;
  machine_.Apply(commands, replies);
  const std::string how = absl::StrCat("when it gets the commands at ", commands.front().index, " to ",
                                       commands.back().index, " in larger batches");
  for (size_t i = 0; i < batch_.size(); ++i) {
    if (replies[i] == batch_[i].reply) continue;
    return context.Fail("RepliesAgreeProp",
                        absl::StrCat("the machine replies ", Quoted(replies[i]), " to ", Quoted(commands[i].bytes),
                                     " at ", commands[i].index, " ", how, "; on a node, ", Quoted(batch_[i].reply)));
  }
  const std::optional<uint64_t>& expected = batch_.back().state;
  if (!expected.has_value()) return;
  const uint64_t state = context.images.Hash(user_);
  if (state == *expected) return;
  context.Fail("StatesAgreeProp", absl::StrCat("has a different state than a node had, ", how,
                                               context.images.DescribeDifference(state, *expected)));
}

}  // namespace lockstep::sim
