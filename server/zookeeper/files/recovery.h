// Recovers the state of a stopped ZooKeeper server from its files: the newest valid snapshot, and then the log.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_RECOVERY_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_RECOVERY_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/files/data_tree.h"
#include "server/zookeeper/files/stream.h"

namespace lockstep::zookeeper::files {

// FileSystem gives read-only access to ZooKeeper's files. Its errors name their path.
struct FileSystem {
  // Returns the names in a directory, in any order. Errors: NotFound if there is no such directory.
  std::function<absl::StatusOr<std::vector<std::string>>(const std::string& directory)> list;
  std::function<absl::StatusOr<FileInput>(const std::string& path)> open;
};

struct RecoveryOptions {
  // The two paths are ZooKeeper's dataDir and dataLogDir, or their subdirectories version-2. The second may be empty.
  std::string data_dir;
  std::string data_log_dir;
  // If true, the recovery also accepts what ZooKeeper refuses: a record that fails its checksum or cannot be decoded,
  // at which its file then ends, and a log that lacks its beginning and has no snapshot.
  bool skip_digest_check = false;
  // If true, ZooKeeper may be appending to the log. The recovery then ends at the record that is being written.
  bool is_live = false;
};

struct Recovered {
  DataTree tree;
  znodes::Zxid last_zxid = 0;
  // Holds the epoch of the last leader that the server knew. Clients may have seen that epoch, even if no
  // transaction was logged in that epoch.
  int64_t current_epoch = 0;
  std::string snapshot_path;  // The path is empty if no snapshot was used.
  uint64_t replayed_transactions = 0;
  std::vector<std::string> warnings;
  // If true, the server may have applied transactions that its log lacks.
  bool lacks_writes = false;
};

// Returns true if `directory` or a subdirectory is named version-2, or if it has a snapshot or a log.
bool IsDataDirectory(const FileSystem& file_system, const std::string& directory);

// Recovers a server's state from its newest valid snapshot and its transaction log.
// Errors: DataLoss for damage from which ZooKeeper does not start either; FailedPrecondition if the two directories do
// not belong to the same server; those of `file_system`.
absl::StatusOr<Recovered> RecoverDirectory(const FileSystem& file_system, const RecoveryOptions& options);

// Reads a snapshot without the log. The file may have any name. Errors: those of ReadSnapshot.
absl::StatusOr<Recovered> RecoverSnapshot(const std::string& path, FileInput input);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_RECOVERY_H_
