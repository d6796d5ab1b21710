// This header defines the shared log's on-disk format: segment headers, frames and records. FORMAT.md specifies it.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FORMAT_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FORMAT_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/log.h"
#include "core/types.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/bytes.h"
#include "runtime/payload.h"
#include "runtime/storage/segments/blocks.h"
#include "runtime/storage/segments/segment_pool.h"
#include "runtime/storage/wal/record.h"

namespace lockstep::runtime::shared_log {

using segments::kBlockBytes;
using segments::RoundUpToBlock;

inline constexpr uint64_t kFileHeaderBytes = 64;
inline constexpr uint64_t kFrameHeaderBytes = 48;
inline constexpr uint64_t kRecordHeadBytes = 40;
// A segment file has at most this size, because offsets within a segment have 32 bits.
inline constexpr uint64_t kFileBytesMax = (uint64_t{1} << 32) - kBlockBytes;

// ---- Files.

inline constexpr std::string_view kSegmentPrefix = "segment-";
inline constexpr std::string_view kSparePrefix = "spare-";

// Returns the path of a segment, or of a spare (a released segment that is kept for reuse).
std::string FilePath(const std::string& directory, std::string_view prefix, uint32_t number);
SegmentPaths PathsIn(const std::string& directory);
// Returns the number in a file name that FilePath has made with this prefix.
std::optional<uint32_t> NumberInFileName(std::string_view name, std::string_view prefix);

struct FileHeader {
  uint32_t salt = 0;  // This random value is the same in all segments of a log.
  uint32_t segment = 0;
  uint64_t cluster = 0;
  NodeId process;
  uint64_t file_bytes = 0;
};

std::string EncodeFileHeader(const FileHeader& header);
// Decodes a segment's header. Errors: DataLoss if `bytes` do not start with one; FailedPrecondition for an unknown
// version.
absl::StatusOr<FileHeader> DecodeFileHeader(std::string_view bytes);

// ---- Records.

// These values are part of the on-disk format.
enum class Op : uint8_t {
  // Sets the replica id, and whether the group is live, removed or destroyed. A record with one of the last two
  // states is a tombstone, which discards the group's other records.
  kReplica = 1,
  kVote,      // Replaces the term and the vote.
  kAppend,    // Stores an entry, and discards those from its index on.
  kCopy,      // Relocates an existing entry during garbage collection, and discards nothing.
  kTruncate,  // Discards the entries after an index.
  kCompact,   // Sets the log's base (its last compacted position), and discards the entries up to it.
  kReset,     // Sets the log's base, and discards all entries.
  kMetadata,  // Sets or erases one key.
};

// A GroupRecord is one change to one group. Each field's comment names the operations that use it.
struct GroupRecord {
  Op op = Op::kVote;
  LoggedGroup::State state = LoggedGroup::State::kUnknown;  // kReplica uses this field.
  EntryKind kind = EntryKind::kNoOp;                        // kAppend and kCopy use this field.
  uint32_t size = 0;  // Holds EntryMeta::bytes for kAppend and kCopy, and the key's size for kMetadata.
  uint64_t group = 0;
  // Holds the entry's position for kAppend and kCopy, and the log's new base (last compacted position) for kCompact
  // and kReset. kTruncate uses only the index, and kVote only the term.
  LogPosition position;
  NodeId node;  // kReplica and kVote use this field.
  // For kAppend and kCopy, the payload is the command or configuration. For a command stored in the DataStore, it
  // has only the checksum. For kCompact and kReset it is the configuration, and for kMetadata the key and the value.
  Payload payload;

  uint64_t encoded_bytes() const { return kRecordHeadBytes + payload.bytes.size(); }
};

GroupRecord MakeReplicaRecord(uint64_t group, LoggedGroup::State state, NodeId replica);
GroupRecord MakeBaseRecord(Op op, uint64_t group, LogPosition base, const ConfigurationEntry& configuration);
GroupRecord MakeMetadataRecord(uint64_t group, std::string_view key, std::string_view value);

// ---- Frames. A frame is one group commit, and recovery accepts all of its records or none.

struct FrameHeader {
  uint32_t previous_crc = 0;  // Holds the checksum of the previous frame's header.
  // The log was durable up to this address when the frame was written. In the first frame of a segment, the address
  // also marks where the valid data in the earlier segments ends.
  LogAddress synced;
  uint32_t first_segment = 0;  // Recovery needs no segment before this one.
  uint32_t last_segment = 0;   // All segments up to this number existed when the frame was written.
  // EncodeFrame sets the following fields.
  uint32_t crc = 0;
  uint32_t records = 0;
  uint32_t heads_crc = 0;
  uint32_t bytes = 0;  // Holds the size of the whole frame, with padding.
};

// Returns the size of a frame whose records' encoded_bytes() add up to `record_bytes`.
inline uint64_t FrameBytes(uint64_t record_bytes) { return kFrameHeaderBytes + RoundUp8(record_bytes); }
// Returns the offset of a frame's first payload within the frame. The other payloads follow without gaps.
inline uint64_t FirstPayloadOffset(uint64_t records) { return kFrameHeaderBytes + records * kRecordHeadBytes; }

// GatheredBytes is a sequence of bytes that refers to large payloads instead of copying them.
struct GatheredBytes {
  std::vector<SharedBytes> parts;
  // The complete contents are all of `parts` in order, followed by the bytes in this string.
  std::string last;
};

// Encodes `records` as the frame to be written at `address`, appends it to `out`, and fills in the computed
// fields of `header`.
void EncodeFrame(uint32_t salt, LogAddress address, std::span<const GroupRecord> records, FrameHeader& header,
                 GatheredBytes& out);
// Returns the frame header at `address` if its checksum is valid. `segment` holds the file's bytes from offset 0.
std::optional<FrameHeader> DecodeFrameHeader(std::string_view segment, uint32_t salt, LogAddress address);
// Decodes the records of the frame at `offset`, whose payloads then refer to `segment`.
// Errors: DataLoss if the frame is incomplete or damaged; InvalidArgument for an intact record that is not understood.
absl::StatusOr<std::vector<GroupRecord>> DecodeFrameRecords(const SharedBytes& segment, uint64_t offset,
                                                            const FrameHeader& header);

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_FORMAT_H_
