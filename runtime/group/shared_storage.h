// SharedStorage replaces the data directory of a Group that shares its log with other groups (extras/groups/host).
#ifndef LOCKSTEP_RUNTIME_GROUP_SHARED_STORAGE_H_
#define LOCKSTEP_RUNTIME_GROUP_SHARED_STORAGE_H_

#include <functional>

#include "absl/status/status.h"
#include "runtime/files.h"
#include "runtime/group/bootstrap/founding.h"
#include "runtime/group/bootstrap/position_store.h"
#include "runtime/log_store.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// GroupRecords stores the metadata of a replica that has no data directory of its own: its bootstrap record, the
// members' acknowledged log positions and its rollback marker. GroupSet keeps them in the shared log. No method blocks.
class GroupRecords : public PositionStore {
 public:
  // Replaces the bootstrap record. `done` runs once it is durable or has failed, and never within the call.
  virtual void SaveFounding(const FoundingRecord& record, Completion done) = 0;
  // Records that the replica's data was rolled back to an older copy, or has diverged. This record makes later attempts
  // to open the replica fail. `tried` may be null, and runs after the first attempt to write it, never within the call.
  virtual void SaveRefusal(const absl::Status& why, std::function<void()> tried) = 0;
  // Returns ResourceExhausted if the disk is full and the log's preallocated space is nearly used up.
  virtual absl::Status log_space() const = 0;
  // Returns true if a forced restart of the group began at this replica.
  virtual bool is_survivor() const { return false; }
  // Records that `member` goes on without this replica after a forced restart. The owner then stops the replica.
  virtual void SaveSuperseded(NodeId /*member*/) {}
};

// SharedStorage refers to storage that the caller owns and that outlives the group. The caller has already checked that
// the stored data belongs to this replica, and to its kind of state machine (with or without sessions).
struct SharedStorage {
  LogStore& log;
  SnapshotStore& snapshots;
  GroupRecords& records;
  StoredLog stored;
  FoundingRecord founding;  // The owner has already stored this bootstrap record durably.
  bool is_new = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_SHARED_STORAGE_H_
