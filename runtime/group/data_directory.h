// DataDirectory: all that a node keeps on its disk: its identity, its log, its snapshots.
//
// The identity is written when the node is first started and says whose files these are. A node whose files belong to
// somebody else, or of whose files some are missing, is refused, with what was seen and what an operator can do: it
// may have voted or acknowledged what it no longer knows. One whose folder is empty has files after this, and yet may
// take part only as `founding` says (/runtime/group/bootstrap/founding.h).
#ifndef LOCKSTEP_RUNTIME_GROUP_DATA_DIRECTORY_H_
#define LOCKSTEP_RUNTIME_GROUP_DATA_DIRECTORY_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/bootstrap/founding.h"
#include "runtime/group/group_options.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"
#include "runtime/storage/wal/log.h"

namespace lockstep::runtime {

class StateMachine;

// The file `identity` begins with this text if the directory is that of a GroupSet (extras/groups/host) instead of a node.
inline constexpr const char* kProcessIdentityPrefix = "lockstep process, ";

struct DataDirectoryOptions {
  LogIdentity identity;
  uint64_t segment_bytes = 64 << 20;
  // Of a node that is one of the cluster's founders: the first configuration, the same for all of them. A node that
  // joins later has none. Of no account once the node has files.
  std::optional<Configuration> founding;
  // If the files are this cluster's, they become those of the only member of `identity.cluster`. Of no account once
  // they have.
  std::optional<FormerCluster> former;
  // Opens it although others have refused it as an older copy (RefuseDirectory): there is nothing better left.
  bool may_be_refused = false;
  // This is the node's state machine, freshly constructed, or null. A takeover from `former` needs it if the machine
  // keeps its state on disk, because the log then reaches back only to that state.
  StateMachine* machine = nullptr;
  // If this is set, a takeover or a restore begins an epoch (machine/epoch.h) at this time.
  std::optional<int64_t> epoch_wall_millis{};
  // If set, this gets a line for the operator as soon as a torn write has been discarded from the log.
  std::function<void(const std::string& message)> on_torn_write{};
};

struct DataDirectory {
  std::unique_ptr<WriteAheadLog> log;
  std::unique_ptr<FileSnapshotStore> snapshots;
  StoredLog stored;
  LogReport report;
  FoundingRecord founding;
  bool is_new = false;         // Made by this call.
  bool is_taken_over = false;  // By this call, from the former cluster.
};

// Opens a node's files, or makes them if there are none.
// Errors: FailedPrecondition for another node's files or those of another life; DataLoss for missing or damaged ones;
// those of the disk.
absl::StatusOr<DataDirectory> OpenDataDirectory(Files& files, Entropy& entropy, const DataDirectoryOptions& options);

// What a directory has recorded of the founding, whoever's it is. Errors: NotFound if there is nothing in it; DataLoss.
absl::StatusOr<FoundingRecord> ReadFounding(Files& files);
// Returns the identity in a directory, unless the directory has none or its node has never taken part. It changes
// nothing. Errors: DataLoss; those of the disk.
absl::StatusOr<std::optional<LogIdentity>> FindUsedIdentity(Files& files);
// From now on the directory is not opened, for this reason. Errors: those of the disk.
absl::Status RefuseDirectory(Files& files, const absl::Status& why);
// Durably records that the log may have epochs, so that releases which know none refuse the directory.
// Errors: DataLoss; those of the disk.
absl::Status RecordEpochs(Files& files);

// Replaces what an open directory has recorded of the founding, durably. Errors: those of the disk.
absl::Status SaveFounding(Files& files, const LogIdentity& identity, const FoundingRecord& founding);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_DATA_DIRECTORY_H_
