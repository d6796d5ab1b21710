// This header declares the commands, queries and replies of an object group. docs/formats.md describes their encoding.
//
// A small object is one Put command. A large one is an upload: Chunk commands in any order, and then, once all of them
// have succeeded, a Commit command that makes the object visible. Commands are sent inside a session
// (runtime/machine/sessions.h). All checksums are CRC-32C.
//
// Every reply begins with a status. The Decode...Reply functions return that status if it is an error, and DataLoss if
// the reply is malformed. Any request gets InvalidArgument if it is malformed or exceeds one of the limits below.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_FORMAT_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/objects/object_types.h"

namespace lockstep::runtime::objects {

// These limits are part of the format: all replicas must enforce the same ones.
inline constexpr size_t kKeyBytesMax = 1024;            // A key is any non-empty string of bytes up to this size.
inline constexpr size_t kChunkBytesMax = 2 << 20;       // Limits the data of one Chunk or Put command.
inline constexpr size_t kChunksPerObjectMax = 1 << 18;  // With chunks of 1 MiB, an object holds up to 256 GiB.
inline constexpr size_t kUploadsMax = 4096;             // Limits the number of unfinished uploads in a group.
// Limits the number of chunks in a group. An empty object counts as one chunk.
inline constexpr size_t kChunksPerGroupMax = 1 << 22;
inline constexpr size_t kReadBytesMax = 4 << 20;  // Limits the length of one Read query.
inline constexpr size_t kListObjectsMax = 1000;   // Limits the objects that one List query returns.

// The client chooses a random id for each upload. The first Chunk command with that id starts the upload.
using UploadId = uint64_t;

// Returns the checksum of the concatenation of two strings, given their checksums and the length of the second.
uint32_t CombineCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes);

// ---- Commands. Chunk and Put are answered DataLoss if `bytes` do not have the checksum `crc32c`, and
// ResourceExhausted if a disk is full or the group is at a limit. A command that fails changes nothing.

// Encodes a command that adds a chunk of data to an upload. The chunk must not be empty. Repeating a chunk succeeds;
// any other overlap is InvalidArgument. The data comes last in the command, so a caller may either pass it as `bytes`,
// or pass an empty `bytes` and append the data to the result. Reply: DecodeStatusReply.
std::string EncodeChunk(UploadId upload, uint64_t offset, uint32_t crc32c, std::string_view bytes);
// Turns an upload into the object `key`, replacing any object of that key. Errors: NotFound if the upload has expired
// or was never opened; FailedPrecondition if its chunks are not exactly [0, length); DataLoss if their checksum is not
// `crc32c`. Reply: DecodeInfoReply.
std::string EncodeCommit(UploadId upload, std::string_view key, uint64_t length, uint32_t crc32c);
// Creates or replaces an object with one command. `bytes` may be empty. Reply: DecodeInfoReply.
std::string EncodePut(std::string_view key, uint32_t crc32c, std::string_view bytes);
// Deletes an object. Errors: NotFound. Reply: DecodeStatusReply.
std::string EncodeDelete(std::string_view key);
// Discards an upload. It succeeds if there is none. Reply: DecodeStatusReply.
std::string EncodeAbort(UploadId upload);
// Discards the uploads that have received no chunk for `idle_millis`, as measured by the timestamps in the log.
// The leader proposes this command.
std::string EncodeExpire(uint64_t idle_millis);
// Encodes a command that always fails with ResourceExhausted. The leader proposes it in place of a Chunk or Put while
// the disk of `node` is full.
std::string EncodeDiskFull(uint64_t node);
// Works like EncodeDiskFull, for a Put or Commit that would exceed the `objects_max` of the leader `node`.
std::string EncodeGroupFull(uint64_t node, uint64_t objects_max);

// ---- Queries.

// Queries an object's metadata. Errors: NotFound. Reply: DecodeInfoReply.
std::string EncodeStat(std::string_view key);
// Reads the part of [offset, offset + length) that lies within the object. Reads that are aligned with the object's
// chunks are the cheapest, because whole chunks are verified. Errors: NotFound; FailedPrecondition if `version` is
// neither 0 nor the object's; OutOfRange if `offset` is above the object's length; DataLoss if no replica has an intact
// copy of a chunk. Reply: DecodeReadReply.
std::string EncodeRead(std::string_view key, uint64_t version, uint64_t offset, uint64_t length);
// Lists up to `limit` objects whose keys begin with `prefix` and are above `after`, in the order of their keys' bytes.
// Reply: DecodeListReply.
std::string EncodeList(std::string_view prefix, std::string_view after, uint64_t limit);

// ---- Replies.

struct ReadReply {
  ObjectInfo object;
  uint32_t crc32c = 0;     // The checksum covers only `bytes`, not the whole object.
  std::string_view bytes;  // The view points into the encoded reply.
};

absl::Status DecodeStatusReply(std::string_view reply);
absl::StatusOr<ObjectInfo> DecodeInfoReply(std::string_view reply);
// Decodes the reply to a Read. It also returns DataLoss if the bytes do not match their checksum.
absl::StatusOr<ReadReply> DecodeReadReply(std::string_view reply);
absl::StatusOr<ObjectPage> DecodeListReply(std::string_view reply);

// ---- Request decoding and reply encoding, which the replicas use.

// The numeric values are part of the log and wire formats.
enum class RequestKind : uint8_t {
  kChunk = 1,
  kCommit = 2,
  kPut = 3,
  kDelete = 4,
  kAbort = 5,
  kExpire = 6,
  kDiskFull = 7,
  kStat = 32,
  kRead = 33,
  kList = 34,
};

// An ObjectRequest is a decoded command or query. The fields that its kind does not have are zero, and the views point
// into the encoding.
struct ObjectRequest {
  RequestKind kind{};
  uint64_t id = 0;  // Holds the upload id, the object version for Read, or the node for DiskFull.
  uint64_t offset = 0;
  uint64_t length = 0;  // This field also holds the limit of List and the idle time of Expire.
  uint32_t crc32c = 0;
  std::string_view key;    // This field also holds the prefix of List.
  std::string_view bytes;  // This field also holds the `after` argument of List.
};

// Returns InvalidArgument, with the reason, if `encoded` is malformed or exceeds a limit on a single request.
absl::StatusOr<ObjectRequest> DecodeRequest(std::string_view encoded);

std::string EncodeStatusReply(const absl::Status& status);
std::string EncodeInfoReply(const ObjectInfo& object);
// Encodes the beginning of a Read reply. The caller appends the object's bytes to the result.
std::string EncodeReadReplyHeader(const ObjectInfo& object, uint32_t crc32c);
std::string EncodeListReply(const ObjectPage& list);

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_FORMAT_H_
