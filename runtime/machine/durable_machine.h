// DurableMachine is the interface of a state machine that persists its state, which may be larger than memory.
//
//     log      ... 5  6  7  8  9         the on-disk state includes entry 7: a restart opens it and applies from 8,
//     state    ---------->|              without a snapshot; the log keeps all entries after the last synced state
//
// StateMachine::durable() returns this interface. Commands, queries and Freeze work as in any state machine; the
// methods here control when their effects become persistent. Each write atomically advances the state from one log
// position to a later one. After any crash, the disk therefore holds the state as of exactly one entry, and that
// entry's position.
//
// The on-disk state serves as its own snapshot, so log compaction does not copy it. Freeze is called only when another
// node needs the state, for a backup and for a state comparison. It must yield the same bytes as an in-memory state
// machine would, so that members can use different storage. Its result is read in the background while commands are
// applied, and possibly while another state is restored. State machines with the same storage format can exchange their
// files instead, which is much cheaper.
#ifndef LOCKSTEP_RUNTIME_MACHINE_DURABLE_MACHINE_H_
#define LOCKSTEP_RUNTIME_MACHINE_DURABLE_MACHINE_H_

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/log.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {

// A Note is a metadata row that a wrapping state machine (such as sessions.h) stores with the state. An empty value
// deletes the row.
struct Note {
  std::string key;
  std::string value;

  friend bool operator==(const Note&, const Note&) = default;
};

class DurableMachine {
 public:
  virtual ~DurableMachine() = default;

  // Opens the on-disk state and returns its position, or {0, 0} if there is none. `notes` receives the stored metadata
  // rows in key order. Open is called once, before any other method; only a start with GroupOptions::former may call it
  // a second time. Errors: DataLoss naming the damage; I/O errors.
  virtual absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) = 0;

  // Atomically writes the changes applied since the last Commit, the position `last` and `notes`. The write need not be
  // synced, but if a crash loses it, it must lose all later writes too. Commit is called after each batch, on the
  // thread that ran Apply, even if only the position has changed. It is never called while a command is partly applied.
  // Errors: ResourceExhausted if the disk is full; the call is then retried, and nothing is applied until it succeeds.
  // Any other error stops the node.
  virtual absl::Status Commit(LogPosition last, std::span<const Note> notes) = 0;

  // Returns a task that makes durable everything that this object's Commit method has stored so far. The task runs
  // once, in the background, while commands are applied. Afterwards the log may discard the entries that led to this
  // state. Sync is called only when Commit has been called for all applied commands.
  virtual std::function<absl::Status()> Sync() = 0;

  // Replaces the state with the snapshot in `source`. It is called instead of StateMachine::Restore. The new state must
  // be durable, and have the position `last` and exactly the metadata rows `notes`. It must replace the old state
  // atomically (for example, write it separately and rename it), so that a crash leaves one of the two intact.
  // Errors: ResourceExhausted if the disk is full; the call is then retried until there is space. Any other error stops
  // the node.
  virtual absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) = 0;

  // ---- Checkpoints (snapshot_source.h). By default a state machine neither produces nor accepts them.

  // Returns the name of the storage format, or an empty string if checkpoints are unsupported. It must never change.
  virtual std::string checkpoint_form() const { return {}; }
  struct Copied {
    LogPosition last;
    std::shared_ptr<const Checkpoint> files;
  };
  // Returns a task that creates a checkpoint: it copies or hard-links the state's files in a crash-consistent way, as
  // of the last Commit or a later one. The task runs once, in the background, while commands are applied, and must make
  // that state durable. Copy is called only when all applied commands have been committed.
  virtual std::function<absl::StatusOr<Copied>()> Copy() {
    return [] { return absl::UnimplementedError("this state machine cannot create checkpoints"); };
  }
  // Works like Restore, but from a checkpoint. `notes` receives the metadata rows that were stored with the state.
  virtual absl::Status RestoreFiles(LogPosition /*last*/, const Checkpoint& /*files*/, std::vector<Note>& /*notes*/) {
    return absl::UnimplementedError("this state machine cannot restore checkpoints");
  }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_DURABLE_MACHINE_H_
