// Reclaimer frees the space of deleted objects and abandoned uploads, even if the group is otherwise idle.
//
//     the leader expires uploads --> a snapshot no longer lists the chunks --> the log is compacted --> packs shrink
//
// All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_RECLAIMER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_RECLAIMER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "extras/groups/objects/chunk_exchange.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/object_state.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/group/group.h"

namespace lockstep::runtime::objects {

class Reclaimer {
 public:
  // All arguments must remain valid for as long as methods are called. `state` must already have been restored from
  // the snapshot on the disk.
  Reclaimer(const ReplicaHost& host, Group& group, const ObjectState& state, ChunkStore& store, ChunkExchange& exchange)
      : host_(host),
        group_(group),
        state_(state),
        store_(store),
        exchange_(exchange),
        started_micros_(host.NowMicros()),
        expired_micros_(started_micros_) {}

  // Runs the reclamation steps that are due. It must be called every `maintenance_micros`.
  void Tick();
  // Proposes an Expire command if this replica is the leader. The entry also puts a current timestamp into the log.
  void ProposeExpire();

  const absl::Status& collection_status() const { return collection_status_; }

 private:
  // Returns the age of its last chunk at which an upload has been idle for the upload timeout.
  uint64_t IdleMillis() const;
  void MaybeSnapshot(int64_t now_micros);
  void MaybeAdvanceLog(int64_t now_micros);
  void MaybeEnableCollection(int64_t now_micros);
  void Collect();

  const ReplicaHost& host_;
  Group& group_;
  const ObjectState& state_;
  ChunkStore& store_;
  ChunkExchange& exchange_;
  const int64_t started_micros_;
  int64_t expired_micros_;  // This replica last proposed an Expire command at this time.
  // Holds how long the last timeout's Expire commands took, oldest first.
  std::vector<int64_t> commit_micros_;
  // Holds the time at which Tick first saw applied entries that no snapshot covers yet.
  std::optional<int64_t> changed_micros_;
  // Holds the time since which the log has kept entries that a snapshot covers and that should have been compacted.
  std::optional<int64_t> stuck_micros_;
  // If the log stays uncompacted for this long after a snapshot, the replica asks the leader to append an entry.
  // Only a newer snapshot compacts the log, and that needs a new entry. The timeout doubles after each attempt.
  int64_t stuck_timeout_micros_ = 0;
  bool is_proposing_ = false;
  bool is_collecting_ = false;
  int64_t eager_until_micros_ = INT64_MIN;  // Garbage collection is eager until this time.
  std::shared_ptr<void> token_;             // This is DataDisk::collector while it is this replica's turn.
  absl::Status collection_status_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_RECLAIMER_H_
