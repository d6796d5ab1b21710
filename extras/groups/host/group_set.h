// GroupSet hosts this process's replicas of many Raft groups. It reaches the operating system only through abstract
// interfaces such as Clock, Files and Network.
//
//     Find(7)->Propose --> Group 7 --+--> SharedLog        one write and one sync for all groups
//     client port -------> Group 8 --+--> MultiTransport   one port and one set of connections
//                          ...       `--> groups/<id>-<incarnation>/   snapshots and the machine's files
//
// Production and simulation share this class: MultiNode constructs it on Linux, and the simulator on simulated disks
// and networks. Replicas are created only by method calls, never by incoming messages. All calls and callbacks happen
// on the scheduler's thread. A completion runs exactly once, and never within the call that takes it.
//
// A replica has a NodeId of its own in its group (transport/replica_id.h), because a replica that is created again has
// lost its votes and must be a new node to the group.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "extras/groups/host/environment.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/shared_log/shared_log.h"
#include "runtime/group/group.h"

namespace lockstep::runtime {

class Inventory;

inline constexpr size_t kKindBytesMax = 1024;

// Returns the initial configuration of a new group that has one voter on each of `processes`. Each voter has
// the id of the first replica (generation 0) that its process hosts for the group.
Configuration FoundersOn(const std::vector<NodeId>& processes);

// GroupSetUsage reports the current use of the budgets in GroupSetOptions.
struct GroupSetUsage {
  uint64_t replicas = 0;
  uint64_t requests = 0;
  uint64_t request_bytes = 0;
  uint64_t payload_cache_bytes = 0;
};

class GroupSet final {
 public:
  // Opens or creates the process's directory, listens, reopens all replicas and resumes interrupted removals. A replica
  // that cannot be opened does not fail this call: its phase is kFailed.
  //
  // Errors: InvalidArgument for the options; FailedPrecondition for the directory of a Node or of another process;
  // DataLoss if the shared log is damaged or missing; any error from the disk or from listening on the address.
  static absl::StatusOr<std::unique_ptr<GroupSet>> Open(const GroupSetEnvironment& environment,
                                                        const GroupSetOptions& options);
  // A clean shutdown calls these two methods in order. PrepareShutdown saves the log positions that are used to
  // detect a replica whose disk was rolled back to an older copy, and then calls `done`. Flush marks the end of
  // the log, so that recovery does not mistake later corruption for a torn write.
  void PrepareShutdown(Completion done);
  void Flush();
  // The destructor writes nothing, so it can simulate a crash. It runs the callbacks of all pending operations,
  // which may or may not have taken effect. No background work of the replicas may be running or start afterwards.
  ~GroupSet();
  GroupSet(const GroupSet&) = delete;
  GroupSet& operator=(const GroupSet&) = delete;

  // ---- Creating replicas. `kind` names the type of state machine. It is stored, and passed to the MachineFactory
  // at every start. `done` runs once the replica is durable and running. Repeating a call that has succeeded
  // succeeds again and changes nothing.
  //
  // Errors: InvalidArgument; AlreadyExists if this process has another replica of the group; FailedPrecondition if
  // the group was destroyed, or the replica's id is not above that of the last removed replica (the tombstone);
  // Unavailable while a replica of the group is being removed; ResourceExhausted at `replicas_max` or if the disk
  // is full; any error from the factory or the disk.

  using ReplicaDone = std::function<void(absl::StatusOr<NodeId>)>;  // The callback receives the replica's id.

  // Creates this process's replica of a new group, as one of its initial voters. Every process in `founders` (see
  // FoundersOn) must make the same call, and the group serves requests only once all of them have been up at the same
  // time.
  void CreateGroup(GroupId group, const std::string& kind, const Configuration& founders, ReplicaDone done);
  // Creates an empty replica of an existing group. The replica stays idle until the group's leader adds it as a
  // member (Group::AddMember).
  void AddReplica(GroupId group, const std::string& kind, ReplicaDone done);
  // Creates a new group whose only member is on this process, and whose state is that of a backup (Backup).
  // `backup` must outlive the completion. A restore that fails or is interrupted can be repeated. Repeating a
  // successful restore fails with AlreadyExists. Further errors: FailedPrecondition if `group` is the backup's group or
  // ever had a replica here; NotFound and DataLoss for the backup.
  void RestoreGroup(GroupId group, const std::string& kind, Files& backup, ReplicaDone done);
  // Works like RestoreGroup, but accepts the id of the backup's group, and one that has had a replica here. The group
  // gets a new identity, so no old replica can join it. A majority of old replicas would still serve beside it, and so
  // the caller must have found that no process has one.
  void RestoreLostGroup(GroupId group, const std::string& kind, Files& backup, ReplicaDone done);
  // Makes this process accept the id of a destroyed group again, for RestoreLostGroup and AddReplica. It has the same
  // precondition as RestoreLostGroup, and changes nothing for any other group. `done` does not run if the set ends.
  void ReleaseId(GroupId group, Completion done);

