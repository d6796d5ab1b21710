// UserMachine owns a user's state machine, and is the only class that calls it.
//
// Every call goes through CallUser. Restore gets a source whose reads are short and may fail, as SnapshotSource
// allows. ExercisedMachine tests the other call patterns that the interface allows.
#ifndef LOCKSTEP_SIM_OWN_USER_MACHINE_H_
#define LOCKSTEP_SIM_OWN_USER_MACHINE_H_

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/data_store.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "sim/choices.h"
#include "sim/own/state_images.h"
#include "sim/own/user_call.h"

namespace lockstep::sim {

// MachineContext describes the simulated process that a state machine runs in.
struct MachineContext {
  World& world;
  StateImages& images;
  NodeId node;
  uint32_t life = 0;
  std::function<bool()> ended;
  // If set, this function returns the read error to inject into the next snapshot restore, or OK for none.
  std::function<absl::Status()> restore_error;

  // Fails the run, unless the simulated process has ended. In an ended process, disk operations fail and the state
  // machine's behaviour has no visible effect.
  void Fail(const char* property, std::string evidence) const;
  // Returns a random generator that depends only on the scenario's seed, the process and `purpose`. It is independent
  // of the run's recorded choices, so its numbers stay the same when the shrinker replaces those choices by 0.
  Choices MakeChoices(uint64_t purpose) const;
};

class UserMachine final : public runtime::ForwardingMachine, private runtime::DurableMachine {
 public:
  UserMachine(std::unique_ptr<runtime::StateMachine> machine, MachineContext context);
  ~UserMachine() override;

  const MachineContext& context() const { return context_; }
  // Returns the user's state machine without this wrapper.
  runtime::StateMachine& unwrapped() { return inner_; }

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  std::function<void()> Prefetch(std::span<const runtime::Command> commands) override;
  void ExpectLookups(std::span<const std::string> queries) override;
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  std::unique_ptr<runtime::SnapshotSource> Freeze() override;
  absl::Status Restore(runtime::SnapshotSource& source) override;
  void OnRestored() override;
  // Returns null, because the user's own DataStore would not be on the simulated disk. The node provides one.
  runtime::DataStore* data() override { return nullptr; }
  runtime::DurableMachine* durable() override { return inner_.durable() != nullptr ? this : nullptr; }

 private:
  absl::StatusOr<LogPosition> Open(std::vector<runtime::Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const runtime::Note> notes) override;
  std::function<absl::Status()> Sync() override;
  absl::Status Restore(LogPosition last, std::span<const runtime::Note> notes,
                       runtime::SnapshotSource& source) override;
  std::string checkpoint_form() const override { return inner_.durable()->checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const runtime::Checkpoint& files,
                            std::vector<runtime::Note>& notes) override;

  absl::Status RestoreInPieces(runtime::SnapshotSource& source,
                               absl::FunctionRef<absl::Status(runtime::SnapshotSource&)> restore);
  template <typename Function>
  auto Call(const char* name, const Function& function) const {
    return CallUser(context_.world, {name, context_.node}, function);
  }
  // Wraps `work`, a background task of the state machine, in CallUser.
  template <typename Result>
  std::function<Result()> Wrap(const char* name, std::function<Result()> work) const;

  std::unique_ptr<runtime::StateMachine> machine_;
  const MachineContext context_;
  Choices choices_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_USER_MACHINE_H_
