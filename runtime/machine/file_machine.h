// FileMachine persists the state of an in-memory state machine in files.
//
//     MapMachine map;
//     FileMachine machine(files, "state", map);      // A restart resumes from the state in "state/".
//
// It is a minimal example of a DurableMachine, and suits only small states, since each batch writes the whole state. A
// file holds a state, its log position and its metadata rows under one checksum, so a partly written file is ignored.
// Files are numbered and written once; the newest intact one is the current state. Commit does not sync its file, so a
// power loss may leave an older state, but none older than the last Sync.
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
  // `inner` must be freshly constructed. It and `files` must outlive this object.
  FileMachine(Files& files, std::string directory, StateMachine& inner)
      : ForwardingMachine(inner), files_(files), directory_(std::move(directory)) {}

  // Returns the log position of the state that a restart would find in `directory`, or an I/O error.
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
  uint64_t number_ = 0;     // Holds the sequence number most recently given to a state file.
  uint64_t committed_ = 0;  // Holds the number of the file that the last Commit wrote, or 0.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_FILE_MACHINE_H_
