// BareMachine is an ObjectState without a replica. Inside a SessionMachine, it reads snapshots and replays logs.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_BARE_MACHINE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_BARE_MACHINE_H_

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/objects/object_state.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime::objects {

struct BareMachine : StateMachine {
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    ObjectState::Changes ignored;
    for (const Command& command : commands) replies.push_back(state.Apply(command, ignored));
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return ""; }
  std::unique_ptr<SnapshotSource> Freeze() override { return state.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override {
    absl::StatusOr<ObjectState> restored = ObjectState::Restore(source);
    if (restored.ok()) state = std::move(*restored);
    return restored.status();
  }

  ObjectState state;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_BARE_MACHINE_H_
