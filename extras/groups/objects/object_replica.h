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
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/objects/object_options.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::objects {

// A forced restart creates a lost object with this prefix for the log entries that are lost together with their keys.
inline constexpr std::string_view kLostWritesPrefix = "lost+found/";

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

  // ---- For tests and tools.

  // Returns references to the log entries that hold an object's chunks, in order of offset, or nullopt if this
  // replica has no such object. The last bytes of each referenced entry are the chunk's data.
  virtual std::optional<std::vector<DataReference>> EntriesOf(std::string_view key) const = 0;
  // Returns the PackStore that holds the replica's chunks, or null until it has been opened.
  virtual const PackStore* packs() const = 0;
};

// Returns InvalidArgument for invalid options. It does no I/O.
absl::StatusOr<std::unique_ptr<ObjectReplica>> MakeObjectReplica(const ReplicaContext& context,
                                                                 const ObjectOptions& options = {});

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPLICA_H_
