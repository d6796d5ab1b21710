// ObjectState is the replicated state of an object group: the objects and the open uploads, as lists of chunks. It is
// deterministic, does no I/O and holds none of the data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_STATE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_STATE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_table.h"
#include "runtime/machine/state_machine.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime::objects {

struct Upload {
  int64_t active_millis = 0;  // Holds the log timestamp of the upload's most recent chunk.
  std::vector<Chunk> chunks;  // The chunks are sorted by offset and do not overlap.
};

class ObjectState {
 public:
  // Changes lists the log entries that the ObjectState has started or stopped referring to as a result of applying
  // commands.
  struct Changes {
    std::vector<DataReference> added;
    std::vector<DataReference> removed;
  };

  // Applies a command, appends to `changes` and returns the reply. Requires: `command.logged` ends with its `bytes`.
  std::string Apply(const Command& command, Changes& changes);
  // The next two methods are for a log that has lost entries (log_replay.h).
  // Applies a Commit whose upload lacks from 1 to `lost_bytes` bytes, and subtracts those. No replica can ever supply
  // the chunks that stand for them. Returns nullopt, and changes nothing, for any other Commit.
  std::optional<ObjectInfo> CommitWithGaps(const Command& command, const ObjectRequest& request, uint64_t& lost_bytes);
  // Creates an object that consists of whole log entries.
  void InsertEntries(std::string key, uint64_t version, std::span<const DataReference> entries);

  ObjectPage List(const ObjectRequest& query) const;

  // Freeze and Restore are defined in state_encoding.cc. Equal states yield equal snapshot bytes.
  std::unique_ptr<SnapshotSource> Freeze();
  // Returns DataLoss if the snapshot is malformed, and FailedPrecondition if it is in another format.
  static absl::StatusOr<ObjectState> Restore(SnapshotSource& source);

  // Returns all entries that the state refers to, in ascending order of log index.
  std::vector<DataReference> ListEntries() const;

  const ObjectTable& objects() const { return objects_; }
  ObjectTable::Frozen FreezeObjects() { return objects_.Freeze(); }
  uint64_t object_bytes() const { return object_bytes_; }
  size_t upload_count() const { return uploads_.size(); }

 private:
  using Uploads = std::map<UploadId, Upload>;

  absl::Status AddChunk(const Command& command, const ObjectRequest& request, Changes& changes);
  absl::StatusOr<ObjectInfo> Commit(const Command& command, const ObjectRequest& request, Changes& changes);
  absl::StatusOr<ObjectInfo> Put(const Command& command, const ObjectRequest& request, Changes& changes);
  void Expire(int64_t now_millis, uint64_t idle_millis, Changes& changes);
  absl::Status CheckRoom() const;
  void Insert(Object object, Changes& changes);
  void Remove(const Object& object, Changes& changes);
  void Discard(Uploads::iterator upload, Changes& changes);

  ObjectTable objects_;
  Uploads uploads_;
  uint64_t object_bytes_ = 0;
  uint64_t chunk_count_ = 0;  // Counts the group's chunks. It is at most kChunksPerGroupMax.
};

// Returns the error for a key that has no object.
absl::Status NoSuchObject(std::string_view key);

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_STATE_H_
