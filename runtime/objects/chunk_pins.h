// ChunkPins keeps the chunks of the state, and of the snapshots that were taken of it, pinned in the PackStore.
//
// The state holds one pin on each of its chunks. When a command removes a chunk, the pin is only retired, because a
// restart would restore a snapshot that still lists the chunk. It is released once all snapshots in use include that
// command. All methods are called on the scheduler's thread.
#ifndef LOCKSTEP_RUNTIME_OBJECTS_CHUNK_PINS_H_
#define LOCKSTEP_RUNTIME_OBJECTS_CHUNK_PINS_H_

#include <deque>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "runtime/objects/object_state.h"
#include "runtime/objects/replica_host.h"

namespace lockstep::runtime::objects {

// These functions pin or unpin many entries in small batches, so that other threads never wait long for the store. Both
// are thread-safe.
void PinAll(PackStore& packs, std::span<const DataReference> entries);
void UnpinAll(PackStore& packs, std::span<const DataReference> entries);
// Unpins entries in the background.
void UnpinLater(const ReplicaHost& host, std::vector<DataReference> entries);

class ChunkPins {
 public:
  explicit ChunkPins(const ReplicaHost& host) : host_(host) {}

  // Records the changes of the command at `index`.
  void OnApplied(Index index, const ObjectState::Changes& changes);
  // Releases the pins that the commands up to `index` have retired.
  void ReleaseThrough(Index index);
  // Releases all pins of a state that a durable snapshot has replaced. The new state's chunks must be pinned.
  void OnReplaced(std::shared_ptr<const ObjectState> old_state);
  // Releases the chunks of `state` that are known to be deleted, because `later` lacks them. `later` lists the entries
  // of a newer committed state, in ascending order. This makes room for the newer state on a full disk, but stale reads
  // of the deleted objects may then fail.
  void ReleaseAllBut(const ObjectState& state, std::span<const DataReference> later);

 private:
  const ReplicaHost& host_;
  // Holds the retired pins, sorted by the index of the command that retired each.
  std::deque<std::pair<Index, DataReference>> retired_;
  std::set<Index> released_early_;  // The state lists these entries without pinning them.
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_RUNTIME_OBJECTS_CHUNK_PINS_H_
