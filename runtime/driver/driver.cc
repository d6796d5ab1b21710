#include "runtime/driver/driver.h"

#include <algorithm>
#include <span>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "core/step.h"
#include "runtime/driver/append_queue.h"
#include "runtime/driver/catch_up_throttle.h"
#include "runtime/driver/handover.h"
#include "runtime/driver/latencies.h"
#include "runtime/driver/limits.h"
#include "runtime/driver/timeouts.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/prefetch.h"

namespace lockstep::runtime {
namespace {

// The log rests when no commit has ended for so long.
constexpr int64_t kRestMicros = 10'000;
constexpr int64_t kElectionTimeoutsPerStorageRetry = 10;
// A node is behind once its state machine has kept an entry waiting for this fraction of an election timeout.
constexpr int64_t kMachineDelaysPerTimeout = 4;

bool IsHeartbeatOrReply(const Event& event) {
  const auto* const receive = std::get_if<input::Receive>(&event);
  return receive != nullptr && (std::holds_alternative<Heartbeat>(receive->message.body) ||
                                std::holds_alternative<HeartbeatReply>(receive->message.body));
}

// Returns true for the steps that an idle group takes all the time. The core reports a change of role last.
bool IsIdleStep(const Event& event, const EffectSink& effects) {
  return (IsHeartbeatOrReply(event) || std::holds_alternative<input::HeartbeatTimeout>(event)) &&
         (effects.empty() || !std::holds_alternative<effect::RoleChanged>(effects[effects.size() - 1]));
}

// Returns true for the messages that can make their receiver the leader.
bool MakesLeader(const MessageBody& body) {
  return std::holds_alternative<RequestVoteReply>(body) || std::holds_alternative<TimeoutNow>(body);
}

// Moves runs of small payloads into shared blocks. The cache then frees a few blocks instead of two for each command,
// long after their last use, and a run goes to a peer as one piece.
void PackSmallPayloads(std::span<Payload> payloads) {
  constexpr size_t kSmallBytes = 1 << 10;
  constexpr size_t kBlockBytes = 32 << 10;
  while (payloads.size() > 1) {
    size_t count = 0;
    size_t bytes = 0;
    while (count < payloads.size() && payloads[count].bytes.size() <= kSmallBytes && bytes < kBlockBytes) {
      bytes += payloads[count++].bytes.size();
    }
    if (count > 1) {
      const std::shared_ptr<char[]> block = std::make_unique_for_overwrite<char[]>(bytes);
      char* end = block.get();
      for (Payload& payload : payloads.first(count)) {
        const char* const begin = std::exchange(end, std::copy_n(payload.bytes.data(), payload.bytes.size(), end));
        payload.bytes = SharedBytes(block, begin, payload.bytes.size());
      }
    }
    payloads = payloads.subspan(std::max<size_t>(count, 1));
  }
}

}  // namespace

// ---- Turns ---------------------------------------------------------------------------------------------

void Driver::Enqueue(Event&& event, std::vector<Payload> payloads) {
  if (!stopped_.ok()) return;
  // Heartbeats are all that an idle group does, and a task for each would cost a process with many groups more than the
  // step. Without open requests, no caller's callback can run within the transport's call.
  if (host_.shared != nullptr && !turn_scheduled_ && requests_.size() == 0 && IsHeartbeatOrReply(event)) {
    leadership_.Look();
    TakeInput({std::move(event), std::move(payloads)});
    if (!turn_scheduled_) Turn();
    return;
  }
  inputs_.push_back({std::move(event), std::move(payloads)});
  ScheduleTurn();
}

void Driver::ScheduleTurn() {
  if (turn_scheduled_ || !stopped_.ok()) return;
  turn_scheduled_ = true;
  host_.scheduler.RunAfter(0, lifetime_.Guard([this] { Turn(); }));
}

// The lines with pointers come first, so that what they point to loads together with the rest of this object.
void Driver::Prefetch() const {
  if (host_.shared == nullptr) return;  // A process's only group stays in the cache.
  PrefetchObjects(&host_);
  PrefetchLine(&step_observer_);
  PrefetchObjects(&state_);
  PrefetchObjects(&effects_);
  PrefetchLine(step_observer_);
  PrefetchLine(&host_.log);
  PrefetchLine(&host_.sender);
  PrefetchObjects(state_.leading.peers.data(), state_.leading.peers.size());
  PrefetchObjects(&state_.log.configuration().configuration.voters);
  if (state_.log.last_index() > state_.log.base_index()) PrefetchLine(&state_.log.At(state_.log.last_index()));
  if (!effects_.empty()) PrefetchObjects(&effects_[0], std::min<size_t>(effects_.size(), 3));
  PrefetchRange(&input_, &applier_ + 1);
  PrefetchRange(&backlog_, this + 1);
  PrefetchObjects(timeouts_.get());
}

void Driver::Turn() {
  turn_scheduled_ = false;
  leadership_.Look();
  QueueProposals();
  for (uint32_t i = 0; i < options_.inputs_per_turn_max && !inputs_.empty() && stopped_.ok(); ++i) {
    Queued queued = std::move(inputs_.front());
    inputs_.pop_front();
    TakeInput(std::move(queued));
  }
  TakeTimeouts();
  if (!stopped_.ok()) return;
  // A read that the core has released must find every entry that the core takes for applied.
  LOCKSTEP_CHECK(applier_.applied() >= state_.applied_index);
  // A proposal whose entry has been applied has its answer.
  LOCKSTEP_CHECK(committed_.empty() || committed_.begin()->first > state_.applied_index);
  AnswerLookups();
  // What waits long to be applied is read again.
  const Index durable = state_.storage.durable_index;
  LOCKSTEP_CHECK(durable <= state_.log.last_index());
  ShrinkCache(Lags() ? durable : std::min(durable, applier_.applied()));
  writes_.MaybeCommit();
  if (ReadClock().micros - committed_micros_ >= kRestMicros) host_.log.RestInBackground();
  if (!inputs_.empty()) ScheduleTurn();
}

// An idle group gives up its part of a shared budget. It still has a turn at every heartbeat or election timeout.
void Driver::ShrinkCache(Index disposable) {
  cache_.Shrink(disposable);
  if (host_.shared == nullptr) return;
  if (cache_.bytes() != 0) {
    const bool is_idle = ReadClock().micros - committed_micros_ >= options_.election_timeout_micros;
    cache_.ShrinkTo(is_idle ? 0 : cache_share_.allowance(), disposable);
  }
  cache_share_.Set(cache_.bytes());
}

void Driver::TimeOut(effect::Timer timer) {
  timed_out_[static_cast<size_t>(timer)] = true;
  if (host_.shared != nullptr && !turn_scheduled_ && timer == effect::Timer::kHeartbeat) return Turn();
  ScheduleTurn();
}

// Behind what came before them: a leader that is heard after all sets the timer anew, and has been promised that nobody
// gives up on it so soon.
void Driver::TakeTimeouts() {
  const auto take = [this](effect::Timer timer, auto event) {
    if (stopped_.ok() && std::exchange(timed_out_[static_cast<size_t>(timer)], false)) TakeInput({event, {}});
  };
  if (stopped_.ok()) PostponeTimeouts();
  take(effect::Timer::kElection, input::ElectionTimeout{Lags()});
  take(effect::Timer::kHeartbeat, input::HeartbeatTimeout{});
  take(effect::Timer::kQuorumCheck, input::QuorumCheckTimeout{});
}

// Sets a timer again that has ended while slow disks or links are still making progress.
void Driver::PostponeTimeouts() {
  if (timed_out_[static_cast<size_t>(effect::Timer::kElection)]) {
    int64_t delay = timeouts_->ElectionDelay(state_);
    if (delay == 0 && Lags()) delay = handover_->SuccessionDelay(ReadClock().micros, state_);
    if (delay == 0 && host_.sender.DefersElection()) delay = options_.heartbeat_micros;
    LOCKSTEP_CHECK(delay >= 0);
    if (delay != 0) SetElectionTimer(delay);
  }
  if (bool& is_due = timed_out_[static_cast<size_t>(effect::Timer::kHeartbeat)]; is_due) {
    const int64_t delay = timeouts_->HeartbeatDelay(ReadClock().micros, state_);
    LOCKSTEP_CHECK(delay >= 0);
    is_due = delay == 0;
    if (!is_due) heartbeat_timer_.Set(delay, [this] { TimeOut(effect::Timer::kHeartbeat); });
  }
  if (!timed_out_[static_cast<size_t>(effect::Timer::kQuorumCheck)]) return;
  const int64_t now = ReadClock().micros;
  if (timeouts_->PostponesQuorumCheck(now, state_, handover_->AwaitsTarget(now), append_queue_.get()) ||
      deliveries_.PostponesQuorumCheck(state_, peer_activity_)) {
    effect::SetTimer again{effect::Timer::kQuorumCheck};
    Do(again);
    HandOverIfUnfit();
    EndFailedTransfer();
  } else if (const int64_t delay = timeouts_->StepDownDelay(state_); delay != 0) {
    timed_out_[static_cast<size_t>(effect::Timer::kQuorumCheck)] = false;
    quorum_check_timer_.Set(delay, [this] { TimeOut(effect::Timer::kQuorumCheck); });
  }
}

void Driver::SetElectionTimer(int64_t micros) {
  timed_out_[static_cast<size_t>(effect::Timer::kElection)] = false;
  election_timer_.Set(micros, [this] { TimeOut(effect::Timer::kElection); });
}

Headway Driver::headway() const {
  Headway headway{.latency_micros = latencies_->entry_micros(), .timeout_micros = timeouts_->timeout_micros()};
  headway.applied_index = applier_.applied();
  if (state_.applied_index < state_.commit_index) headway.apply_delay_micros = apply_delay_.micros(ReadClock().micros);
  if (state_.role != Role::kLeader && state_.leader != kNoNode) headway.link = host_.sender.link(state_.leader);
  for (const Peer& peer : state_.leading.peers) {
    if (state_.configuration().IsVoter(peer.id)) headway.link.backlog_steps += host_.sender.link(peer.id).backlog_steps;
  }
  return headway;
}

bool Driver::Lags() const {
  return snapshotter_.restoring() || state_.lags() || stalls_.is_stalled() || backlog_.is_full();
}

bool Driver::IsSlowToApply() const {
  return machine_delay_.micros(input_.now.micros) > options_.election_timeout_micros / kMachineDelaysPerTimeout;
}

bool Driver::IsBehind() const { return Lags() || IsSlowToApply() || applier_.is_full() || state_.storage.failing; }

void Driver::QueueProposals() {
  // A node that does not lead refuses its proposals at once, so none of them can enter the log in a later term.
  if (proposed_.empty() || (state_.role == Role::kLeader && !throttle_->Admits(proposed_.size(), proposed_bytes_)))
    return;
  input::Propose propose;
  std::vector<Payload> payloads;
  propose.proposals.reserve(proposed_.size());
  payloads.reserve(proposed_.size());
  for (Proposed& proposed : proposed_) {
    propose.proposals.push_back(proposed.proposal);
    payloads.push_back(std::move(proposed.payload));
  }
  proposed_.clear();
  proposed_bytes_ = 0;
  PackSmallPayloads(payloads);
  inputs_.push_back({std::move(propose), std::move(payloads)});
}

void Driver::TakeInput(Queued&& queued) {
  // No effect of a step takes another input, which would overwrite the payloads of the first.
  LOCKSTEP_CHECK(input_payloads_.empty());
  input_.now = ReadClock();
  input_.event = std::move(queued.event);
  const Index last_before = state_.log.last_index();
  if (!std::holds_alternative<input::Propose>(input_.event)) {
    AssignPayloads(std::move(queued.payloads), last_before);
    queued.payloads.clear();
  }
  effects_.clear();
  const bool was_failing = state_.storage.failing;
  const bool loses_quorum =
      std::holds_alternative<input::QuorumCheckTimeout>(input_.event) && LeadsWithoutAnswers(state_);
  Step(state_, input_, effects_);
  timeouts_->OnStep(input_, state_, effects_);
  // A leader has promised nothing.
  if (loses_quorum) timeouts_->Hasten(state_, /*is_released=*/true);
  peer_activity_.ExtendWindow(timeouts_->timeout_micros() - options_.election_timeout_micros);
  if (!IsIdleStep(input_.event, effects_)) {
    latencies_->OnStep(input_, state_, effects_);
    handover_->OnStep(input_, state_, effects_);
    throttle_->OnStep(input_.now.micros, timeouts_->timeout_micros() + 2 * latencies_->entry_micros(), state_);
  }
  // Of a write that fails the log itself has told why.
  if (!was_failing && state_.storage.failing && !std::holds_alternative<input::WriteFailed>(input_.event)) {
    OnStorage(absl::DeadlineExceededError("the disk stalls: for an election timeout it has done no write of the log"));
  }
  if (!queued.payloads.empty()) AssignPayloads(std::move(queued.payloads), last_before);
  if (std::holds_alternative<input::Propose>(input_.event)) RecordEntriesOfProposals(last_before);
  backlog_.Update(state_);
  apply_delay_.Update(input_.now.micros, state_.applied_index, state_.commit_index);
  machine_delay_.Update(input_.now.micros, state_.applied_index,
                        std::min(state_.commit_index, state_.storage.durable_index));
  if (catch_up_index_ == 0) FindCatchUpIndex();
  if (state_.role == Role::kLeader) log_clock_.Observe(state_);
  if (options_.reports_leading) leadership_.Look(state_);
  if (step_observer_ != nullptr) step_observer_->OnStep(input_, state_, effects_);
  CarryOutAll();
  if (std::holds_alternative<input::SnapshotTaken>(input_.event)) {
    if (host_.machine.durable() != nullptr) host_.snapshots.DropBefore(state_.snapshot.last_included.index);
    // A transfer cannot continue once its snapshot has been replaced with another form of the same state.
    for (const Peer& peer : state_.leading.peers) {
      const Snapshot& sent = peer.progress.snapshot.snapshot;
      if (sent.last_included == state_.snapshot.last_included && sent.bytes != 0 &&
          sent.bytes != state_.snapshot.bytes) {
        Enqueue(input::PeerUnreachable{peer.id});
      }
    }
    // Only leaders send any. They say which with each heartbeat.
    if (state_.role != Role::kLeader) snapshotter_.Retain({});
  }
  // An idle node writes no log, so only a snapshot that succeeds can end the error of one that has failed.
  const auto* const taken = std::get_if<input::SnapshotTaken>(&input_.event);
  if (taken != nullptr && !storage_.ok() && !state_.storage.failing && !applier_.is_full() &&
      !snapshotter_.restoring()) {
    if (taken->ok) {
      OnStorage(absl::OkStatus());
    } else {
      RetryStorageLater();
    }
  }
  input_payloads_.clear();
  if (stopped_.ok() && ShowsResignation(input_.event, state_)) HastenElection();
  if (!confirming_.empty()) FinishConfirmations();
  if (holds_transfers_) ReleaseHeldTransfers();
  if (std::holds_alternative<input::HeartbeatTimeout>(input_.event)) HandOverIfReplaying();
  if (std::holds_alternative<input::QuorumCheckTimeout>(input_.event)) HandOverIfUnfit();
  if (const auto* done = std::get_if<input::WriteDone>(&input_.event)) FreeSends(done->write_id, true);
  if (const auto* failed = std::get_if<input::WriteFailed>(&input_.event)) FreeSends(failed->write_id, false);
  if (const auto* cancel = std::get_if<input::Cancel>(&input_.event)) {
    // What the core no longer knows has been done, or waits to be applied, or has not reached it yet.
    Finish(cancel->request_id, {absl::UnknownError("it may have happened, or may yet: withdrawn by the caller"),
                                effect::Reason::kCancelled, state_.leader, 0, ""});
  }
}

// Repeats the writes that the core does not, so that an idle node becomes healthy again together with its disk.
void Driver::RetryStorageLater() {
  // All retries of one period are due at its end, so they lead to one attempt.
  const int64_t period = kElectionTimeoutsPerStorageRetry * options_.election_timeout_micros;
  host_.scheduler.RunAfter(period - ReadClock().micros % period, lifetime_.Guard([this] {
    if (!stopped_.ok() || storage_.ok() || state_.storage.failing) return;
    writes_.RetryCompaction();
    TakeSnapshot();
    ScheduleTurn();
  }));
}

// A heartbeat carries the leader's commit index as far as this log reaches. Until that index is in the leader's own
// term, more may have been committed than the leader knows.
void Driver::FindCatchUpIndex() {
  const auto* const receive = std::get_if<input::Receive>(&input_.event);
  const bool is_heartbeat = receive != nullptr && std::holds_alternative<Heartbeat>(receive->message.body) &&
                            receive->message.source == state_.leader;
  if ((is_heartbeat || state_.role == Role::kLeader) && state_.log.TermAt(state_.commit_index) == state_.current_term) {
    catch_up_index_ = state_.commit_index;
  }
}

// Finds out which entries the payloads that came with the input are of.
void Driver::AssignPayloads(std::vector<Payload> payloads, Index last_before) {
  if (payloads.empty()) return;
  auto payload = payloads.begin();
  const auto assign = [&](Index index, const EntryMeta& entry) {
    if (entry.kind == EntryKind::kCommand && payload != payloads.end()) {
      input_payloads_.push_back({{index, entry.term}, std::move(*payload++)});
    }
  };
  if (const auto* receive = std::get_if<input::Receive>(&input_.event)) {
    const Message& message = receive->message;
    if (const auto* append = std::get_if<AppendEntries>(&message.body)) {
      Index index = append->previous.index;
      for (const EntryMeta& entry : append->entries) assign(++index, entry);
    } else {
      input_payloads_.push_back({{}, std::move(*payload)});  // A snapshot's chunk.
    }
  } else if (const auto* loaded = std::get_if<input::EntriesLoaded>(&input_.event)) {
    const bool there = loaded->first >= state_.log.first_index() && loaded->last <= state_.log.last_index();
    for (Index index = loaded->first; there && index <= loaded->last; ++index) assign(index, state_.log.At(index));
  } else {
    // Those accepted are the first ones, and the first commands behind what the log had.
    for (Index index = last_before + 1; index <= state_.log.last_index(); ++index) assign(index, state_.log.At(index));
  }
}

void Driver::Stop(absl::Status why) {
  if (!stopped_.ok()) return;
  stopped_ = std::move(why);
  leadership_.End();
  election_timer_.Stop();
  heartbeat_timer_.Stop();
  quorum_check_timer_.Stop();
  outcome_timer_.Stop();
  applier_.Stop();
  exporter_.Stop();
  if (append_queue_ != nullptr) append_queue_->Clear();
  inputs_.clear();
  proposed_.clear();
  lookups_.clear();
  committed_.clear();
  cache_.Clear(state_.log.last_index());
  cache_share_.Set(0);
  requests_.EndAll(absl::UnknownError("it may have happened: this node has stopped, see its log"),
                   effect::Reason::kHalted);
  if (observer_ != nullptr) observer_->OnStopped(stopped_);
}

// ---- From the network ----------------------------------------------------------------------------------

void Driver::Receive(Envelope envelope) {
  if (!turn_scheduled_) Prefetch();
  if (envelope.group != options_.group) return;
  const Message& message = envelope.message;
  if (envelope.former_lease_micros > 0 && MakesLeader(message.body)) {
    const int64_t delay = std::exchange(envelope.former_lease_micros, 0);
    host_.scheduler.RunAfter(delay, lifetime_.Guard([this, envelope] { Receive(envelope); }));
    return;
  }
  if (envelope.allows_early_election) released_term_ = std::max(released_term_, message.term);
  if (std::holds_alternative<HeartbeatReply>(message.body) ||
      std::holds_alternative<AppendEntriesReply>(message.body)) {
    if (state_.configuration().IsMember(message.source)) peer_activity_.OnResponse(message.source);
    if (std::holds_alternative<HeartbeatReply>(message.body))
      peer_activity_.SetBehind(message.source, envelope.is_behind);
  }
  // This is backpressure: the leader takes the message for lost, and sends the entries again after later heartbeats.
  const auto* const append = std::get_if<AppendEntries>(&message.body);
  if (append != nullptr && !append->entries.empty() && backlog_.is_full()) return;
  if (TellsForm(message.body)) {
    // A node without checkpoints need not remember that a peer has none either.
    if (checkpoint_form_.empty() && envelope.checkpoint_form.empty()) {
      checkpoint_forms_.erase(message.source);
    } else {
      checkpoint_forms_[message.source] = std::move(envelope.checkpoint_form);
    }
  }
  Enqueue(input::Receive{std::move(envelope.message)}, std::move(envelope.payloads));
}

// A heartbeat's answer does, which comes all the time, and what is answered to entries by whoever lacks those before.
bool Driver::TellsForm(const MessageBody& body) {
  const auto* const reply = std::get_if<AppendEntriesReply>(&body);
  return std::holds_alternative<HeartbeatReply>(body) || (reply != nullptr && !reply->accepted);
}

bool Driver::Takes(NodeId member, const std::string& form) const {
  const auto at = checkpoint_forms_.find(member);
  return at != checkpoint_forms_.end() && at->second == form;
}

// One that has said nothing may be gone for good, and somebody is about to take its place.
bool Driver::MayGiveCheckpoints() const {
  const NodeSet members = state_.configuration().Members();
  return !checkpoint_form_.empty() && std::all_of(members.begin(), members.end(), [this](NodeId member) {
    return member == options_.id || !checkpoint_forms_.contains(member) || Takes(member, checkpoint_form_);
  });
}

void Driver::LoseContact(NodeId peer) {
  peer_activity_.OnContactLost(peer);
  Enqueue(input::PeerUnreachable{peer});
}

void Driver::OnPeerGone(NodeId peer) {
  if (!stopped_.ok() || peer != state_.leader) return;
  timeouts_->OnLeaderGone();
  HastenElection();
}

void Driver::HastenElection() {
  if (!timeouts_->Hasten(state_, /*is_released=*/released_term_ == state_.current_term)) return;
  SetElectionTimer(timeouts_->BeginElectionTimer(DrawElectionTimeout(), state_));
}

}  // namespace lockstep::runtime
