// This header defines the directory layout of StateFiles, which lets another node's checkpoint replace the database.
//
//     keys/                the original database, used until this node first receives a checkpoint
//     keys/state-1/        the first received checkpoint, which replaces the original; state-2 replaces state-1, etc.
//     keys/copy-1/         hard links to the active database's files, while they are sent to another node
//
// A database exists once it has its CURRENT file, which is written last.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_
#define LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_

#include <rocksdb/env.h>
#include <rocksdb/status.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {

// Returns the directory of database `number` below `root`. The node's original database is number 0, and is in `root`
// itself. Each checkpoint received from another node becomes a new database with a higher number.
std::string StateDirectory(const std::string& root, uint64_t number);
// Returns the directory of a checkpoint below the database directory `state`.
std::string CheckpointDirectory(const std::string& state, uint64_t number);
// Returns the path, inside the database directory `state`, of an SST file that RocksDB has not ingested yet.
std::string UnfinishedPath(const std::string& state, uint64_t number);
// Returns true if `path` is a result of UnfinishedPath.
bool IsUnfinishedPath(std::string_view path);

struct FoundDatabase {
  bool exists = false;
  uint64_t number = 0;
};
// Finds the newest database below `root`, and changes nothing. Returns Corruption if a database has lost its CURRENT.
rocksdb::Status FindDatabase(rocksdb::Env& env, const std::string& root, FoundDatabase& found);
// Creates the missing directories above `folder`, durably.
rocksdb::Status MakeParentDirectories(rocksdb::Env& env, const std::string& folder);
// Keeps database `number` and removes all other databases. It also removes the checkpoint copies and unfinished
// files from the directory of the database that it keeps.
rocksdb::Status RemoveLeftovers(rocksdb::Env& env, const std::string& root, uint64_t number);
// Syncs the directory, CURRENT and MANIFEST of a database without changing them. This needs no free space.
rocksdb::Status SyncManifest(rocksdb::Env& env, const std::string& folder);
// Overwrites the MANIFEST with its own content, and syncs it. If an earlier process failed to sync the file, its end
// may be only in the page cache, and marked as clean, so that SyncManifest does not write it.
rocksdb::Status RewriteManifest(rocksdb::Env& env, const std::string& folder);
// Removes a database or checkpoint directory with all its contents.
rocksdb::Status RemoveDirectory(rocksdb::Env& env, const std::string& folder);
// Removes the files of the database in `folder`. Nested databases, checkpoints and the user's own files stay.
rocksdb::Status RemoveFiles(rocksdb::Env& env, const std::string& folder);

// Copies the first `size` bytes of a file.
rocksdb::Status CopyFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size);
// Hard-links a file, or copies it if the file system has no hard links.
rocksdb::Status LinkFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size);

// Creates a database from another node's checkpoint. A crash leaves either the complete database or none.
rocksdb::Status MakeStateDirectory(rocksdb::Env& env, const std::string& folder, const Checkpoint& files);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_
