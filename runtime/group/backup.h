// This header writes and restores backups of a program's own state machine.
//
// A backup is a directory with one file, `backup`. That file is a snapshot image (storage/snapshots/FORMAT.md). Its
// content is the line "lockstep backup, format 1: KIND", with KIND "plain" or "sessions", followed by the state as
// serialized by StateMachine::Freeze.
//
// In format 2, the log entries that follow the state are between the line and the state. Each has its type (1 byte: 'c'
// for a command, 'n' for any other entry), its term (8), its size (4) and the command; the type '.' alone ends them.
// Numbers are little-endian. A backup without such entries is written in format 1.
#ifndef LOCKSTEP_RUNTIME_GROUP_BACKUP_H_
#define LOCKSTEP_RUNTIME_GROUP_BACKUP_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/state_exporter.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/group_options.h"
#include "runtime/group/machine_kind.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime {

// The backup of one of many groups has a further file of this name, with the kind of that group.
inline constexpr const char* kBackupKindName = "kind";

// Returns a sink that writes a backup to the root of `destination`, which outlives it. The file gets its name only once
// it is complete and durable, and an existing backup is never replaced. Unless `group_kind` is empty, it is written to
// the file kBackupKindName.
std::shared_ptr<StateSink> MakeBackupSink(Files& destination, const GroupOptions& options, MachineKind kind,
                                          std::string group_kind = "");

// Works like MakeBackupSink, but the backup also holds the durable log entries that follow the state.
std::shared_ptr<StateSink> MakeBackupSinkWithLog(Files& destination, const GroupOptions& options, MachineKind kind,
                                                 std::string group_kind = "");

// BackupEntries is a batch of the log entries that follow the state in a backup.
struct BackupEntries {
  effect::AppendLog write;
  std::vector<Payload> payloads;
};
// A ReadBackupEntries function returns the next batch, which is empty at the end. It blocks.
using ReadBackupEntries = std::function<absl::StatusOr<BackupEntries>()>;
// Opens the log entries of a backup. Changes of the configuration have become no-ops. Errors: those of OpenBackup.
absl::StatusOr<ReadBackupEntries> OpenBackupEntries(Files& backup, MachineKind kind);

// OpenedBackup gives access to the serialized state in a backup. OpenBackup has already read the state's first block
// into `first_piece`, to adapt it to the kind of state machine. `reader` returns the rest of the state.
struct OpenedBackup {
  std::unique_ptr<ImageReader> reader;
  std::string first_piece;
};

// Opens the backup in the root of `backup` for a state machine of `kind`. Errors: FailedPrecondition if the backup has
// sessions and `kind` is plain; NotFound if the backup is missing; DataLoss if it is damaged.
absl::StatusOr<OpenedBackup> OpenBackup(Files& backup, MachineKind kind);

// Creates, in the root of `directory`, the data of a new cluster whose only member is `options.id` and whose state is
// the backup's. A backup of a state machine without sessions may be restored into a SessionMachine that wraps it. An
// interrupted restore can be repeated. No node may use the directory meanwhile. The cluster begins an epoch
// (machine/epoch.h), which differs from that of another restore if `wall_millis` is the current time.
//
// Errors: FailedPrecondition if the directory holds a node's data, if `options.cluster` is the backup's cluster, or if
// the backup has sessions and `kind` is plain; NotFound or DataLoss if the backup is missing or damaged; I/O errors.
absl::Status RestoreBackup(Files& backup, Files& directory, Entropy& entropy, const GroupOptions& options,
                           MachineKind kind, int64_t wall_millis = 0);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BACKUP_H_
