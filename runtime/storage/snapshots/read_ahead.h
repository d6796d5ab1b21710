// ReadAhead prefetches the next chunk of a snapshot while the previous one is being sent.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_READ_AHEAD_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_READ_AHEAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

class ReadAhead {
 public:
  using Done = SnapshotStore::ChunkRead;
  struct Source {
    std::function<void(LogPosition last_included, uint64_t offset, uint32_t bytes, Done done)> read;
    // Returns the snapshot's size, or 0 if the snapshot has been deleted.
    std::function<uint64_t(LogPosition last_included)> image_bytes;
  };
  explicit ReadAhead(Source source) : source_(std::move(source)) {}

  // Behaves like SnapshotStore::ReadChunk.
  void Read(LogPosition last_included, uint64_t offset, uint32_t bytes, Done done);
  // Discards the chunks of all snapshots except those in `in_use`.
  void Retain(const std::vector<LogPosition>& in_use);

 private:
  using Place = std::tuple<Index, Term, uint64_t>;  // A Place is a snapshot's log position and a chunk's offset.
  struct Chunk {
    uint32_t bytes = 0;
    std::optional<absl::StatusOr<Payload>> content;
    Done done;  // This callback is null until Read asks for the prefetched chunk.
  };

  void Begin(LogPosition last_included, uint64_t offset, uint32_t bytes_max);
  void MaybeDeliver(const Place& place);

  const Source source_;
  std::map<Place, Chunk> chunks_;  // Holds one chunk for each node that is receiving a snapshot.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_READ_AHEAD_H_
