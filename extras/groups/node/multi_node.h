// MultiNode hosts this process's replicas of many Raft groups on Linux.
//
// All groups share one port, one event loop, one log and one worker pool. Each has its own members, leader, snapshots
// and state machine. docs/groups.md has an example.
//
// All methods are thread-safe. Callbacks run one at a time on the event loop, and must be brief. "Threads and
// callbacks" in docs/api.md says what they may call.
//
// A call that exceeds its timeout returns Unknown: it may have taken effect, or may still do so.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/replica_machine.h"
#include "runtime/driver/answer.h"
#include "runtime/group/observer.h"
#include "runtime/node/node_options.h"
#include "runtime/posix/call_timeout.h"
#include "runtime/posix/tls_files.h"
#include "runtime/posix/worker_pool_options.h"

namespace lockstep::runtime {

class GroupSet;

// GroupSetOptions has the identity, the addresses, the timeouts and the budgets. This struct adds the options that
// depend on the operating system. `cluster`, `id` and `directory` are required.
struct MultiNodeOptions : GroupSetOptions {
  MultiNodeOptions() {
    // State machines run on the worker pool, so that a slow one delays neither heartbeats nor other groups.
    replica.driver.machine_thread = true;
    replica.driver.apply_commands_max = 8192;
  }

  // If this path is not empty, the replicas keep their bulk data (ReplicaContext::data_files) in this directory, which
  // may be on another disk than `directory`. A process does not start without its bulk data. To relocate the bulk data,
  // move the subdirectory `data` while the process is stopped.
  std::string data_directory;

  // The worker pool runs state machines, snapshots and bulk data I/O. The Raft log and the trace recording have threads
  // of their own.
  WorkerPoolOptions workers;
  // At most this many replica files that are not in use stay open on each disk. Each takes up to two descriptors.
  size_t idle_files_max = 128;

  // These options control leader balancing and replica moves. Use the same values on all processes.
  PlacementOptions placement;

  // These certificates secure all connections. This process's certificate has the name "lockstep-node-NUMBER". If `tls`
  // is unset, connections are neither encrypted nor authenticated.
  std::optional<TlsFiles> tls;
  TlsPolicy tls_policy;

  // Limits the size of the trace that all groups record in `directory`/recording, for `lockstep replay --group`. The
  // trace holds sizes, terms and indexes, but no commands. Zero disables recording.
  uint64_t recording_bytes = 256 << 20;
  // This function receives one line for each event that concerns an operator, on a thread of its own. Lines are dropped
  // if 1,024 are waiting. If the function is null, nothing is logged.
  LogFunction log = LogToStandardError;
  // If this address ("host:port") is not empty, the process serves /metrics (Prometheus) and /health there over plain
  // HTTP.
  std::string metrics_address;
  // If set, this function returns the observer of a replica that is about to start, or null. The function and the
  // observer's handlers run on the event loop of all groups: they must be brief, and must not call a blocking method of
  // the MultiNode.
  std::function<std::unique_ptr<NodeObserver>(GroupId group)> make_observer;

  // These options enable GroupAdmin and `lockstep groups`. They need `tls`.
  AdminOptions admin;
};

// Returns InvalidArgument, naming the field, if no process can run with these options.
absl::Status ValidateMultiNodeOptions(const MultiNodeOptions& options);

// Identifies an empty replica that waits to join its group. Pass it to the process that leads the group.
struct NewReplica {
  NodeId id;            // The replica's id in its group differs from the id of its process.
  std::string address;  // The other processes reach the replica's process at this address.
};

class MultiNode final {
 public:
  static constexpr std::chrono::microseconds kDefaultTimeout = std::chrono::seconds(10);

  // Locks and opens the directories, or creates them, listens, and reopens all replicas. `make_machine` is called for
  // each replica that is created or reopened, one call at a time. All groups wait for it, so it should be brief.
  //
  // Errors: InvalidArgument for the options; Unavailable if another process uses a directory; FailedPrecondition for a
  // directory of a Node or of another process; DataLoss; any error from the disk, the addresses or the certificates.
  static absl::StatusOr<std::unique_ptr<MultiNode>> Start(const MultiNodeOptions& options, MachineFactory make_machine);
  // Waits for running state machine calls to return, and stops the node. Pending requests are answered, and may have
  // taken effect. Call HandOver first, so that the groups need not wait for an election. The destructor must not run
  // while another thread is in a call of this object.
  ~MultiNode();
  MultiNode(const MultiNode&) = delete;
  MultiNode& operator=(const MultiNode&) = delete;

