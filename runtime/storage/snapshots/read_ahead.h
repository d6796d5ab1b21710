// ReadAhead: reads the chunk of a snapshot that will be asked for next, while the one before is on its way.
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
    std::function<uint64_t(LogPosition last_included)> image_bytes;  // 0: it is not kept.
  };
  explicit ReadAhead(Source source) : source_(std::move(source)) {}

  // As SnapshotStore::ReadChunk.
  void Read(LogPosition last_included, uint64_t offset, uint32_t bytes, Done done);
  // Nobody is sent others than these.
  void Retain(const std::vector<LogPosition>& in_use);

 private:
  using Place = std::tuple<Index, Term, uint64_t>;  // Of the snapshot, and within it.
  struct Chunk {
    uint32_t bytes = 0;
    std::optional<absl::StatusOr<Payload>> content;
    Done done;  // Somebody has asked for it.
  };

  void Begin(LogPosition last_included, uint64_t offset, uint32_t bytes_max);
  void MaybeTell(const Place& place);

  const Source source_;
  std::map<Place, Chunk> chunks_;  // One for each node that is sent a snapshot.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_READ_AHEAD_H_
