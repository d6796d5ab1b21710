// ExercisedMachine calls a user's state machine in all the ways that runtime/machine/state_machine.h allows.
//
// A node makes most of these calls only under load, with large states or with other options. A state machine that
// cannot handle them would therefore pass its tests and fail in production. This class
//   - splits batches, and applies them through Apply or ApplySome;
//   - passes a vector that already holds a reply;
//   - passes bytes that are not null-terminated and are overwritten after the call;
//   - calls Lookup while ApplySome is in the middle of a command;
//   - reads a snapshot from Freeze in small chunks while later commands are applied;
//   - gives the state machine its own thread in a quarter of the processes.
#ifndef LOCKSTEP_SIM_OWN_EXERCISED_MACHINE_H_
#define LOCKSTEP_SIM_OWN_EXERCISED_MACHINE_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/machine/forwarding_machine.h"
#include "sim/choices.h"
#include "sim/own/user_machine.h"

namespace lockstep::sim {

class ExercisedMachine final : public runtime::ForwardingMachine {
 public:
  // `machine` outlives this object.
  explicit ExercisedMachine(UserMachine& machine);

  // Adds exactly one reply for each command. If the user's state machine does not, the simulation run fails.
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    Apply(commands, replies);
    return commands.size();
  }
  bool takes_long() const override { return has_thread_ || inner_.takes_long(); }
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  absl::Status Restore(runtime::SnapshotSource& source) override;

 private:
  // LentBytes holds the arguments of one call. Its memory stays allocated after the call, so that a state machine that
  // wrongly keeps a view of an argument reads garbage that is the same in every run.
  class LentBytes {
   public:
    // Reserves memory for `count` arguments whose sizes add up to `bytes`.
    void Reserve(size_t count, size_t bytes);
    std::string_view Lend(std::string_view bytes);
    void Overwrite();

   private:
    std::deque<std::string> blocks_;  // The last block is in use. Each is at least twice as large as the one before.
    size_t used_ = 0;
  };

  // HeldState is a snapshot from Freeze that is still being read while later commands are applied.
  struct HeldState {
    std::unique_ptr<runtime::SnapshotSource> source;
    std::string expected;
    std::string read;
    Index before = 0;  // Holds the index of the first command that was applied after Freeze.
  };

  void ApplyBatch(std::span<const runtime::Command> commands, std::vector<std::string>& replies);
  void ApplyInSlices(std::span<const runtime::Command> commands, std::vector<std::string>& replies);
  void HoldState(Index before);
  void ReadHeldState();

  const MachineContext& context_;
  Choices choices_;
  const bool has_thread_;
  const bool splits_batches_;
  LentBytes commands_;
  LentBytes query_;
  std::optional<std::string> last_query_;
  std::optional<HeldState> held_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_EXERCISED_MACHINE_H_
