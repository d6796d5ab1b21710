// ReplicaTable holds the replicas of a process and takes each through its life cycle.
//
//     CreateGroup, AddReplica --> kCreating --> kRunning --.
//     RestoreGroup                    |                     +--> kRemoving --> a tombstone
//     Reopen ------------------------ +-------> kFailed ---'
//
// The methods behave like those of GroupSet. replica_table.cc implements creation, and replica_removal.cc removal.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_TABLE_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_TABLE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/process_directory.h"
#include "extras/groups/host/replica.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class ReplicaTable {
 public:
  using ReplicaDone = GroupSet::ReplicaDone;

  // `host` outlives this object. The table also calls `host.role_changed` when a replica starts or stops running.
  explicit ReplicaTable(const ReplicaHost& host);
  // Stops all replicas and runs the callbacks of the pending operations. Those callbacks may call this object.
  void Close();

  // Starts the replicas that the log holds, and deletes the leftover files of removed replicas. Returns any disk error.
  // Unless `is_bulk_bound`, no bulk data is deleted before all of it has been recognized (bulk_identity.h).
  absl::Status Reopen(bool is_bulk_bound);

  void CreateGroup(GroupId group, const std::string& kind, const Configuration& founders, ReplicaDone done);
  void AddReplica(GroupId group, const std::string& kind, ReplicaDone done);
  void RestoreGroup(GroupId group, const std::string& kind, Files& backup, bool is_lost, ReplicaDone done);
  void ForceRestart(GroupId group, ReplicaDone done);
  void RemoveReplica(GroupId group, Removal removal, Completion done);
  void DestroyGroup(GroupId group, Completion done);
  void ReleaseId(GroupId group, Completion done);
  // Schedules a task that removes this process's replica of `group`. The task does nothing unless the replica
  // still reports that it has been removed from the group's configuration.
  void RemoveIfLeft(GroupId group);
  // Stops the replica of `group` if it is running, and keeps its data.
  void FailRunning(GroupId group, const absl::Status& why);

  // Returns the replica of `group` if it is running, and otherwise null.
  Replica* Find(GroupId group) const;
  absl::Status CheckRunning(GroupId group) const;
  std::vector<GroupId> groups() const;
  std::optional<ReplicaStatus> status(GroupId group) const;
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    GroupId group = 0;
    NodeId id;  // The id is kNoNode while DestroyGroup runs for a group that has no local replica.
    std::string kind;
    // `founders` is the group's initial configuration if this replica bootstraps the group, and empty otherwise.
    Configuration founders;
    ReplicaPhase phase = ReplicaPhase::kCreating;
    absl::Status failure;
    std::unique_ptr<Replica> replica;
    bool is_restoring = false;
    std::vector<ReplicaDone> awaiting_start;
    std::vector<Completion> awaiting_removal;
    bool is_releasing = false;  // StopReplica has been called and has not completed.
    bool is_stopped = false;    // The replica has stopped, and no longer uses the shared log.
    // The following fields hold the state of the replica's removal.
    bool destroys = false;
    bool is_busy = false;  // A tombstone write or a file deletion is pending, or waits for its retry.
    bool has_no_files = false;
  };

  Scheduler& scheduler() const { return host_.environment.scheduler; }
  int64_t retry_micros() const { return host_.options.replica.member_poll_micros; }
  Entry* FindEntry(GroupId group) const;
  void AnswerLater(absl::StatusOr<NodeId> result, ReplicaDone done) const;
  void CompleteLater(const absl::Status& status, Completion done) const;
  void ReopenReplica(GroupId group);

  // The following methods are defined in replica_table.cc.
  absl::Status CheckRequest(GroupId group) const;
  absl::Status CheckCreation(GroupId group, const std::string& kind) const;
  absl::StatusOr<NodeId> FindFounder(const Configuration& founders) const;
  absl::StatusOr<NodeId> NextReplicaId(GroupId group) const;
  void JoinExisting(Entry& entry, bool is_same, ReplicaDone done);
  Entry& Insert(GroupId group, NodeId id, const std::string& kind);
  Entry* BeginCreation(GroupId group, NodeId id, const std::string& kind, ReplicaDone done);
  absl::Status Prepare(Entry& entry);
  void WriteDescriptor(Entry& entry, std::function<void()> next);
  void RepeatRestore(Entry& entry, Files& backup, bool is_lost, ReplicaDone done);
  void CheckAndRestore(Entry& entry, Files& backup, bool is_lost);
  void Restore(Entry& entry, Files& backup);
  void Force(Entry& entry, ReplicaDone done);
  void StartWhenCovered(Entry& entry, bool is_new);
  void Start(Entry& entry, bool is_new);
  void Fail(Entry& entry, const absl::Status& why);
  void StopReplica(Entry& entry, std::function<void()> released);

  // The following methods are defined in replica_removal.cc.
  static absl::Status CheckNotVoter(const Entry& entry);
  void BeginRemoval(Entry& entry);
  void ContinueRemoval(Entry& entry);
  void WriteTombstone(Entry& entry);
  void DeleteFiles(Entry& entry);
  void EndRemovalStep(Entry& entry, const absl::Status& status);
  void DeleteInBackground(const ReplicaName& name, Completion done);
  void DeleteLeftovers(const ReplicaName& name, bool is_retry);

  const ReplicaHost& host_;
  // Directories are deleted on the background queue of `deleter_`.
  const std::unique_ptr<Files> deleter_;
  // An entry is erased only when no callback that refers to it is pending.
  std::map<GroupId, std::unique_ptr<Entry>> entries_;
  bool is_bulk_bound_ = false;
  // The write of a new replica has failed, but a start may find it until a later write has succeeded.
  bool has_doubtful_creation_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_TABLE_H_
