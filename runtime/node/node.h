// Node: one member of a replicated group in this process. It owns the Linux resources that a Group runs on.
//
//     the program --> Node: directory lock, files, TCP, TLS, recorder
//                       `--> Group (runtime/group/group.h): everything that the simulator runs too
//
// This is what an embedding program uses. Everything happens on the thread of the event loop that it is started on:
// all calls come from there, and so do all answers and news, never within the call that asks. (node_thread.h has a node
// for callers on other threads.) Every request is answered exactly once. What is replicated is the state machine's
// matter, who may ask for what, the program's.
//
// The founders of a cluster take part once all of them have met (group/bootstrap/founding.h): until then a node's
// status says for whom it waits, and requests are refused as Unavailable. A restart waits for nobody.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "core/state.h"
#include "runtime/driver/answer.h"
#include "runtime/group/observer.h"
#include "runtime/machine/state_machine.h"
#include "runtime/node/node_options.h"
#include "runtime/posix/event_loop.h"

namespace lockstep::runtime {

class Node final {
 public:
  // Opens the files, or makes them; restores `machine` from the snapshot, listens and begins to take part. `machine` is
  // as it was made, `observer` may be null; loop, machine and observer outlive the node.
  // Errors: InvalidArgument for the options; what the files refuse (data_directory.h), with what was seen and what to
  // do; Unavailable if another process uses the folder; those of the address and of the certificates.
  static absl::StatusOr<std::unique_ptr<Node>> Start(EventLoop& loop, const NodeOptions& options, StateMachine& machine,
                                                     NodeObserver* observer);
  // Ends at once: open requests may have happened. A leader does better to hand over before (HandOver).
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // ---- Requests. Until the founders have met, each is answered Unavailable. If a method returns an error, `done` is
  // not called. Errors: InvalidArgument if the request is too large to replicate (`RequestLimits::command_bytes_max`);
  // ResourceExhausted if it exceeds the request budgets; FailedPrecondition if the node has stopped.

  // Replicates and applies `command`; the answer has the state machine's reply. The command enters the log in the
  // current term or never. A node that loses its leadership answers once its log shows the outcome, and with "unknown"
  // only if a snapshot overtakes the entry, or if the node makes no progress for five election timeouts.
  absl::StatusOr<RequestId> Propose(std::string command, AnswerDone done);
  // Runs `query` on the state machine; the answer has its reply.
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done);
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done);
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done);
  // Succeeds once this node's state includes everything that was committed before the call.
  absl::StatusOr<RequestId> AwaitCurrentState(AnswerDone done);
  // Transfers leadership to the voter that has most of the log; done at once where this node does not lead.
  void HandOver(AnswerDone done);
  void Cancel(RequestId id);
  void TakeSnapshot();
  // Starts to free the disk space of log entries that a snapshot can replace. Only this node is affected.
  void ReclaimLogSpace();
  // Returns ResourceExhausted if the disk is full and the log is about to run out. A program that stops proposing then
  // keeps a node that can be elected and serve reads. It should call RetryLogAllocation about once a second.
  absl::Status log_space() const;
  void RetryLogAllocation();

  // ---- Backups and state comparisons.

  // Creates `directory`, which must be missing or empty, and writes a backup into it. One backup runs at a time.
  void Backup(const std::string& directory, ReadLevel level, AnswerDone done);
  // Makes all members compare their states. Only the leader accepts the request. The answer is OK if all agree,
  // DataLoss if two differ, and Unavailable if a member did not report.
  void CompareStates(AnswerDone done);

  // ---- Clients of other processes (runtime/client/client.h).

  // Serves them at `address` ("host:port"; port 0: any) from now on, with the certificates of the nodes' connections if
  // there are any. `announced`: where clients reach it, if not there. The state machine must know clients' sessions, as
  // SessionMachine does. Errors: FailedPrecondition if it does not, or clients are served already; those of the
  // address.
  absl::Status ServeClients(const std::string& address, const std::string& announced = "");
  // Where this node serves them; empty: nowhere.
  std::string client_address() const;

  // ---- Members: asked of the one that leads (group/members.h).

  // Lets a node join that runs already and was founded with nobody, as a learner. Its address is replicated. Of a
  // member: it is reached there from now on. Answers: Unavailable if it does not answer there.
  void AddMember(NodeId node, const std::string& address, AnswerDone done);
  // Gives a learner its vote. Answers: Unavailable until it has caught up.
  void Promote(NodeId node, AnswerDone done);
  // The node hears of it (OnRemoved), now or when it is back. Answers: Unavailable if it would cost the quorum.
  void RemoveMember(NodeId node, AnswerDone done);

  // ---- The other members.

  // Where a member is reached, on this node and until it ends. Goes before what AddMember has replicated.
  void SetAddress(NodeId peer, const std::string& address);
  // The member has left: no connection to it is made any more.
  void Forget(NodeId peer);
  // Where this node listens.
  std::string address() const;
  std::map<NodeId, PeerTraffic> traffic() const;
  // Returns the application version of a peer that has a connection to this node, and nothing otherwise.
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const;
  // Refuses peers whose application version is below `minimum`. It must not be called from a callback of this node.
  void RequireApplicationVersion(uint32_t minimum);

  // ---- Notes to the other members, beside the log. A note must be smaller than 4 MB, and may be lost.

  // `bytes` is valid only during the call.
  using ReceiveNote = std::function<void(NodeId source, std::string_view bytes)>;
  void SetNoteReceiver(ReceiveNote receive);
  void SendNote(NodeId dest, std::string_view bytes);

  // ---- How it is.

  NodeStatus status() const;
  // Returns the node's metrics in Prometheus's text format.
  std::string Metrics() const;
  // Returns the address at which NodeOptions::metrics_address is served, or an empty string.
  std::string metrics_address() const;
  // All that the core knows; `leading.peers` is a leader's view of the others. Changes with every turn.
  const State& state() const;
  // `id` includes the incarnation that the node has drawn.
  const NodeOptions& options() const;
  // Folders of its files that other users can enter, since this process may not change that; each says why.
  const std::vector<absl::Status>& exposed_folders() const;

 private:
  friend struct NodeInternals;
  class Impl;

  explicit Node(std::unique_ptr<Impl> impl);

  const std::unique_ptr<Impl> impl_;
};

// Creates `options.directory` as the data directory of a new cluster whose only member is `options.id` and whose state
// is that of the backup in the directory `backup`. Start the node afterwards, and add the other members to it.
// `machine` is not changed; if it is a SessionMachine and the backup is of the unwrapped machine, sessions are added.
// Errors: see group/backup.h.
absl::Status RestoreBackup(const std::string& backup, const NodeOptions& options, StateMachine& machine);

// Raises the process's soft limit on file descriptors to its hard limit, and returns the limit now in effect. The usual
// soft limit of 1,024 protects programs that use select(2). A library cannot know whether the program does, so only a
// program's main function should call this.
uint64_t RaiseFileLimit();

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_H_
