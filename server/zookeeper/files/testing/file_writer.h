// Encodes the parts of ZooKeeper's files, for tests and the simulator. It shares no code with the readers.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_FILE_WRITER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_FILE_WRITER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kvsm/znodes/protocol.h"

namespace lockstep::zookeeper::files {

// Returns the header of a snapshot file (if `magic` is "ZKSN") or of a log file (if it is "ZKLG").
std::string FileHeader(std::string_view magic);

// Returns the header of a transaction.
std::string TransactionHeader(znodes::SessionId session, znodes::Zxid zxid, int32_t type, int64_t time = 0);
// Returns `transaction` with its checksum, length and end marker.
std::string LogRecord(std::string_view transaction);

// Appends a node to `snapshot`. The cversion and the owner in `stat` must be in the form that ZooKeeper stores on disk.
void AppendSnapshotNode(std::string& snapshot, std::string_view path, std::optional<std::string_view> data,
                        int64_t acl_number, const znodes::Stat& stat);
void AppendSeal(std::string& snapshot);
// Returns the digest of one node. The digest of a tree is the sum over its nodes.
uint64_t NodeDigest(std::string_view path, std::string_view data, const znodes::Stat& stat);

std::string CompressWithGzip(std::string_view bytes);
std::string CompressWithSnappy(std::string_view bytes, size_t block_bytes);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_FILE_WRITER_H_
