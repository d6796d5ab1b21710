// Group is this process's member of one replicated group. It uses only abstract clock, disk and network interfaces.
//
//     requests --> Group --> Driver --> log and snapshots (Files)
//                    |         `-----> Peers (Network)
//                    `--> Founder, RollbackDetector, Members, ClientPort, ClientAddresses,
//                         KindExchange, ClusterVersionKeeper, StateComparison
//
// No other class assembles these parts. Node (runtime/node) constructs a Group on Linux, and the simulator (sim/full)
// does so on simulated disks, networks and clocks. A Group owns none of the process's resources.
//
// All calls and callbacks happen on the scheduler's thread. Every request is answered exactly once, and never within
// the call that makes it. Until the bootstrap is complete (bootstrap/founding.h), requests are answered Unavailable.
#ifndef LOCKSTEP_RUNTIME_GROUP_GROUP_H_
#define LOCKSTEP_RUNTIME_GROUP_GROUP_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/host.h"
#include "runtime/driver/requests.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/group_options.h"
#include "runtime/group/observer.h"
#include "runtime/group/shared_storage.h"
#include "runtime/machine/state_machine.h"
#include "runtime/network.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class ClientAddresses;
class ClientPort;
class ClusterVersionKeeper;
class Driver;
class Founder;
class KindExchange;
class Members;
class StateComparison;
class StateSink;
class PromiseRecord;
class RollbackDetector;

// GroupHost holds the resources that a group needs to open its data directory. All of them outlive the group.
struct GroupHost {
  Clock& clock;
  Scheduler& scheduler;
  Entropy& entropy;
  Files& files;  // The root of this file system is the group's data directory.
  // Points to the state machine that will be passed to Start. It is needed before Start only to recover a single
  // survivor (GroupOptions::former).
  StateMachine* machine = nullptr;
  // If several groups run in one process, this points to their common timers and budgets.
  SharedResources* shared = nullptr;
  // If set, this gets a line for the operator as soon as Open has discarded a torn write from the log.
  std::function<void(const std::string& message)> on_torn_write{};
};

// GroupHooks lets a test harness insert checks. Each hook is optional. A wrapper that a hook returns forwards to the
// hook's argument, and outlives the group.
struct GroupHooks {
  // Wraps the snapshot store that the driver uses.
  std::function<SnapshotStore&(SnapshotStore&)> wrap_snapshots;
  // Wraps the object that sends the driver's Raft messages.
  std::function<MessageSender&(MessageSender&)> wrap_sender;
  // Wraps the object that receives the requests from the client port.
  std::function<Consensus&(Consensus&)> wrap_client_requests;
  // Reports that the driver has started: within Start, or later when the cluster's bootstrap completes.
  std::function<void(Driver&)> driver_started;
  // Reports that a peer has shown that the data directory was rolled back to an older copy. The driver is destroyed
  // right afterwards.
  std::function<void(const absl::Status&)> older_copy_found;
};

// GroupParts holds the dependencies that a group needs once its data directory is open. All of them outlive the group.
struct GroupParts {
  Network& network;  // This network carries the connections between members.
  StateMachine& machine;
  NodeObserver* observer = nullptr;
  // Each Files object has a thread for background work. A state machine that needs its own thread (NeedsMachineFiles)
  // uses that of `machine_files`. If `machine_files` is null, the state machine shares the thread of GroupHost::files.
  Files* machine_files = nullptr;
  GroupHooks hooks;
  // If `transport` is not null, the group reaches its members through it, and neither listens nor uses `network`.
  GroupTransport* transport = nullptr;
};

// Returns true if `machine` works in the background, so that GroupParts::machine_files should be set.
bool NeedsMachineFiles(const GroupOptions& options, StateMachine& machine);

class Group final : public Consensus {
 public:
  // Opens the data directory, or creates it. Until Start, only options(), log_report() and Flush may be called.
  // Errors: InvalidArgument for the options, and those of OpenDataDirectory.
  static absl::StatusOr<std::unique_ptr<Group>> Open(const GroupHost& host, const GroupOptions& options);
  // Opens a group whose storage belongs to the caller. `host.files` is used only to run background work, and the
  // options `founding`, `former` and `unsafe_may_vote_twice` must not be set. Errors: InvalidArgument for the options.
  static absl::StatusOr<std::unique_ptr<Group>> Open(const GroupHost& host, const GroupOptions& options,
                                                     SharedStorage storage);
  // Listens for peers and restores the state machine, which must be freshly constructed. The node participates in Raft
  // once the cluster's bootstrap is complete. Call it once. After an error the group can only be destroyed.
  // Errors: those of listening at the address and of Driver::Start.
  absl::Status Start(const GroupParts& parts);
  // Saves data that speeds up the next start and helps to detect a data directory that was rolled back to an older
  // copy. Call it before the destructor on a clean shutdown.
  void Flush();
  // The destructor writes nothing. It answers pending requests, which may have taken effect. A leader should call
  // HandOver first.
  ~Group() override;
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  // ---- Requests: see Consensus.

