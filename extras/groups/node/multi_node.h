// MultiNode hosts this process's replicas of many Raft groups on Linux.
//
//     any thread --> MultiNode: event loop, worker pool, directory locks, TCP, TLS, metrics, recording
//                      `--> GroupSet (extras/groups/host/group_set.h): everything that the simulator runs too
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
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/node/multi_node_options.h"
#include "runtime/bytes.h"
#include "runtime/driver/answer.h"
#include "runtime/driver/requests.h"
#include "runtime/posix/call_timeout.h"

namespace lockstep::runtime {

// Identifies an empty replica that waits to join its group. Pass it to the process that leads the group.
struct NewReplica {
  NodeId id;            // The replica's id in its group differs from the id of its process.
  std::string address;  // The other processes reach the replica's process at this address.
};

class MultiNode final {
 public:
  static constexpr int64_t kDefaultTimeoutMicros = 10'000'000;
  static constexpr std::chrono::microseconds kDefaultTimeout{kDefaultTimeoutMicros};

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
  // `kind` is stored, and passed to the state machine factory at every start. GroupSet lists the errors.

  // Creates this process's replica of a new group whose voters are the processes `founders`, which include this one.
  // Each of them must make the same call, and the group serves requests once all have been up at the same time.
  // Repeating the call succeeds while that replica works. It fails once the replica has failed, moved or been rebuilt;
  // HasHosted is then true. Do not call it at every start: on emptied disks, it replaces a lost group by an empty one.
  absl::Status CreateGroup(GroupId group, const std::string& kind, const std::vector<NodeId>& founders,
                           int64_t timeout_micros = kDefaultTimeoutMicros);
  // Returns true if this process has a replica of `group`, has had one, or has destroyed the group.
  bool HasHosted(GroupId group);
  // Creates an empty replica of an existing group, for AddMember or MoveReplica. It is safe to repeat.
  absl::StatusOr<NewReplica> AddReplica(GroupId group, const std::string& kind,
                                        int64_t timeout_micros = kDefaultTimeoutMicros);
  // Deletes this process's replica, and leaves a tombstone so that it never votes again. A voter is refused unless
  // `removal` is kForced. A replica that learns that its group has removed it is deleted without this call.
  absl::Status RemoveReplica(GroupId group, Removal removal = Removal::kIfNotVoter,
                             int64_t timeout_micros = kDefaultTimeoutMicros);
  // Deletes this process's replica, if any, and refuses the group's id until an administrator restores the group.
  // Call it on every process that has a replica.
  absl::Status DestroyGroup(GroupId group, int64_t timeout_micros = kDefaultTimeoutMicros);

  // ---- Commands and queries. Only a group's leader accepts commands; Answer::leader names it. A Client finds the
  // leader automatically. The answer is NotFound if this process has no replica of the group.

  Answer Propose(GroupId group, std::string command, int64_t timeout_micros = kDefaultTimeoutMicros);
  Answer Read(GroupId group, std::string query, ReadLevel level = ReadLevel::kLinearizable,
              int64_t timeout_micros = kDefaultTimeoutMicros);
  // These two overloads return at once, and call `done` exactly once unless they return an error.
  // Errors: ResourceExhausted if too many requests wait for the event loop; InvalidArgument if `done` is null.
  absl::Status Propose(GroupId group, SharedBytes command, AnswerDone done,
                       int64_t timeout_micros = kDefaultTimeoutMicros);
  absl::Status Read(GroupId group, std::string query, ReadLevel level, AnswerDone done,
                    int64_t timeout_micros = kDefaultTimeoutMicros);
  // These methods return a future, which also carries those errors.
  std::future<RequestAnswer> ProposeAsync(GroupId group, std::string command, CallTimeout timeout = kDefaultTimeout);
  std::future<RequestAnswer> ReadAsync(GroupId group, std::string query, ReadLevel level = ReadLevel::kLinearizable,
                                       CallTimeout timeout = kDefaultTimeout);
  // Waits until this process's replica is a member, has a leader, and has applied everything committed before the call.
  // Errors: DeadlineExceeded, with the last reason for waiting; NotFound; the replica's error if it has failed or
  // stopped.
  absl::Status WaitUntilReady(GroupId group, int64_t timeout_micros = kDefaultTimeoutMicros);

  // ---- Membership and leadership. Only a group's leader accepts these requests. A member is named by the number of
  // its process. While a replica is being replaced by a new one on the same process, the group has two members with
  // that number. RemoveMember and MoveReplica then mean the older one, and the other methods mean the newer one.

