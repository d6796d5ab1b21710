// DurableMachine: the side of a state machine that keeps its state on disk, larger than memory maybe.
//
//     log      ... 5  6  7  8  9         the state on disk is that after 7: a start opens it and goes on with 8,
//     state    ---------->|              without a snapshot; the log keeps what comes after a state that is synced
//
// StateMachine::durable() returns it. Commands, questions and Freeze are those of every state machine; what is here
// says from when on their effects last. One write takes the state from one position of the log to a later one, with all
// that belongs to it: whenever a process ends, the disk holds the state after one entry, and says which.
//
// Nobody copies such a state to make the log shorter: it is its own snapshot. Freeze is called only when another node
// needs the state, for a backup and for a state comparison. It yields the same bytes as a machine in memory would, so
// that members may keep theirs differently.
// What it yields is read in the background, while commands are applied, and maybe another state restored. Machines that
// keep their states alike can give each other their files instead, which takes far less work.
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
#include "runtime/checkpoint.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// A row that a machine around this one keeps with the state (sessions.h does). An empty value: there is none.
struct Note {
  std::string key;
  std::string value;

  friend bool operator==(const Note&, const Note&) = default;
};

class DurableMachine {
 public:
  virtual ~DurableMachine() = default;

  // The node starts. Returns the position of the state on disk, {0, 0} if there is none; `notes` gets the rows kept
  // with it, in the order of their keys. Called before all else, and once: only a start with GroupOptions::former may
  // call it a second time. Errors: DataLoss saying what is damaged; those of the disk.
  virtual absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) = 0;

  // What has been applied since the last Commit makes the state the one after `last`. Writes all of it, the position
  // and `notes` at once: after a crash all of that is there or nothing. It need not be synced, but no later write may
  // outlive it. No command is half applied. Comes after each batch, where Apply ran, and also where nothing but the
  // position has changed.
  // Errors: ResourceExhausted if the disk is full: nothing is applied until the same call has succeeded; others stop
  // the node.
  virtual absl::Status Commit(LogPosition last, std::span<const Note> notes) = 0;

  // Returns work that makes everything committed so far durable. It runs in the background, once, while commands are
  // applied; then the log may forget what led to this state. Called only where nothing is applied and not committed.
  virtual std::function<absl::Status()> Sync() = 0;

  // As StateMachine::Restore, which is not called then. The new state is the one after `last`, with these notes and no
  // others, and durable. It takes the old one's place at once (make it beside, then rename): after a crash the disk
  // holds one of them, whole. Errors: ResourceExhausted if the disk is full: the call comes again, until there is
  // space; others stop the node.
  virtual absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) = 0;

  // ---- States as files (checkpoint.h). By default a machine gives none and takes none.

  // How they are written; empty: there are none. The same for as long as the machine lives.
  virtual std::string checkpoint_form() const { return {}; }
  struct Copied {
    LogPosition last;
    std::shared_ptr<const Checkpoint> files;
  };
  // Returns work that copies the files, or gives them another name, as a crash would leave them: with the state of the
  // last Commit, or of a later one. It runs in the background, once, while commands are applied. That state lasts from
  // then on. Called only where nothing is applied and not committed.
  virtual std::function<absl::StatusOr<Copied>()> Copy() {
    return [] { return absl::UnimplementedError("this state machine does not give its files away"); };
  }
  // As Restore, from such files. `notes` gets the rows that were kept with the state.
  virtual absl::Status RestoreFiles(LogPosition /*last*/, const Checkpoint& /*files*/, std::vector<Note>& /*notes*/) {
    return absl::UnimplementedError("this state machine does not take the files of others");
  }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_DURABLE_MACHINE_H_
