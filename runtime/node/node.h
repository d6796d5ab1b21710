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
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Programs get the headers of a group's parts through this one, so it includes more than it needs.
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/requests.h"
#include "runtime/group/bootstrap/founder.h"
#include "runtime/group/bootstrap/rollback_detector.h"
#include "runtime/group/clients/client_addresses.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/group.h"
#include "runtime/group/members.h"
#include "runtime/lifetime.h"
#include "runtime/node/node_options.h"
#include "runtime/peers/peers.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/tcp_network.h"

namespace lockstep::runtime {

class MemberIds;
class MetricsPort;
class NodeVitals;
class NodeWatch;
class Recorder;

class Node final : public Consensus {
 public:
  // Opens the files, or makes them; restores `machine` from the snapshot, listens and begins to take part. `machine` is
  // as it was made, `observer` may be null; loop, machine and observer outlive the node.
  // Errors: InvalidArgument for the options; what the files refuse (data_directory.h), with what was seen and what to
  // do; Unavailable if another process uses the folder; those of the address and of the certificates.
  static absl::StatusOr<std::unique_ptr<Node>> Start(EventLoop& loop, const NodeOptions& options, StateMachine& machine,
                                                     NodeObserver* observer);
  // Ends at once: open requests may have happened. A leader does better to hand over before (HandOver).
  ~Node() override;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // ---- Requests: see Consensus. Until the founders have met, each is answered Unavailable.

  absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) override {
    return group_->Propose(std::move(command), std::move(done));
  }
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) override {
    return group_->Read(std::move(query), level, std::move(done));
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) override {
    return group_->TransferLeadership(FindMember(target), std::move(done));
  }
  // Succeeds once this node's state includes everything that was committed before the call.
  absl::StatusOr<RequestId> AwaitCurrentState(AnswerDone done) { return group_->AwaitCurrentState(std::move(done)); }
  // Transfers leadership to the voter that has most of the log; done at once where this node does not lead.
  void HandOver(AnswerDone done) { group_->HandOver(std::move(done)); }
  void Cancel(RequestId id) { group_->Cancel(id); }
  void TakeSnapshot() { group_->TakeSnapshot(); }
  void ReclaimLogSpace() override { group_->ReclaimLogSpace(); }
  // Returns ResourceExhausted if the disk is full and the log is about to run out. A program that stops proposing then
  // keeps a node that can be elected and serve reads. It should call RetryLogAllocation about once a second.
  absl::Status log_space() const { return group_->log_space(); }
  void RetryLogAllocation() { group_->RetryLogAllocation(); }

  // ---- Backups and state comparisons: see Group.

  // Creates `directory`, which must be missing or empty, and writes a backup into it. One backup runs at a time.
  void Backup(const std::string& directory, ReadLevel level, AnswerDone done);
  void CompareStates(AnswerDone done) { group_->CompareStates(std::move(done)); }

  // ---- Clients of other processes (runtime/client/client.h).

  // Serves them at `address` ("host:port"; port 0: any) from now on, with the certificates of the nodes' connections if
  // there are any. `announced`: where clients reach it, if not there. The state machine must know clients' sessions, as
  // SessionMachine does. Errors: FailedPrecondition if it does not, or clients are served already; those of the
  // address.
  absl::Status ServeClients(const std::string& address, const std::string& announced = "");
  // Where this node serves them; empty: nowhere.
  std::string client_address() const { return group_->client_address(); }

  // ---- Members: asked of the one that leads (group/members.h).

  // Lets a node join that runs already and was founded with nobody, as a learner. Its address is replicated. Of a
  // member: it is reached there from now on. Answers: Unavailable if it does not answer there.
  void AddMember(NodeId node, const std::string& address, AnswerDone done);
  // Gives a learner its vote. Answers: Unavailable until it has caught up.
  void Promote(NodeId node, AnswerDone done) { group_->Promote(FindMember(node), std::move(done)); }
  // The node hears of it (OnRemoved), now or when it is back. Answers: Unavailable if it would cost the quorum.
  void RemoveMember(NodeId node, AnswerDone done) { group_->Remove(FindMember(node), std::move(done)); }
  // Earlier releases used this name.
  void Remove(NodeId node, AnswerDone done) { RemoveMember(node, std::move(done)); }

  // ---- The other members.

  // Where a member is reached, on this node and until it ends. Goes before what AddMember has replicated.
  void SetAddress(NodeId peer, const std::string& address) { group_->SetAddress(FindMember(peer), address); }
  // The member has left: no connection to it is made any more.
  void Forget(NodeId peer) { group_->Forget(FindMember(peer)); }
  // Where this node listens.
  std::string address() const { return group_->address(); }
  std::map<NodeId, PeerTraffic> traffic() const { return group_->traffic(); }
  // These two support rolling upgrades; see Peers.
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const {
    return group_->ApplicationVersionOf(FindMember(peer));
  }
  void RequireApplicationVersion(uint32_t minimum) { group_->RequireApplicationVersion(minimum); }

  // ---- Notes to the other members, beside the log: see Peers.

  void SetNoteReceiver(Peers::ReceiveNote receive) { group_->SetNoteReceiver(std::move(receive)); }
  void SendNote(NodeId dest, std::string_view bytes) { group_->SendNote(FindMember(dest), bytes); }

  // ---- How it is.

  NodeStatus status() const { return group_->status(); }
  // Returns the node's metrics in Prometheus's text format.
  std::string Metrics() const;
  // Returns the address at which NodeOptions::metrics_address is served, or an empty string.
  std::string metrics_address() const;
  // All that the core knows; `leading.peers` is a leader's view of the others. Changes with every turn.
  const State& state() const override { return group_->state(); }
  Headway headway() const override { return group_->headway(); }
  // `id` includes the incarnation that the node has drawn.
  const NodeOptions& options() const { return options_; }
  // What opening the log found.
  const LogReport& log_report() const { return group_->log_report(); }
  // For what else shall be in the recording; null: there is none.
  Recorder* recorder() { return recorder_; }
  // Folders of its files that other users can enter, since this process may not change that; each says why.
  const std::vector<absl::Status>& exposed_folders() const;
  // Returns the part of this node that does not depend on the operating system.
  Group& group() { return *group_; }
  const Group& group() const { return *group_; }

 private:
  Node(EventLoop& loop, const NodeOptions& options, NodeObserver* observer, std::unique_ptr<NodeWatch> watch);
  absl::Status OpenFiles(StateMachine& machine);
  NodeId FindMember(NodeId given) const;
  // Returns a path of the data directory that stays valid if the directory is renamed.
  std::string root() const;
  void OpenRecording();
  absl::StatusOr<std::shared_ptr<TlsContext>> LoadCertificates(const TlsPolicy& policy) const;
  absl::Status StartGroup(StateMachine& machine);
  absl::Status ServeMetrics();
  void WriteBackup(absl::StatusOr<std::unique_ptr<Files>> files, ReadLevel level);

  EventLoop& loop_;
  NodeOptions options_;
  std::unique_ptr<NodeObserver> logger_;
  NodeObserver* observer_;  // This is the first of `recorded_`, `logger_` and the program's. Each tells the next.
  // In the order in which each is built on those before it.
  PosixEntropy entropy_;
  std::unique_ptr<NodeWatch> watch_;  // This is null in production.
  std::shared_ptr<void> lock_;
  std::unique_ptr<Files> backup_files_;  // The background of `files_` writes to it.
  bool is_backing_up_ = false;
  std::unique_ptr<Files> files_;
  std::unique_ptr<Files> aside_;  // For a state machine that has a thread of its own, or reads files.
  std::unique_ptr<Files> recording_files_;
  std::unique_ptr<NodeObserver> recorded_;  // Null: nothing is recorded.
  Recorder* recorder_ = nullptr;            // Its.
  std::unique_ptr<Network> network_;
  std::unique_ptr<Network> shared_network_;  // Over the other, if the options ask for it.
  std::unique_ptr<Network> client_network_;
  std::unique_ptr<MemberIds> member_ids_;
  std::unique_ptr<Group> group_;
  std::unique_ptr<NodeVitals> vitals_;  // This is null in a simulation.
  std::unique_ptr<Network> metrics_network_;
  std::unique_ptr<MetricsPort> metrics_port_;
  AnswerDone opening_backup_;  // This callback is set while `backup_opener_` opens a backup's directory.
  std::unique_ptr<Worker> backup_opener_;
  Lifetime lifetime_;
};

// Creates `options.directory` as the data directory of a new cluster whose only member is `options.id` and whose state
// is that of the backup in the directory `backup`. Start the node afterwards, and add the other members to it.
// `machine` is not changed; if it is a SessionMachine and the backup is of the unwrapped machine, sessions are added.
// Errors: see group/backup.h.
absl::Status RestoreBackup(const std::string& backup, const NodeOptions& options, StateMachine& machine);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_H_