  // Adds `replica` as a learner. The answer is Unavailable if the new replica does not respond.
  Answer AddMember(GroupId group, const NewReplica& replica, int64_t timeout_micros = kDefaultTimeoutMicros);
  // Makes a learner a voter. The answer is Unavailable until it has caught up.
  Answer Promote(GroupId group, uint32_t process, int64_t timeout_micros = kDefaultTimeoutMicros);
  // Removes a member. The answer is Unavailable if the remaining voters that respond would not be a majority.
  Answer RemoveMember(GroupId group, uint32_t process, int64_t timeout_micros = kDefaultTimeoutMicros);
  // Adds `to`, waits until it has caught up, promotes it, and removes the member on the process `from`, which may be
  // this one. After any failure, repeat the call on the group's leader; it continues where it stopped.
  Answer MoveReplica(GroupId group, uint32_t from, const NewReplica& to, int64_t timeout_micros);
  // This overload fails with FailedPrecondition instead of leaving fewer than `voters` voters, as a move to a replica
  // that is a voter already would.
  Answer MoveReplica(GroupId group, uint32_t from, const NewReplica& to, CallTimeout timeout, uint32_t voters);
  // Transfers the leadership to the member on `process`. Unless `placement.balances_leaders` is false, the leadership
  // may move again later.
  Answer TransferLeadership(GroupId group, uint32_t process, int64_t timeout_micros = kDefaultTimeoutMicros);
  // Prepares for a shutdown: permanently stops leader balancing and pending replica moves on this process, and
  // transfers the leadership of every group that has another voter. Returns Unavailable, naming the group, if this
  // process still leads one. Returns Unknown if the timeout expires, in which case transfers may still complete.
  absl::Status HandOver(int64_t timeout_micros = kDefaultTimeoutMicros);

  // ---- Backups and recovery.

  // Creates `directory`, which must be missing or empty, and writes this process's replica into it, with its objects.
  // If `level` is kStale, the backup needs no quorum. Otherwise it includes everything committed before the call.
  Answer Backup(GroupId group, const std::string& directory, ReadLevel level, int64_t timeout_micros);
  // Creates a new group whose only member is on this process, and whose state is that of the backup in `directory`.
  // `group` must be an id that was never used. Add the other members afterwards.
  absl::Status RestoreGroup(GroupId group, const std::string& kind, const std::string& directory,
                            int64_t timeout_micros);
  // Makes this process's replica the only member of a group that has lost its majority for good. Acknowledged writes
  // that it lacks are lost. See GroupSet::ForceRestart.
  absl::Status ForceRestart(GroupId group, CallTimeout timeout = kDefaultTimeout);

  // ---- Clients in other processes (runtime/client/client.h).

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
  // Runs `work` on the event loop and waits for it. Use it for GroupSet operations that this class does not offer. From
  // a callback it does nothing and returns FailedPrecondition.
  absl::Status Run(const std::function<void(GroupSet&)>& work);

  // ---- These overloads take the timeout as a std::chrono duration. Prefer them to those above.

  absl::Status CreateGroup(GroupId group, const std::string& kind, const std::vector<NodeId>& founders,
                           CallTimeout timeout) {
    return CreateGroup(group, kind, founders, timeout.micros());
  }
  absl::StatusOr<NewReplica> AddReplica(GroupId group, const std::string& kind, CallTimeout timeout) {
    return AddReplica(group, kind, timeout.micros());
  }
  absl::Status RemoveReplica(GroupId group, Removal removal, CallTimeout timeout) {
    return RemoveReplica(group, removal, timeout.micros());
  }
  absl::Status DestroyGroup(GroupId group, CallTimeout timeout) { return DestroyGroup(group, timeout.micros()); }
  Answer Propose(GroupId group, std::string command, CallTimeout timeout) {
    return Propose(group, std::move(command), timeout.micros());
  }
  Answer Read(GroupId group, std::string query, ReadLevel level, CallTimeout timeout) {
    return Read(group, std::move(query), level, timeout.micros());
  }
  absl::Status Propose(GroupId group, SharedBytes command, AnswerDone done, CallTimeout timeout) {
    return Propose(group, std::move(command), std::move(done), timeout.micros());
  }
  absl::Status Read(GroupId group, std::string query, ReadLevel level, AnswerDone done, CallTimeout timeout) {
    return Read(group, std::move(query), level, std::move(done), timeout.micros());
  }
  absl::Status WaitUntilReady(GroupId group, CallTimeout timeout) { return WaitUntilReady(group, timeout.micros()); }
  Answer AddMember(GroupId group, const NewReplica& replica, CallTimeout timeout) {
    return AddMember(group, replica, timeout.micros());
  }
  Answer Promote(GroupId group, uint32_t process, CallTimeout timeout) {
    return Promote(group, process, timeout.micros());
  }
  Answer RemoveMember(GroupId group, uint32_t process, CallTimeout timeout) {
    return RemoveMember(group, process, timeout.micros());
  }
  Answer MoveReplica(GroupId group, uint32_t from, const NewReplica& to, CallTimeout timeout) {
    return MoveReplica(group, from, to, timeout.micros());
  }
  Answer TransferLeadership(GroupId group, uint32_t process, CallTimeout timeout) {
    return TransferLeadership(group, process, timeout.micros());
  }
  absl::Status HandOver(CallTimeout timeout) { return HandOver(timeout.micros()); }
  Answer Backup(GroupId group, const std::string& directory, ReadLevel level, CallTimeout timeout) {
    return Backup(group, directory, level, timeout.micros());
  }
  absl::Status RestoreGroup(GroupId group, const std::string& kind, const std::string& directory, CallTimeout timeout) {
    return RestoreGroup(group, kind, directory, timeout.micros());
  }

 private:
  class Impl;

  explicit MultiNode(std::shared_ptr<Impl> impl);

  const std::shared_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_H_
