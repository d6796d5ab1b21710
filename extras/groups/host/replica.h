// Replica assembles one Group on the shared log and transport of a GroupSet, and takes it apart again.
//
//     Prepare --> (CheckBackup and Restore, or Force) --> Start --> Stop --> destruction
//
// Stop may follow any step. replica_recovery.cc has backups, restores and forced restarts.
// All calls and callbacks happen on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "extras/groups/host/data_disk.h"
#include "extras/groups/host/environment.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/replica_files.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/host/replica_records.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/shared_log/shared_log.h"
#include "runtime/driver/shared_resources.h"
#include "runtime/group/backup.h"
#include "runtime/group/group.h"
#include "runtime/group/machine_kind.h"
#include "runtime/group/promise_record.h"
#include "runtime/lifetime.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"

namespace lockstep::runtime {

// ReplicaHost holds the resources that all replicas of a process share. It outlives the replicas.
struct ReplicaHost {
  const GroupSetEnvironment& environment;
  const GroupSetOptions& options;
  SharedLog& log;
  MultiTransport& transport;
  SharedResources& shared;
  DataDisk& data_disk;
  PromiseRecord& promises;
  // These two callbacks are called from within a Group, and must not call that Group.
  std::function<void(GroupId)> role_changed;
  std::function<void(GroupId)> left_group;  // Reports that the replica has learned that it was removed from its group.
  std::function<void(GroupId, const absl::Status&)> superseded;  // Reports a forced restart without the replica.
};

class Replica {
 public:
  Replica(const ReplicaHost& host, GroupId group, NodeId id, std::string kind);
  // Requires: none of the replica's background work is running.
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Creates the state machine. It may be called before the shared log has a record of the replica. Returns an
  // error if the factory fails or the options are invalid.
  absl::Status Prepare();
  // Checks that `backup` can be restored into this replica. It may be called before the shared log has a record
  // of the replica. Unless the group `is_lost`, the backup must be of another group.
  void CheckBackup(Files& backup, bool is_lost, Completion done);
  // Makes `backup` the state of this replica, which has never started, and makes the replica its group's only member.
  void Restore(Files& backup, Completion done);
  // Makes this replica, which is not running, its group's only member.
  void Force(Completion done);
  // Completes a call of Force that was interrupted (HasUnfinishedRestart).
  void FinishForce(Completion done);
  // Records the replica's promise in the background. Without this call, Start may wait for that write.
  void CoverPromise(Completion done);
  // Opens the replica's log and snapshots, and starts its Group. See ReplicaMachine::RecognizeBulkData.
  absl::Status Start(bool is_new, bool checks_bulk_data);
  // Destroys the Group, which completes its pending requests, and releases the log and the transport. `drained`
  // runs once no background work is left, unless this object is destroyed first.
  void Stop(std::function<void()> drained);

  // Implements GroupSet::Backup. Requires: the replica has started.
  void Backup(Files& destination, ReadLevel level, AnswerDone done);
  // Stops this replica for good, because `member` reports a forced restart without it. Requires: it has started.
  void OnSuperseded(NodeId member);

  MachineReport Report() const { return machine_ != nullptr ? machine_->Report() : MachineReport(); }
  bool was_forced() const { return forced_identity_ != 0; }
  // Returns the Group between Start and Stop, and null otherwise.
  Group* group() { return group_.get(); }
  // These two accessors require that Prepare has succeeded.
  ReplicaMachine& machine() { return *machine_; }
  MachineKind machine_kind() { return MachineKindOf(machine_->machine()); }

 private:
  class Relay;

  std::unique_ptr<Files> OpenView(DiskRole disk) const;
  SnapshotStoreOptions snapshot_options() const;
  void BeginLogAfter(LogPosition last, const ReadBackupEntries& entries, const Completion& done);
  void CommitRestored(Term term, const ReadBackupEntries& entries, const Completion& done);
  absl::StatusOr<StoredLog> OpenStored();
  void AppendSoleVoter(const StoredLog& stored, Term forced_term);
  Term TermAfterRecovery(Term term) const;
  absl::Status CheckDescriptor(const ReplicaDescriptor& descriptor);
  absl::Status StartGroup(const GroupOptions& options, SharedStorage storage, GroupHooks hooks);
  void DestroyGroup();

  const ReplicaHost& host_;
  const GroupId group_id_;
  const NodeId id_;
  // Each of the following members may use the members declared before it. Each ReplicaFiles has its own queue of
  // background work.
  ReplicaFiles machine_files_;
  ReplicaFiles snapshot_files_;
  ReplicaFiles data_files_;
  ReplicaContext context_;
  ReplicaOptions options_;
  std::unique_ptr<FileSnapshotStore> snapshots_;
  std::unique_ptr<ReplicaMachine> machine_;
  std::unique_ptr<ReplicaRecords> records_;
  std::unique_ptr<LogStore> log_;
  std::unique_ptr<GroupTransport> transport_;
  std::unique_ptr<NodeObserver> observer_;
  std::unique_ptr<Relay> relay_;
  std::unique_ptr<Group> group_;
  uint64_t forced_identity_ = 0;
  bool has_started_ = false;  // The flag is true between the ReplicaMachine's OnStarted and OnStopping.
  int undrained_views_ = 0;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_H_