  // ---- Recovery.

  // Works like Group::Backup, and also copies the group's bulk data. Further errors: those of CheckRunning.
  void Backup(GroupId group, Files& destination, ReadLevel level, AnswerDone done);
  // Makes this process's replica the only member of `group`, after the permanent loss of a majority. All entries in its
  // log become committed, and acknowledged writes that it lacks are lost. A former member stops when it reaches any
  // present member, and keeps its data. The call can be repeated, and changes nothing if the replica is the only voter.
  // Errors: those of CheckRunning; Unavailable while the group has a leader; FailedPrecondition if the replica is
  // empty.
  void ForceRestart(GroupId group, ReplicaDone done);

  // ---- Removing replicas. The replica stops at once. Its files are deleted once its tombstone is durable, and
  // `done` runs after that. Disk errors are retried. If the process crashes after writing the tombstone, the next
  // Open finishes the removal.

  // Removes this process's replica of `group`. It succeeds if the replica was removed before.
  // Errors: NotFound; FailedPrecondition if the replica is a running voter and `removal` is kIfNotVoter;
  // Unavailable while the replica is being created.
  void RemoveReplica(GroupId group, Removal removal, Completion done);
  // Removes this process's replica of `group`, if any, and refuses the group's id until ReleaseId. Call it on every
  // process that has a replica. Errors: InvalidArgument; Unavailable while the replica is being created.
  void DestroyGroup(GroupId group, Completion done);

  // ---- Using replicas.

  // Returns the running replica of `group`, or null. The pointer is valid until the current task of the scheduler ends.
  // Group::peers() must not be called on the result.
  Group* Find(GroupId group);
  // Returns the state machine of the running replica of `group`, or null. The pointer is valid until the current task
  // of the scheduler ends.
  ReplicaMachine* FindMachine(GroupId group);
  // Returns OK if Find returns a replica, and otherwise the reason: NotFound if there is none or it is being removed,
  // FailedPrecondition if the group was destroyed, Unavailable if the replica is not running.
  absl::Status CheckRunning(GroupId group) const;
  // Returns the groups that have a replica here, in any phase, in ascending order.
  std::vector<GroupId> groups() const;
  std::optional<ReplicaStatus> status(GroupId group) const;

  // ---- Clients in other processes (runtime/client/client.h).

  // Serves the clients of all groups at `address` on `network`, which outlives this object. The address advertised to
  // clients is `announced`, or the listening address if that is empty. Errors: FailedPrecondition if clients are served
  // already; any error from listening on the address.
  absl::Status ServeClients(Network& network, const std::string& address, const std::string& announced = "");
  // Returns the address at which clients are served, or an empty string.
  std::string client_address() const;
  // These return the number of the clients' unanswered calls, and the bytes that are buffered for clients.
  size_t client_calls() const;
  size_t client_buffer_bytes() const;
  // Returns the number of clients that have been disconnected for lack of memory.
  uint64_t client_evictions() const;
  // Passes the administrative requests of clients to `administer` (admin/admin_service.h). While it is null, they are
  // refused. `client` is the common name of the client's certificate.
  using Administer = std::function<void(const std::string& client, std::string_view request, AnswerDone done)>;
  void SetAdministration(Administer administer);
  // Returns the groups and processes that the cluster has had (inventory.h). Requires: administration has been on.
  Inventory& inventory();

  // ---- Accessors for this GroupSet's options, address, resource usage and shared components.

  const GroupSetOptions& options() const;
  // Returns the address at which this process listens for its peers.
  std::string address() const;
  // Returns the address at which the other processes reach this one.
  std::string announced_address() const;
  // Returns true if Open created the process's directory, and false if it opened an existing one.
  bool is_new() const;
  GroupSetUsage usage() const;
  // Returns the free space for bulk data, or UINT64_MAX if it is unknown. It is measured while administration is on.
  uint64_t free_data_bytes() const;
  // The log and the transport are exposed for their statistics. The transport also provides the addresses of other
  // processes, and sends non-Raft messages (notes) between processes.
  const SharedLog& log() const;
  MultiTransport& transport();

 private:
  struct Impl;

  explicit GroupSet(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_H_
