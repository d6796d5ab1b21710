// FileMachine: keeps the state of another state machine, one that lives in memory, in files of its own.
//
//     MapMachine map;
//     FileMachine machine(files, "state", map);      // A start goes on from the state in "state/".
//
// The smallest durable machine: for small states, since each batch writes all of the state, and an example of what
// DurableMachine asks for. A file holds a state with its position and notes under one checksum, so it counts as a whole
// or not at all. Each is written once, under the next number; the newest whole one is the state. Commit does not sync
// its file, so what a loss of power leaves may be an older one, but none before the last that Sync has written.
#ifndef LOCKSTEP_RUNTIME_MACHINE_FILE_MACHINE_H_
#define LOCKSTEP_RUNTIME_MACHINE_FILE_MACHINE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/files.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class FileMachine final : public ForwardingMachine, private DurableMachine {
 public:
  // `inner` is as new. Both outlive this object.
  FileMachine(Files& files, std::string directory, StateMachine& inner)
      : ForwardingMachine(inner), files_(files), directory_(std::move(directory)) {}

  // The position of the state that a start would find in `directory`. Errors: those of the disk.
  static absl::StatusOr<LogPosition> Find(Files& files, const std::string& directory);

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
  std::unique_ptr<SnapshotSource> Freeze() override;
  absl::Status Restore(SnapshotSource& source) override { return inner_.Restore(source); }
  DurableMachine* durable() override { return this; }

 private:
  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override;
  std::function<absl::Status()> Sync() override;
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override;
  std::string checkpoint_form() const override;
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override;

  void Keep(std::span<const Note> notes);
  absl::StatusOr<std::string> Encode() const;

  Files& files_;
  const std::string directory_;
  LogPosition last_;
  std::map<std::string, std::string> notes_;
  uint64_t number_ = 0;     // The last one given to a file.
  uint64_t committed_ = 0;  // That of the last Commit; 0: none yet.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_FILE_MACHINE_H_
