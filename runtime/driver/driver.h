// Driver: one node of one group: feeds the core its inputs and carries out its effects.
//
//     callers, peers, timers, disk --> inputs --> Step --> effects --> log, peers, timers, state machine
//                                        ^                              |
//                                        `------- completions ----------'
//
// Everything but the calls of a state machine that has its own thread happens on the host's, in turns: a turn takes the
// inputs there are, one after the other, and then begins one commit for all that they asked to be written. What needs
// no durability leaves within the turn. Callers' requests are answered exactly once, whatever happens; a request is
// never answered within the call that makes it.
#ifndef LOCKSTEP_RUNTIME_DRIVER_DRIVER_H_
#define LOCKSTEP_RUNTIME_DRIVER_DRIVER_H_

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "core/start.h"
#include "core/state.h"
#include "runtime/driver/applier.h"
#include "runtime/driver/apply_backlog.h"
#include "runtime/driver/apply_delay.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/deliveries.h"
#include "runtime/driver/host.h"
#include "runtime/driver/leadership.h"
#include "runtime/driver/log_clock.h"
#include "runtime/driver/machine_calls.h"
#include "runtime/driver/payload_cache.h"
#include "runtime/driver/peer_activity.h"
#include "runtime/driver/requests.h"
#include "runtime/driver/snapshotter.h"
#include "runtime/driver/stall_detector.h"
#include "runtime/driver/state_exporter.h"
#include "runtime/driver/writes.h"
#include "runtime/lifetime.h"
#include "runtime/storage/blobs/data_log.h"

namespace lockstep::runtime {

class AppendQueue;
class CatchUpThrottle;
class Handover;
class Latencies;
class OpenOutcomes;
class Timeouts;

class Driver final : public Consensus, public MessageReceiver {
 public:
  // Starts the node from the state that its machine has on disk, or else restores that from the current snapshot.
  // `observer` may be null.
  // Errors: those of ValidateLimits (limits.h), of Start (core/start.h), of the snapshot, of the state machine and of
  // its data store.
  static absl::StatusOr<std::unique_ptr<Driver>> Start(const Host& host, const DriverOptions& options,
                                                       const StoredLog& stored, DriverObserver* observer);
  // Answers what is open: it may have happened.
  ~Driver() override;