  // ---- Creating and removing replicas. These calls concern only this process, and are durable when they return. The
  // `kind` is stored, and passed to the state machine factory at every start.
  //
  // Errors of a creation: InvalidArgument; AlreadyExists if this process has another replica of the group;
  // FailedPrecondition if the group was destroyed, or for a founder whose replica was removed; Unavailable while a
  // replica of the group is being removed; ResourceExhausted at `replicas_max` or if the disk is full; any error from
  // the factory or the disk.
  // Errors of a removal: NotFound; FailedPrecondition for a voter; Unavailable while the replica is being created.

  // Creates this process's replica of a new group whose voters are the processes `founders`, which include this one.
  // Each of them must make the same call, and the group serves requests once all have been up at the same time.
  // Repeating the call succeeds while that replica works. It fails once the replica has failed, moved or been rebuilt;
  // HasHosted is then true. Do not call it at every start: on emptied disks, it replaces a lost group by an empty one.
  absl::Status CreateGroup(GroupId group, const std::string& kind, const std::vector<NodeId>& founders,
                           CallTimeout timeout = kDefaultTimeout);
  // Returns true if this process has a replica of `group`, has had one, or has destroyed the group.
  bool HasHosted(GroupId group);
  // Creates an empty replica of an existing group, for AddMember or MoveReplica. It is safe to repeat.
  absl::StatusOr<NewReplica> AddReplica(GroupId group, const std::string& kind, CallTimeout timeout = kDefaultTimeout);
  // Deletes this process's replica, and leaves a tombstone so that it never votes again. A voter is refused unless
  // `removal` is kForced. A replica that learns that its group has removed it is deleted without this call.
  absl::Status RemoveReplica(GroupId group, Removal removal = Removal::kIfNotVoter,
                             CallTimeout timeout = kDefaultTimeout);
  // Deletes this process's replica, if any, and refuses the group's id until an administrator restores the group.
  // Call it on every process that has a replica.
  absl::Status DestroyGroup(GroupId group, CallTimeout timeout = kDefaultTimeout);

  // ---- Commands and queries. Only a group's leader accepts commands; Answer::leader names it. A Client finds the
  // leader automatically. The answer is NotFound if this process has no replica of the group.

  Answer Propose(GroupId group, std::string command, CallTimeout timeout = kDefaultTimeout);
  Answer Read(GroupId group, std::string query, ReadLevel level = ReadLevel::kLinearizable,
              CallTimeout timeout = kDefaultTimeout);
  // These two overloads return at once, and call `done` exactly once unless they return an error.
  // Errors: ResourceExhausted if too many requests wait for the event loop; InvalidArgument if `done` is null.
  absl::Status Propose(GroupId group, std::string command, AnswerDone done, CallTimeout timeout = kDefaultTimeout);
  absl::Status Read(GroupId group, std::string query, ReadLevel level, AnswerDone done,
                    CallTimeout timeout = kDefaultTimeout);
  // These methods return a future, which also carries those errors.
  std::future<lockstep::Answer> ProposeAsync(GroupId group, std::string command, CallTimeout timeout = kDefaultTimeout);
  std::future<lockstep::Answer> ReadAsync(GroupId group, std::string query, ReadLevel level = ReadLevel::kLinearizable,
                                          CallTimeout timeout = kDefaultTimeout);
  // Waits until this process's replica is a member, has a leader, and has applied everything committed before the call.
  // Errors: DeadlineExceeded, with the last reason for waiting; NotFound; the replica's error if it has failed or
  // stopped.
  absl::Status WaitUntilReady(GroupId group, CallTimeout timeout = kDefaultTimeout);

  // ---- Membership and leadership. Only a group's leader accepts these requests. A member is named by the number of
  // its process. While a replica is being replaced by a new one on the same process, the group has two members with
  // that number. RemoveMember and MoveReplica then mean the older one, and the other methods mean the newer one.