  // With a SessionMachine, GroupOptions::command_encoding determines how `command` and the reply are encoded.
  absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) override;
  // A stale read is answered Unavailable unless ready() is OK.
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) override;
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) override;
  // Succeeds once this node's state includes everything that was committed before the call.
  absl::StatusOr<RequestId> AwaitCurrentState(AnswerDone done);
  // These two are those of Driver.
  absl::StatusOr<RequestId> ConfirmLeader(AnswerDone done);
  void VisitUnapplied(absl::FunctionRef<bool(std::string_view command)> visit) const;
  // Transfers leadership to the responsive voter with the longest log. It succeeds at once if this node does not lead.
  void HandOver(AnswerDone done);
  void Cancel(RequestId id);
  void TakeSnapshot();
  void ReclaimLogSpace() override;
  // Returns ResourceExhausted if the disk is full and the log's preallocated space is nearly used up. If the program
  // then stops proposing, the node can still be elected and serve reads. The program should then call
  // RetryLogAllocation about once a second.
  absl::Status log_space() const;
  void RetryLogAllocation();

  // ---- Backups and state comparisons.

  // Writes a backup of this node's state to the root of `destination` (see backup.h). The caller must keep
  // `destination` alive until the group is destroyed. If `level` is kStale, the backup needs no quorum and holds
  // all that the node has stored: its state, and the later log entries, committed or not. Otherwise it includes
  // everything committed before the call. The answer has the log index of the saved state.
  void Backup(Files& destination, ReadLevel level, AnswerDone done);
  // Is like Backup, but the caller saves the data that snapshots only list. The backup records `group_kind`.
  void BackupState(Files& destination, ReadLevel level, const std::string& group_kind, const AnswerDone& done);
  // Streams this node's state to `sink`, as Driver::ExportState does. It needs no quorum.
  void ExportState(std::shared_ptr<StateSink> sink, const AnswerDone& done);
  // Makes all members compare their states (state_comparison.h). Only the leader accepts the request. The answer is OK
  // if all agree, DataLoss if two differ, and Unavailable if a member did not report.
  void CompareStates(AnswerDone done);

  // ---- Clients in other processes (runtime/client/client.h).

  // Serves clients at `address` on `network`, which outlives the group. Clients are told to use `announced`, or the
  // listening address if it is empty. Errors: those of CanServeClients and of the address.
  absl::Status ServeClients(Network& network, const std::string& address, const std::string& announced = "");
  // Returns FailedPrecondition if clients are served already, or if the state machine has no sessions (SessionMachine).
  absl::Status CanServeClients() const;
  // Returns the interface for clients' requests, whose commands are already encoded for the SessionMachine. A client
  // port that serves several groups uses this interface instead of ServeClients.
  Consensus& encoded_requests();
  // Returns the address at which clients are served, or an empty string.
  std::string client_address() const;
  // Returns the number of clients that have been disconnected for lack of memory. The observer gets OnTrouble for each.
  uint64_t client_evictions() const;
  // Returns the members' client addresses that this node knows and passes on to its clients.
  std::vector<std::string> member_client_addresses() const;

  // ---- Membership. Only the leader accepts these requests (members.h).

  // Adds a running node as a learner and replicates its address. If the node is already a member, only its address
  // changes. The answer is Unavailable if the node does not respond at `address`.
  void AddMember(NodeId node, const std::string& address, AnswerDone done);
  // Makes a learner a voter. The answer is Unavailable until it has caught up.
  void Promote(NodeId node, AnswerDone done);
  // Removes a member. That node's observer receives OnRemoved, now or when it reconnects. The answer is Unavailable
  // if the remaining voters that respond would not be a majority.
  void Remove(NodeId node, AnswerDone done);

  // ---- Peers.

  // Sets the address at which this node reaches `peer`, until this node stops. It overrides the replicated address.
  void SetAddress(NodeId peer, const std::string& address) { transport_->SetAddress(peer, address); }
  // Stops connecting to a peer that has left.
  void Forget(NodeId peer) { transport_->Forget(peer); }
  // Returns the address at which this node listens.
  std::string address() const { return transport_->address(); }
  std::map<NodeId, PeerTraffic> traffic() const { return transport_->traffic(); }
  // The next two methods query and restrict the peers' application versions during a rolling upgrade; see Peers.
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const { return transport_->ApplicationVersionOf(peer); }
  void RequireApplicationVersion(uint32_t minimum) { transport_->RequireApplicationVersion(minimum); }
  // Calls Peers::FilterMessages. Requires: the group has started, and does not share its transport.
  void FilterMessages(std::function<bool(const Envelope&)> may_send) { peers_->FilterMessages(std::move(may_send)); }
  // The next two methods let the application exchange its own unreplicated messages with peers; see Peers.
  void SetNoteReceiver(Peers::ReceiveNote receive) {
    transport_->SetNoteReceiver(options_.group, Topic::kApplication, std::move(receive));
  }
  void SendNote(NodeId dest, std::string_view bytes) {
    transport_->SendNote(options_.group, Topic::kApplication, dest, bytes);
  }
  GroupTransport& transport() { return *transport_; }
  // Requires: GroupParts::transport is null.
  Peers& peers() { return *peers_; }

  // ---- Status.

  NodeStatus status() const;
  // Returns Unavailable, with the reason, unless this node is a working member that has caught up since its start.
  absl::Status ready() const;
  const State& state() const override;
  Headway headway() const override;
  // Returns the driver, or null unless has_driver().
  const Driver* driver() const { return driver_.get(); }
  // Returns true once the driver has started, unless the data directory has turned out to be rolled back.
  bool has_driver() const { return driver_ != nullptr; }
  const GroupOptions& options() const { return options_; }
  // Returns the report of the log's recovery at startup.
  const LogReport& log_report() const { return data_.report; }

 private:
  class Relay;
  class EncodedRequests;

  Group(const GroupHost& host, const GroupOptions& options);
  LogIdentity identity() const { return {options_.cluster, options_.group, options_.id}; }
  Scheduler& poll_scheduler() const { return host_.shared != nullptr ? host_.shared->timeouts : host_.scheduler; }
  absl::Status StartPeers();
  absl::Status StartFounder();
  absl::Status StartDriver();
  void StartMachineParts();
  void StopMachineParts();
  void StopAsOlderCopy(const absl::Status& why);
  void StopAsDiverged(NodeId accused, const absl::Status& why);
  absl::StatusOr<RequestId> ProposeEncoded(SharedBytes command, AnswerDone done, bool is_repeatable = false);
  // Rejects a request that arrives before the node is ready. `done` gets the error later, from a scheduled task.
  absl::StatusOr<RequestId> Refuse(uint64_t bytes, AnswerDone done);
  void AnswerRefused();
  bool RefusesWithoutDriver(const AnswerDone& done);
  void AnswerLater(const absl::Status& status, AnswerDone done);

  const GroupHost host_;
  const GroupOptions options_;
  std::optional<GroupParts> parts_;
  SessionMachine* sessions_ = nullptr;  // Points to the state machine's SessionMachine, if it has one.
  // Declaration order matters from here on: each data member may use those declared before it.
  DataDirectory data_;  // With SharedStorage, `data_.log` and `data_.snapshots` are null.
  LogStore* log_ = nullptr;
  SnapshotStore* snapshots_ = nullptr;
  GroupRecords* records_ = nullptr;  // This pointer is null unless the storage is shared.
  std::unique_ptr<Relay> relay_;
  std::unique_ptr<Peers> peers_;
  GroupTransport* transport_ = nullptr;  // Points to `peers_` or to GroupParts::transport.
  std::unique_ptr<Founder> founder_;
  std::unique_ptr<PromiseRecord> promises_;
  std::unique_ptr<Driver> driver_;
  State idle_state_;      // state() returns this value while there is no driver.
  absl::Status stopped_;  // Holds the error if the group has stopped permanently and has no driver.
  Requests refused_;
  Timer refuse_timer_;
  absl::Status removed_;
  std::unique_ptr<RollbackDetector> rollback_detector_;
  std::unique_ptr<Members> members_;
  std::unique_ptr<KindExchange> kind_exchange_;
  std::unique_ptr<ClusterVersionKeeper> version_keeper_;
  std::unique_ptr<StateComparison> comparison_;
  uint64_t leader_changes_ = 0;
  // The client port submits remote clients' requests to this adapter, which forwards them to this Group.
  std::unique_ptr<Consensus> encoded_requests_;
  // Points to `encoded_requests_`, or to a wrapper around it if GroupParts::hooks supplies a wrapping function.
  Consensus* wrapped_requests_ = nullptr;
  std::unique_ptr<ClientPort> client_port_;
  std::unique_ptr<ClientAddresses> client_addresses_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_GROUP_H_
