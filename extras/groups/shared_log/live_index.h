// LiveIndex holds the state that results from applying the shared log's durable records, and the location of each
// live record.
//
// A group's state consists of independent items, called slots: its replica or tombstone, its vote, its log base,
// each metadata key and each entry. Each slot has exactly one live record. Applying a copy of a live record only
// updates the slot's location, so a replay may skip any leading segments that have no live record.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_LIVE_INDEX_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_LIVE_INDEX_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/log_store.h"

namespace lockstep::runtime::shared_log {

// A Location says where a record is stored. Segment 0 means that there is no record.
struct Location {
  LogAddress payload;
  uint32_t payload_bytes = 0;
  uint32_t payload_crc = 0;

  uint64_t record_bytes() const { return kRecordHeadBytes + payload_bytes; }
};

struct EntrySlot {
  EntryMeta meta;
  Location at;

  // Returns true if the entry's command is stored in the DataStore, so that the log holds only its checksum.
  bool is_outside() const { return meta.kind == EntryKind::kCommand && at.payload_bytes == 0 && meta.bytes > 0; }
};

// ReplicaSlots holds a live replica's vote, its log base (last compacted position) and its entries. Its metadata
// is kept separately.
struct ReplicaSlots {
  Term term = 0;
  NodeId voted_for;
  Location vote_at;

  LogPosition base;
  Payload base_configuration;
  Location base_at;

  Index first = 0;  // Holds the index of entries.front(). After a complete replay, it is base.index + 1.
  std::deque<EntrySlot> entries;
  // During a replay, garbage collection's copies of old entries can appear out of order. This map holds them until
  // their neighbors have been seen. Their indexes are below those in `entries`.
  std::map<Index, EntrySlot> strays;
  std::map<Index, Payload> configurations;  // Holds the payloads of the configuration entries.

  Index last_index() const { return base.index + entries.size(); }
  // Requires: base.index < index <= last_index().
  const EntrySlot& At(Index index) const { return entries[index - first]; }
};

// A SlotName identifies one piece of a group's state, such as its vote or one entry.
struct SlotName {
  uint64_t group = 0;
  Op op = Op::kReplica;  // Holds the type of record to copy: kReplica, kVote, kCompact, kCopy or kMetadata.
  Index index = 0;       // Identifies the entry if `op` is kCopy.
  std::string key;       // Identifies the metadata value if `op` is kMetadata.
};

class LiveIndex {
 public:
  // Applies the records of the frame at `frame`. Errors: InvalidArgument if a record cannot follow the earlier ones.
  absl::Status Apply(std::span<const GroupRecord> records, LogAddress frame);
  // Completes a replay. Call it once. Errors: InvalidArgument if records of a group are missing.
  absl::Status FinishReplay();

  // ---- Looking up the stored state of Raft groups.

  std::vector<uint64_t> LiveGroups() const;
  LoggedGroup Find(uint64_t group) const;
  std::optional<std::string> GetMetadata(uint64_t group, std::string_view key) const;
  // The next two methods require a live replica. The returned reference is valid until the replica's tombstone is
  // applied.
  const ReplicaSlots& Slots(uint64_t group) const { return *groups_.at(group).slots; }
  StoredLog ToStoredLog(uint64_t group) const;

  // ---- Segments.

  uint64_t live_bytes() const { return live_bytes_; }
  uint64_t LiveBytesIn(uint32_t segment) const;
  // Returns the first segment that has a live record.
  std::optional<uint32_t> first_live_segment() const;
  // Returns the pieces of Raft group state (such as a vote, a log entry or a metadata value) whose current record is
  // stored in `segment`, ordered by payload offset. The running time is proportional to the number of entries that
  // were written to the segment.
  std::vector<SlotName> SlotsIn(uint32_t segment) const;

  struct Copy {
    GroupRecord record;
    Location at;
    // Returns true if `record` still lacks its payload, which must then be read from the disk at `at`. This applies to
    // commands stored in the log, because the index does not keep them in memory.
    bool needs_read() const { return record.payload.bytes.size() != at.payload_bytes; }
  };
  // Returns a new record with the current value of `slot` (such as a group's vote or one of its log entries), for
  // garbage collection to write. Returns nullopt if the current record of `slot` is not in `segment`.
  std::optional<Copy> CopyFrom(uint32_t segment, const SlotName& slot) const;

 private:
  struct MetadataSlot {
    std::string value;
    Location at;
  };
  struct GroupSlots {
    LoggedGroup summary;
    Location replica_at;
    std::map<std::string, MetadataSlot, std::less<>> metadata;
    std::unique_ptr<ReplicaSlots> slots;  // This pointer is null for a tombstone and for group 0 (process metadata).
  };
  struct IndexRange {
    Index low = UINT64_MAX;
    Index high = 0;
  };
  struct SegmentUse {
    uint64_t live_bytes = 0;
    // Maps each group that has written to the segment to the range of log indexes that it has written there.
    std::map<uint64_t, IndexRange> groups;
  };

  absl::Status ApplyRecord(const GroupRecord& record, const Location& at, GroupSlots& group);
  absl::Status PutEntry(const GroupRecord& record, const Location& at, GroupSlots& group);
  absl::Status PutBase(const GroupRecord& record, const Location& at, GroupSlots& group);
  absl::Status PutMetadata(const GroupRecord& record, const Location& at, GroupSlots& group);
  void DiscardAfter(Index last, GroupSlots& group);
  void DiscardUpTo(Index last, GroupSlots& group);
  void DiscardReplica(GroupSlots& group);
  // Sets the location `slot` to `to`, which is empty if the item is discarded, and updates the live byte counts.
  void Relocate(Location& slot, const Location& to, GroupSlots& group);

  std::map<uint64_t, GroupSlots> groups_;
  // Tracks the use of each segment. Whenever a frame has been applied, the first segment in this map has a live
  // record.
  std::map<uint32_t, SegmentUse> segments_;
  uint64_t live_bytes_ = 0;
};

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_LIVE_INDEX_H_
