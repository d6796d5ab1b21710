// Reads one file of ZooKeeper's transaction log. All fields are in Jute.
//
//     "ZKLG" version dbid | (Adler-32 as a long, length, transaction, 'B') ... | preallocated zeros
//
// A server that is killed may leave its last record incomplete. Such a torn record was never acknowledged.
// ZooKeeper treats any record with invalid framing as the end of its file. So does this reader, but it reports damage
// if data follows the record.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_LOG_READER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_LOG_READER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/zookeeper/files/stream.h"
#include "server/zookeeper/files/transaction.h"

namespace lockstep::zookeeper::files {

struct LogEnd {
  std::optional<uint64_t> torn_record_offset;
  absl::Status damage;  // This is DataLoss, with the offset, if the framing of a complete record is damaged.
  bool has_unknown_version = false;  // ZooKeeper ignores the version, and the records have their own checksums.
};

// Passes each transaction to `visit`, and stops at its first error. `path` is used in error messages.
// Errors: DataLoss and those of `visit`, with the offset; those of `input`.
absl::StatusOr<LogEnd> ReadLog(const std::string& path, FileInput input,
                               absl::FunctionRef<absl::Status(const Transaction&)> visit);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_LOG_READER_H_
