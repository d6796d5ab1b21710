#include "extras/adapters/applied_commands.h"

#include "absl/strings/str_cat.h"

namespace lockstep::sim::adapter {
namespace {

Payload CommandIn(const Log& log, Index index) {
  return index <= log.last_index() && log.At(index).kind == EntryKind::kCommand ? log.At(index).bytes : 0;
}

}  // namespace

NodeMachine AppliedCommands::MachineAt(Index index) const {
  NodeMachine machine{.store = Store(world_.scenario.keys, world_.scenario.clients)};
  for (auto at = commands_.begin(); at != commands_.end() && at->first <= index; ++at) {
    Execute(at->first, at->second, machine);
  }
  return machine;
}

void AppliedCommands::Execute(Index index, Payload command, NodeMachine& machine) const {
  const Command& operation = world_.commands[command];
  machine.store.Apply(machine.store.applied() + 1, operation.kind == OperationKind::kRead ? nullptr : &operation);
  machine.last = index;
  machine.commands.insert(command);
}

void AppliedCommands::Apply(const State& state, Index index, Payload command, NodeMachine& machine) {
  const auto fail = [&](const char* property, const std::string& why) {
    findings_.Report(property, state.id, absl::StrCat("applies ", Describe(command), " at index ", index, why));
  };
  const Log& log = state.log;
  if (index <= machine.last) {
    fail("ApplyOnceInOrderProp", absl::StrCat(", but has already applied index ", machine.last));
  } else if (index > state.commit_index) {
    fail("ApplyOnceInOrderProp", absl::StrCat(", but has committed only up to ", state.commit_index));
  } else if (index > log.base_index() && CommandIn(log, index) != command) {
    fail("ApplyOnceInOrderProp", ", but has not written that entry to its log");
  }
  for (Index skipped = std::max(machine.last, log.base_index()) + 1; skipped < std::min(index, log.last_index() + 1);
       ++skipped) {
    if (CommandIn(log, skipped) != 0) fail("ApplyOnceInOrderProp", absl::StrCat(", but has skipped index ", skipped));
  }
  if (proposals_[command] == 0) fail("RequestEndsOnce", ", although every proposal of it was refused");
  const auto known = commands_.upper_bound(machine.last);
  if (known == commands_.end()) {
    commands_.emplace(index, command);
    first_indexes_.emplace(command, index);
  } else if (index > known->first && known->first <= state.snapshot.last_included.index &&
             known->first <= log.base_index()) {
    fail("ApplyOnceInOrderProp",
         absl::StrCat(", but has not applied index ", known->first,
                      ", which its snapshot covers; a `restore` line is missing, or has too low an index"));
  } else if (index > machine.last && (known->first != index || known->second != command)) {
    fail("StateMachineSafety", absl::StrCat(", where the next command of another node was ", Describe(known->second),
                                            " at index ", known->first));
  }
  Execute(index, command, machine);
}

void AppliedCommands::Refuse(NodeId node, Payload command) {
  if (--proposals_[command] != 0 || !first_indexes_.contains(command)) return;
  findings_.Report("RequestEndsOnce", node, absl::StrCat("refuses ", Describe(command), ", which has been applied"));
}

void AppliedCommands::Acknowledge(Payload command) {
  acknowledged_.insert(command);
  const auto found = first_indexes_.find(command);
  if (found != first_indexes_.end()) Reveal(found->second);
}

std::optional<AppliedCommands::LostWrite> AppliedCommands::FindLostWrite(const Log& log) const {
  std::optional<LostWrite> first;
  for (auto at = commands_.upper_bound(log.base_index()); at != commands_.end(); ++at) {
    const auto [index, command] = *at;
    if (CommandIn(log, index) == command || world_.commands[command].kind == OperationKind::kRead) continue;
    const std::string lost = absl::StrCat("The lost write is ", Describe(command), " at index ", index, ", which was ");
    const bool is_acknowledged = acknowledged_.contains(command) && first_indexes_.at(command) == index;
    if (is_acknowledged) return LostWrite{lost + "acknowledged to the client", true};
    if (!first.has_value()) first = LostWrite{lost + "applied"};
  }
  return first;
}

std::string AppliedCommands::Describe(Payload command) const {
  const Command& operation = world_.commands[command];
  return absl::StrCat("command ", command, " (client ", operation.client, ": ", ToString(operation.kind), " key ",
                      operation.key,
                      operation.kind == OperationKind::kRead ? "" : absl::StrCat(" = ", operation.argument), ")");
}

}  // namespace lockstep::sim::adapter