  // Adds `replica` as a learner. The answer is Unavailable if the new replica does not respond.
  Answer AddMember(GroupId group, const NewReplica& replica, CallTimeout timeout = kDefaultTimeout);
  // Makes a learner a voter. The answer is Unavailable until it has caught up.
  Answer Promote(GroupId group, uint32_t process, CallTimeout timeout = kDefaultTimeout);
  // Removes a member. The answer is Unavailable if the remaining voters that respond would not be a majority.
  Answer RemoveMember(GroupId group, uint32_t process, CallTimeout timeout = kDefaultTimeout);
  // Adds `to`, waits until it has caught up, promotes it, and removes the member on the process `from`, which may be
  // this one. After any failure, repeat the call on the group's leader; it continues where it stopped.
  // It fails with FailedPrecondition instead of leaving fewer than `voters` voters, as a move to a replica that is a
  // voter already would.
  Answer MoveReplica(GroupId group, uint32_t from, const NewReplica& to, CallTimeout timeout, uint32_t voters = 0);
  // Transfers the leadership to the member on `process`. Unless `placement.balances_leaders` is false, the leadership
  // may move again later.
  Answer TransferLeadership(GroupId group, uint32_t process, CallTimeout timeout = kDefaultTimeout);
  // Prepares for a shutdown: permanently stops leader balancing and pending replica moves on this process, and
  // transfers the leadership of every group that has another voter. Returns Unavailable, naming the group, if this
  // process still leads one. Returns Unknown if the timeout expires, in which case transfers may still complete.
  absl::Status HandOver(CallTimeout timeout = kDefaultTimeout);

  // ---- Backups and recovery.

  // Creates `directory`, which must be missing or empty, and writes this process's replica into it, with its objects.
  // If `level` is kStale, the backup needs no quorum. Otherwise it includes everything committed before the call.
  Answer Backup(GroupId group, const std::string& directory, ReadLevel level, CallTimeout timeout);
  // Creates a new group whose only member is on this process, and whose state is that of the backup in `directory`.
  // `group` must be an id that was never used. Add the other members afterwards.
  absl::Status RestoreGroup(GroupId group, const std::string& kind, const std::string& directory, CallTimeout timeout);
  // Makes this process's replica the only member of a group that has lost its majority for good. Acknowledged writes
  // that it lacks are lost. Errors: NotFound; Unavailable while the group has a leader or the replica is not running;
  // FailedPrecondition if the replica is empty or the group was destroyed.
  absl::Status ForceRestart(GroupId group, CallTimeout timeout = kDefaultTimeout);

  // ---- Clients in other processes (lockstep/client.h).

  // Serves the clients of all groups at `address` ("host:port"; port 0 selects a free one). The address advertised to
  // clients is `announced`, or the listening address if that is empty. Only groups with a SessionMachine accept
  // clients.
  // Errors: FailedPrecondition if clients are served already; any error from the address or the certificates.
  absl::Status ServeClients(const std::string& address, const std::string& announced = "");

  // ---- Status. During the destructor, the methods that cannot return an error return an empty value.

  // Returns the status of this process's replica of `group`, or NotFound if there is none.
  absl::StatusOr<ReplicaStatus> status(GroupId group);
  // Returns the status of all replicas, in ascending order of their groups.
  std::vector<ReplicaStatus> replicas();
  // Returns the metrics of the process and of each group in Prometheus's text format.
  std::string Metrics();
  // These methods return the addresses at which peers, clients and metrics are served, or an empty string.
  std::string address();
  std::string client_address();
  std::string metrics_address();

  // Sets the address of another process until this process stops. Returns InvalidArgument for invalid arguments.
  absl::Status SetAddress(NodeId process, const std::string& address);
  // Runs `work` on the event loop and waits for it. Use it to call a ReplicaMachine, such as an ObjectReplica. The
  // argument of `work` is opaque. From a callback it does nothing and returns FailedPrecondition.
  absl::Status Run(const std::function<void(GroupSet&)>& work);

 private:
  // A timeout of 0 would convert to a null callback.
  void Propose(GroupId group, std::string command, int timeout) = delete;              // Use std::chrono.
  void Read(GroupId group, std::string query, ReadLevel level, int timeout) = delete;  // Use std::chrono.

  class Impl;

  explicit MultiNode(std::shared_ptr<Impl> impl);

  const std::shared_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_H_
