// StateFolders: where StateFiles lie, as states of other nodes come to take their place.
//
//     keys/                the database, as long as this node makes its own states
//     keys/state-1/        the one that came from another node, and serves instead; then state-2, and so on
//     keys/copy-1/         links to the files of the one that serves, while another node is sent them
//
// A database is there once it has its file CURRENT, which it gets last.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_
#define LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_

#include <rocksdb/env.h>
#include <rocksdb/status.h>

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/checkpoint.h"

namespace lockstep::runtime {

// Below `root`: the folder of the database of this number; 0: `root` itself.
std::string StateFolder(const std::string& root, uint64_t number);
// Below a database's folder: where a copy of its files lies.
std::string CopyFolder(const std::string& state, uint64_t number);
// Returns the path of a table that is written beside the database in `state`, before it is ingested.
std::string UnfinishedPath(const std::string& state, uint64_t number);

struct FoundDatabase {
  bool exists = false;
  uint64_t number = 0;
};
// Finds the newest database below `root`, and changes nothing. Returns Corruption if a database has lost its CURRENT.
rocksdb::Status FindDatabase(rocksdb::Env& env, const std::string& root, FoundDatabase& found);
// Creates the missing directories above `folder`, durably.
rocksdb::Status MakeParentFolders(rocksdb::Env& env, const std::string& folder);
// Removes every database but that of `number`, and the copies and unfinished files of that one.
rocksdb::Status RemoveLeftovers(rocksdb::Env& env, const std::string& root, uint64_t number);
// Makes the folder, CURRENT and MANIFEST of a database durable as they are. This needs no free space.
rocksdb::Status SyncManifest(rocksdb::Env& env, const std::string& folder);
// Removes a folder of one of these kinds, with all that is there.
rocksdb::Status RemoveFolder(rocksdb::Env& env, const std::string& folder);
// The same, but for folders of these kinds in there.
rocksdb::Status RemoveFiles(rocksdb::Env& env, const std::string& folder);

// Writes `size` bytes of a file as another one.
rocksdb::Status CopyFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size);
// Gives it another name or, where the files know no second names, copies it.
rocksdb::Status LinkFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size);

// Makes a database of the files of another node: it is there whole, whenever the process ends, or not at all.
rocksdb::Status MakeStateFolder(rocksdb::Env& env, const std::string& folder, const Checkpoint& files);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STATE_FOLDERS_H_
