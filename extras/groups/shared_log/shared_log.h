// SharedLog is one write-ahead log for all Raft groups of a process.
//
//     LogStore of group 1 --.
//     LogStore of group 2 ---+--> queue --> one write and one sync --> segments --> rewriting of the oldest
//     metadata, tombstones -'
//
// The requests of one event loop iteration, and those that arrive during a sync, form one group commit. Requests become
// durable in the order in which they were made, and each is atomic. A request that fails has no effect in this process,
// but it may be found after a restart unless a later request has succeeded.
//
// When the segments hold more garbage than live records, the live records of the oldest segment are copied to the
// end of the log, a step at a time, and the segment is released. This needs no action from the groups, so an idle
// group cannot prevent a segment from being released.
//
// All calls and callbacks happen on the scheduler's thread. If a method that takes a Completion returns an error, the
// callback is never called. Otherwise it is called once and never within the call, unless the log is destroyed first.
// The callback's errors are ResourceExhausted for a full disk and those of a failing disk. Queries report durable
// state.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_SHARED_LOG_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_SHARED_LOG_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/log.h"
#include "core/types.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/log_store.h"

namespace lockstep::runtime {

namespace shared_log {
class Committer;
}  // namespace shared_log

class SharedLog {
 public:
  // Metadata under this group number belongs to the process, and needs no replica.
  static constexpr uint64_t kProcess = 0;
  // These size limits apply to each metadata key and value, because all metadata is also kept in memory.
  static constexpr size_t kKeyBytesMax = 255;
  static constexpr size_t kValueBytesMax = 1 << 20;

  using Metadata = std::map<std::string, std::string>;

  // Creates an empty log durably. Errors: AlreadyExists; InvalidArgument for the options; those of the disk.
  static absl::Status Create(Files& files, Entropy& entropy, const SharedLogOptions& options);
  // Recovers the log. `files` and `scheduler` must outlive it. Reads and segment allocation run on the background
  // queue of `files`, so do not put other slow work on that queue.
  // Errors: NotFound if there is no log; FailedPrecondition for another process's log or an unknown format; DataLoss,
  // with file and offset, for damage or a missing segment; InvalidArgument for the options; those of the disk.
  static absl::StatusOr<std::unique_ptr<SharedLog>> Open(Files& files, Scheduler& scheduler,
                                                         const SharedLogOptions& options);
  // The destructor writes nothing. Every LogStore must have been destroyed.
  ~SharedLog();
  SharedLog(const SharedLog&) = delete;
  SharedLog& operator=(const SharedLog&) = delete;

  // ---- Creating, opening and removing replicas.
  //
  // While a replica is being created or removed, all other requests for the same Raft group return Unavailable.

  // Returns the groups that have a live replica, in ascending order.
  std::vector<uint64_t> LiveGroups() const;
  LoggedGroup Find(uint64_t group) const;

  // Creates a replica with `metadata`, and with an empty log that continues after `base`, where `configuration` is in
  // effect. Errors: InvalidArgument for group 0 or oversized metadata; AlreadyExists if the group has a live replica;
  // FailedPrecondition if it was destroyed, or if the incarnation is not higher than that of its tombstone.
  absl::Status CreateReplica(uint64_t group, NodeId replica, LogPosition base, const ConfigurationEntry& configuration,
                             const Metadata& metadata, Completion done);

  struct Replica {
    // Destroying the store cancels its callbacks. Its pending commit may still become durable.
    std::unique_ptr<LogStore> log;
    StoredLog stored;
  };
  // Returns the log of a live replica. Errors: NotFound; FailedPrecondition if its LogStore is already open;
  // Unavailable while a commit of its previous LogStore is pending (see AwaitPending).
  absl::StatusOr<Replica> OpenReplica(uint64_t group);

  // Replaces a replica's vote, entries and metadata with a tombstone. Delete its other files only after `done`
  // reports success. Errors: NotFound without a live replica; FailedPrecondition if its LogStore is still open.
  absl::Status RemoveReplica(uint64_t group, Completion done);
  // Works like RemoveReplica, but also prevents the group from being created again. It may be called even if this log
  // holds no replica of the group.
  absl::Status DestroyGroup(uint64_t group, Completion done);
  // Turns the tombstone of DestroyGroup into that of RemoveReplica. Errors: NotFound without such a tombstone.
  absl::Status ReleaseId(uint64_t group, Completion done);

  // ---- Metadata: small values that are stored and removed with a replica.

  // Sets the given keys atomically, and leaves the others. An empty value erases its key. Errors: NotFound if this
  // log holds no replica of `group` (kProcess needs none); InvalidArgument for an oversized key or value.
  absl::Status SetMetadata(uint64_t group, const Metadata& metadata, Completion done);
  std::optional<std::string> GetMetadata(uint64_t group, std::string_view key) const;

  // ---- Operations on the whole log rather than on one group.

  // Calls `done` once all earlier requests have completed. The status that `done` gets does not reflect their results.
  void AwaitPending(Completion done);
  // Records that the last commit is durable, so that recovery cannot mistake later damage to it for a torn write.
  // The log does this by itself after `mark_micros` without a commit. Call it on a clean shutdown.
  void Flush();
  // Returns ResourceExhausted if the disk has no space for the next segment, and writing `pending_bytes` more would
  // leave less than a quarter of the current segment free. Writes still succeed at that point, so the caller can
  // keep the remaining space for votes and compactions. The log retries the allocation every `retry_micros`.
  absl::Status space(uint64_t pending_bytes) const;
  // Removes the segments that are kept for reuse.
  void RemoveSpares();
  SharedLogStats stats() const;

 private:
  explicit SharedLog(std::unique_ptr<shared_log::Committer> committer);
  absl::Status CheckNotChanging(uint64_t group) const;
  absl::Status WriteTombstone(uint64_t group, LoggedGroup::State state, Completion done);
  // Marks a creation or removal as pending for `group`, until the returned callback has been called.
  Completion BeginChange(uint64_t group, Completion done);

  std::set<uint64_t> changing_;  // Lists the groups whose creation or removal is pending.
  std::set<uint64_t> open_;      // Lists the groups that have an open LogStore.
  const std::unique_ptr<shared_log::Committer> committer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_SHARED_LOG_H_
