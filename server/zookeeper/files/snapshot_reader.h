// Reads a snapshot file of ZooKeeper. All fields are in Jute, and the whole file may be compressed.
//
//     "ZKSN" version dbid | sessions | ACLs by number | (path, data, ACL's number, stat) ... "/" | seal
//       [ | zxid, digest version, digest | seal ]  [ | last zxid | seal ]
//
// A seal is the Adler-32 of everything before it, and the string "/". ZooKeeper 3.6 added the first optional section,
// and 3.9 the second.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_SNAPSHOT_READER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_SNAPSHOT_READER_H_

#include <string>

#include "absl/status/statusor.h"
#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/files/data_tree.h"
#include "server/zookeeper/files/stream.h"

namespace lockstep::zookeeper::files {

struct Snapshot {
  DataTree tree;
  // Holds the newest zxid that the snapshot mentions. In a fuzzy snapshot, it is above the one in the file's name.
  znodes::Zxid newest_zxid = 0;
  // If true, the snapshot's digest matches its znodes, which proves that none changed while it was being written.
  bool matches_digest = false;
};

// Returns true if `input` starts like a snapshot.
bool IsSnapshot(const FileInput& input);

// Parses the snapshot in `input`. `path` is used in error messages.
// Errors: DataLoss with the offset of the damage; read errors of `input`.
absl::StatusOr<Snapshot> ReadSnapshot(const std::string& path, FileInput input);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_SNAPSHOT_READER_H_
