// ObjectReplica is the state machine of one replica of an object group (docs/objects.md), with its storage and its
// background work. A machine factory creates it with one call:
//
//     if (context.kind == "objects") return objects::MakeObjectReplica(context);
//
// All methods are called on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPLICA_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPLICA_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/packs/pack_options.h"

namespace lockstep::runtime::objects {

// A forced restart creates a lost object with this prefix for the log entries that are lost together with their keys.
inline constexpr std::string_view kLostWritesPrefix = "lost+found/";

// ObjectOptions holds the sizes and intervals of one replica of an object group. They may differ between replicas.
struct ObjectOptions {
  // The replica overrides `bytes_min`, `allow_missing`, `salt` and `free_bytes_min` in these options. It lowers
  // `pack_bytes` to a quarter of `free_bytes_min`, but not below 1 MiB, so that a full disk has room to rewrite a pack.
  PackStoreOptions packs;

  // While the data disk of a voter has less free space than this, the group refuses new data, so that deletions and
  // garbage collection still have room. Choose at least twice the data that all groups on the disk have in flight.
  // Zero disables the check; a full disk then blocks the group's log until space is freed by other means.
  uint64_t free_bytes_min = 256 << 20;

  // An upload that receives no chunk for this long is discarded. Time without a leader does not count.
  int64_t upload_timeout_micros = 600'000'000;
  // At this interval the replica checks whether maintenance, such as a snapshot or a scrub, is due.
  int64_t maintenance_micros = 1'000'000;
  // The replica takes a snapshot this long after its state has changed, plus one second for each MiB of its last
  // snapshot. The space of deleted objects is reclaimed after that snapshot.
  int64_t reclaim_micros = 5'000'000;
  // Log compaction is delayed by this long, so that slow followers can catch up. A follower that lags by more
  // needs a snapshot.
  int64_t compaction_delay_micros = 1'000'000;

  // The scrub, which verifies all chunks on the disk, pauses for this long between two passes. The first pass begins
  // within a sixteenth of this interval. Zero disables the periodic scrub.
  int64_t scrub_interval_micros = 86'400'000'000;
  // The scrub reads at most this fast. The limit applies to each replica, so lower it if many object groups share a
  // disk.
  uint64_t scrub_bytes_per_second = 8 << 20;

  // One request to a peer asks for this many bytes of chunks (at most 2 MiB), or for one larger chunk. Up to eight
  // requests are in flight at once.
  uint64_t fetch_batch_bytes = 1 << 20;
  // A chunk request goes to the next peer if the current one is silent for this long. Choose more than the time to read
  // a batch from the disk. The time to send it does not count.
  int64_t fetch_timeout_micros = 2'000'000;

  // If the data disk completes no read for this long, clients are sent to other replicas, and a leader hands over.
  int64_t disk_timeout_micros = 3'000'000;
  // While this replica leads a group with this many objects, new keys are refused. That bounds the memory of the index.
  // The puts that are in flight may exceed the number. Zero leaves only the limit of kChunksPerGroupMax.
  uint64_t objects_max = 0;
};

// Returns InvalidArgument, naming the field, if no replica can run with these options. PackStore checks `packs`.
absl::Status ValidateObjectOptions(const ObjectOptions& options);

struct ObjectStatus {
  uint64_t objects = 0;
  uint64_t object_bytes = 0;
  uint64_t uploads = 0;
  PackStoreStats packs;  // `packs.missing_entries` counts the chunks that wait to be fetched or repaired.
  // Holds the number of a process whose full disk makes the group refuse new data, or 0 if there is none.
  uint32_t full_process = 0;
  absl::Status repair;      // Holds the result of the last attempt to repair all damaged chunks.
  absl::Status collection;  // Holds the result of the last step of garbage collection.

  // The following counters start at 0 whenever the replica starts.
  uint64_t fetched_chunks = 0;  // Counts the chunks fetched from peers and stored, for snapshots and repairs.
  uint64_t fetched_bytes = 0;
  uint64_t scrub_passes = 0;
  uint64_t repaired_chunks = 0;  // Counts the part of `fetched_chunks` that replaced damaged or missing chunks.

  // These objects have a chunk that cannot be read here, and that no replica has supplied. `repair` says why.
  uint64_t lost_objects = 0;
  std::vector<std::string> lost_keys;  // Holds the first 1,000 of their keys.
  absl::Status disk;                   // Holds an error while the data disk hangs.
  // Counts the log entries that must be applied or sent, but whose chunks no replica that responds has supplied.
  uint64_t unreadable_entries = 0;
};

// A class that wraps an ObjectReplica must forward all methods of ReplicaMachine. A class that wraps the result of
// machine() must not change commands or snapshots.
class ObjectReplica : public ReplicaMachine {
 public:
  virtual ObjectStatus status() const = 0;
  // Starts a scrub, which verifies all chunks on the disk, unless one is already running.
  virtual void StartScrub() = 0;
};

// Returns InvalidArgument for invalid options. It does no I/O.
absl::StatusOr<std::unique_ptr<ObjectReplica>> MakeObjectReplica(const ReplicaContext& context,
                                                                 const ObjectOptions& options = {});

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPLICA_H_
