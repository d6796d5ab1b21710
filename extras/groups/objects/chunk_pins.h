// ChunkPins pins the chunks that the ObjectState or its snapshots refer to, so that the PackStore keeps them.
//
// The ObjectState holds one pin on each of its chunks. When a command removes a chunk, the pin is not released but
// retired (queued for release), because a restart would restore a snapshot that still lists the chunk. A retired
// pin is released once all snapshots in use include that command. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_PINS_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_PINS_H_

#include <deque>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "extras/groups/objects/object_state.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

// These functions pin or unpin many entries in small batches, so that other threads never wait long for the store. Both
// are thread-safe.
void PinAll(PackStore& packs, std::span<const DataReference> entries);
void UnpinAll(PackStore& packs, std::span<const DataReference> entries);
// Unpins `entries` in the background, so that garbage collection may free them.
void UnpinLater(const ReplicaHost& host, std::vector<DataReference> entries);

class ChunkPins {
 public:
  explicit ChunkPins(const ReplicaHost& host) : host_(host) {}

  // Pins the chunks that the command at `index` added. The pins of the chunks that it removed are queued for a
  // later ReleaseThrough.
  void OnApplied(Index index, const ObjectState::Changes& changes);
  // Unpins the chunks that were removed by the commands up to `index`.
  void ReleaseThrough(Index index);
  // Unpins all chunks that were pinned for `old_state`. Call it once a durable snapshot has replaced that state.
  // Requires: the new state's chunks are already pinned.
  void OnReplaced(std::shared_ptr<const ObjectState> old_state);
  // Unpins the chunks of `state` that a newer committed state has deleted. Each chunk is stored in one log entry,
  // and `later` lists, in ascending order, the entries of the chunks that the newer state still has. Freeing the
  // others makes room for the newer state on a full disk. Stale reads of the deleted objects may then fail.
  void ReleaseAllBut(const ObjectState& state, std::span<const DataReference> later);

 private:
  const ReplicaHost& host_;
  // Lists the removed chunks that are still pinned, sorted by the index of the command that removed each.
  std::deque<std::pair<Index, DataReference>> retired_;
  // Holds the log indexes of the chunks that ReleaseAllBut has unpinned although the ObjectState still lists them.
  std::set<Index> released_early_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_PINS_H_