  // ---- Requests: see Consensus.
  absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) override;
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) override;
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) override;
  // Works like Propose, for a command that its caller can safely repeat at another member. The answer is "unknown" as
  // soon as this node stops leading.
  absl::StatusOr<RequestId> ProposeRepeatable(SharedBytes command, AnswerDone done);
  // Succeeds once the state includes everything that was committed before this call. It asks the state machine nothing.
  absl::StatusOr<RequestId> AwaitCurrentState(AnswerDone done);
  // Succeeds once a quorum has confirmed, after this call, that the leader of this node's term still leads. Unlike a
  // read, it waits for no disk.
  absl::StatusOr<RequestId> ConfirmLeader(AnswerDone done);
  // Visits the commands that this node has received and not applied, in order, until `visit` returns false. They
  // continue the applied ones in the log of this term's leader, but may be neither durable nor committed. Commands that
  // are not in memory end the visit.
  void VisitUnapplied(absl::FunctionRef<bool(std::string_view command)> visit) const;
  // Streams the state after the entry at `index`, or the current state if that is 0, to `sink`. The answer has the
  // state's index, and is Aborted if the state has passed `index` before it could be frozen.
  absl::StatusOr<RequestId> ExportState(Index index, std::shared_ptr<StateSink> sink, AnswerDone done);
  // Stops the node permanently. It must not be called from an observer.
  void Stop(absl::Status why);
  // The caller no longer waits: the request ends now, if it has not yet.
  void Cancel(RequestId id);
  // Takes a snapshot of what is applied, if there is anything new.
  void TakeSnapshot();

  // ---- From the network.
  void Receive(Envelope envelope) override;
  void LoseContact(NodeId peer) override;
  void OnPeerGone(NodeId peer) override;

  const State& state() const override { return state_; }
  Headway headway() const override;
  // Returns how long a successor would need this leader for its quorum, because slower voters are silent until they
  // have stored the new term. Returns 0 if this node does not lead, or the others form no quorum.
  int64_t MicrosNeededAfterHandover() const;
  // Why the node has stopped; OK while it runs.
  const absl::Status& stopped() const { return stopped_; }
  // The disk fails or is full; OK while it works.
  const absl::Status& storage() const { return storage_; }
  // Returns true while a snapshot is being taken, or waits for the end of a command or an export.
  bool is_taking_snapshot() const { return wants_snapshot_ || snapshotter_.taking(); }
  // Returns the error of a failed snapshot until another has replaced it. Unlike storage(), no write of the log ends
  // it.
  absl::Status snapshot_error() const { return snapshotter_.ErrorAfter(state_.snapshot.last_included.index); }
  // Returns an error while a call of the state machine exceeds DriverOptions::apply_timeout_micros.
  const absl::Status& machine_status() const { return machine_status_; }
  // Returns true once the state has caught up with a commit index that a leader has confirmed since the start.
  bool has_caught_up() const {
    return catch_up_index_ != 0 && applier_.applied() >= catch_up_index_ && !snapshotter_.restoring();
  }
  const PeerActivity& peer_activity() const { return peer_activity_; }
  size_t open_requests() const { return requests_.size(); }
  uint64_t open_request_bytes() const { return requests_.bytes(); }

 private:
  struct Queued {
    Event event;
    std::vector<Payload> payloads;  // Of Receive, Propose and EntriesLoaded: those of kCommand entries, in order.
  };
  // A read whose turn it is to ask the state machine.
  struct Lookup {
    RequestId id = 0;
    int64_t lease_until_micros = 0;
    Term term = 0;  // By lease: in which this node led.
    bool is_stale = false;
  };

  Driver(const Host& host, const DriverOptions& options, const StoredLog& stored, DriverObserver* observer);
  absl::Status Begin(const StoredLog& stored);
  absl::Status OpenData(const StoredLog& stored) const;
  absl::StatusOr<Snapshot> OpenState(const StoredLog& stored, bool& is_there) const;

  // driver.cc: turns.
  void Enqueue(Event&& event, std::vector<Payload> payloads = {});
  void ScheduleTurn();
  // Loads the memory that the step of a heartbeat uses.
  void Prefetch() const;
  void Turn();
  void TimeOut(effect::Timer timer);
  void TakeTimeouts();
  void PostponeTimeouts();
  void SetElectionTimer(int64_t micros);
  void HastenElection();
  // Returns true if far more waits for the state machine than it can apply soon.
  bool Lags() const;
  // Returns true if an entry has been waiting long for the state machine alone.
  bool IsSlowToApply() const;
  // Returns true if this node could not serve at once as the leader: it lags, is slow to apply, or cannot write.
  bool IsBehind() const;
  void ShrinkCache(Index disposable);
  void QueueProposals();
  void TakeInput(Queued&& queued);
  void RetryStorageLater();
  void FindCatchUpIndex();
  void AssignPayloads(std::vector<Payload> payloads, Index last_before);
  Now ReadClock() const { return host_.clock.ReadMonotonic(); }

  // driver_effects.cc: one for each effect.
  void CarryOutAll();
  void BeginApply();
  void Do(effect::SaveVote& write);
  void Do(effect::AppendLog& write);
  void Do(effect::TruncateLog& write);
  void Do(effect::Send& send);
  void Do(effect::LoadEntries& load);
  void Do(effect::Apply& apply);
  void Do(effect::SetTimer& timer);
  void Do(effect::TakeSnapshot& take);
  void Do(effect::CompactLog& compact);
  void Do(effect::StoreSnapshotChunk& chunk);
  void Do(effect::InstallSnapshot& install);
  void Do(effect::Outcome& outcome);
  void Do(effect::ConfigurationChanged& changed);
  void Do(effect::RoleChanged& changed);
  void Do(effect::Halt& halt);
  const Payload* FindPayload(LogPosition entry) const;
  void SendEntries(Envelope&& envelope);
  void OnReadFailed(Index first, LogPosition last, const absl::Status& why);
  void FinishLoad(const effect::LoadEntries& load, const std::vector<Term>& terms, std::vector<Payload> payloads);
  int64_t DrawElectionTimeout();
  void Send(Envelope&& envelope);
  void FreeSends(WriteId id, bool done);
  void OnCommitted(const absl::Status& status);

  // driver_handover.cc: leadership transfers, and what follows from a stalled state machine.
  void ReleaseHeldTransfers();
  void ExpireHeldTransfer(RequestId id);
  void EndFailedTransfer();
  void OnStallChanged();
  void HandOverIfUnfit();
  void HandOverIfReplaying();
  void HandOverTo(NodeId successor);

  // driver_outcomes.cc: the proposals of a former leader.
  void RecordEntriesOfProposals(Index last_before);
  // Returns true if `outcome` leaves a proposal open that the log may yet decide, and then keeps that proposal.
  bool AwaitsOutcome(const effect::Outcome& outcome, const Request& request);
  void WatchOpenOutcomes();
  void DecideOpenOutcomes();

  // driver_requests.cc: callers' requests.
  absl::StatusOr<RequestId> Ask(Request request);
  absl::StatusOr<RequestId> AddProposal(SharedBytes command, Request request);
  void FinishConfirmations();
  void AnswerLookups();
  void AskInBackground();
  void AnswerLookup(const Lookup& lookup, absl::StatusOr<std::string> reply);
  bool LeaseHolds(const Lookup& lookup) const;
  void TakeImage(NodeId peer);
  // Whether no member needs anything else than such checkpoints as this one makes.
  bool MayGiveCheckpoints() const;
  bool Takes(NodeId member, const std::string& form) const;
  // Whether such a message says which ones its sender takes.
  static bool TellsForm(const MessageBody& body);
  void OnReply(Index index, std::string reply);
  void OnApplied(Index last);
  void OnRestored(const Snapshot& snapshot);
  void Finish(RequestId id, Answer answer);
  void OnStorage(const absl::Status& status);

  const std::unique_ptr<DataLog> data_log_;  // If the state machine keeps commands outside the log.
  const Host host_;                          // Its log is that one, if there is one.
  const DriverOptions options_;
  DriverObserver* const observer_;
  DriverObserver* const step_observer_;
  Lifetime lifetime_;

  State state_;
  EffectSink effects_;
  Input input_;
  struct InputPayload {
    LogPosition entry;
    Payload payload;
  };
  std::vector<InputPayload> input_payloads_;  // That came with the input being taken, ascending.
  std::deque<Queued> inputs_;
  bool turn_scheduled_ = false;
  absl::Status stopped_;
  absl::Status storage_;  // The last thing that was said about the disk.

  PayloadCache cache_;
  BudgetShare cache_share_;
  Requests requests_;
  Writes writes_;
  StallDetector stalls_;
  absl::Status machine_status_;
  const MachineCalls calls_;
  Applier applier_;
  LogClock log_clock_;
  Snapshotter snapshotter_;
  StateExporter exporter_;
  ApplyBacklog backlog_;
  ApplyDelay apply_delay_;    // This measures the committed entries,
  ApplyDelay machine_delay_;  // and this measures those of them that are durable here.
  Index catch_up_index_ = 0;
  const std::string checkpoint_form_;               // That this node gives and takes; empty: none.
  std::map<NodeId, std::string> checkpoint_forms_;  // That others have said they take.
  int64_t committed_micros_ = 0;                    // When the log's last commit ended.
  uint64_t applied_bytes_ = 0;                      // Since the last snapshot of this start was begun.
  bool wants_snapshot_ = false;                     // One was asked for within a command.
  std::optional<effect::Apply> apply_;              // To be begun once all effects of the step are carried out.

  struct Proposed {
    input::Proposal proposal;
    Payload payload;
  };
  std::vector<Proposed> proposed_;  // For the next turn.
  size_t proposed_bytes_ = 0;
  std::map<Index, RequestId> committed_;  // Proposals that wait to be applied.
  std::vector<Lookup> lookups_;           // For the next turn in which the state machine may be asked.
  std::vector<Lookup> asking_;            // The state machine's own thread is answering these.
  std::vector<RequestId> confirming_;     // These calls of ConfirmLeader may be unanswered.

  PeerActivity peer_activity_;
  Deliveries deliveries_;
  const std::unique_ptr<Latencies> latencies_;
  const std::unique_ptr<Timeouts> timeouts_;
  const std::unique_ptr<Handover> handover_;
  const std::unique_ptr<CatchUpThrottle> throttle_;
  std::unique_ptr<AppendQueue> append_queue_;    // This is null until a leader has had to read entries to send them.
  std::unique_ptr<OpenOutcomes> open_outcomes_;  // This is null until the node has lost its leadership.
  bool holds_transfers_ = false;                 // This saves the steps of an idle group a look at `handover_`.

  Term released_term_ = 0;  // The leader of this term has allowed an early election.
  Leadership leadership_;
  Timer outcome_timer_;
  Timer former_promise_timer_;  // While this is set, the node neither votes nor asks for votes.
  Timer election_timer_;
  Timer heartbeat_timer_;
  Timer quorum_check_timer_;
  std::array<bool, 3> timed_out_{};  // By effect::Timer: since it was last set, and the core has not been told.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_DRIVER_H_
