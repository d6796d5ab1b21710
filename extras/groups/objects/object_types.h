// These types describe objects, and the options and results of the operations on them.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TYPES_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TYPES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/driver/outcome.h"

namespace lockstep {

struct ObjectInfo {
  std::string key;
  uint64_t version = 0;  // The version is the NameOfEntry of the command that created the object, and is never 0.
  uint64_t length = 0;
  uint32_t crc32c = 0;  // The checksum covers the whole object.

  friend bool operator==(const ObjectInfo&, const ObjectInfo&) = default;
};

// An ObjectPage is one page of a listing. If `has_more` is set, pass the last key as `after` to get the next page.
struct ObjectPage {
  std::vector<ObjectInfo> objects;
  bool has_more = false;
};

struct ObjectClientOptions {
  // Objects are written and read in chunks of this size, from 1 byte to 2 MiB. An object smaller than one chunk is
  // written with a single command. An object has at most 2^18 chunks. Reads are cheapest with the chunk size that
  // the writer used.
  size_t chunk_bytes = 1 << 20;
  // Each transfer has at most this many chunks (1 to 1024) in flight or in memory. Raise it for a
  // network with a long round trip.
  size_t window_chunks = 8;
  // A transfer fails if a request makes no progress for this long. 0 means the default timeout of the client.
  int64_t request_timeout_micros = 0;
  // A get fails after this many consecutive failed attempts, each at the next replica. Set it to the number of replicas
  // in a group plus one.
  int read_attempts = 4;
};

// ObjectWriteResult is the result of a put or a delete. A refused put leaves any earlier object of its key unchanged.
//
//     status             meaning
//     ResourceExhausted  A disk is full, or the group is at one of its limits.
//     Aborted            The upload was idle for so long that it expired. Put the object again.
//     NotFound           The object to delete does not exist.
//     InvalidArgument    The key, the object's size or an option is out of range.
//     DataLoss           The data was damaged on its way to the replicas. Put the object again.
//     Unavailable        No process hosts the group, or the client has too many pending operations.
//
// Any other status is a timeout, an error of the connection, or the source's own error.
struct ObjectWriteResult {
  Outcome outcome = Outcome::kRefused;
  absl::Status status;  // The status is OK if and only if the outcome is kOk.
  ObjectInfo object;    // Describes the new object after a successful put.

  bool ok() const { return outcome == Outcome::kOk; }
};

// A get reads the part of this range that lies within the object.
struct ObjectRange {
  uint64_t offset = 0;
  uint64_t length = UINT64_MAX;
  // If this is not 0, the get fails with FailedPrecondition unless the object has this version. Use it to resume a get.
  uint64_t version = 0;
};

// Receives the number of bytes that a transfer has completed so far. For a put, these bytes are durable on a majority.
using ObjectProgress = std::function<void(uint64_t bytes)>;

}  // namespace lockstep

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TYPES_H_
