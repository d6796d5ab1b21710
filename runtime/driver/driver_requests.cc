// Callers' requests: how they come in, and how each of them ends.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/limits.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {
namespace {

// A turn asks the state machine for about so long, before votes, heartbeats and the log have theirs. The clock is read
// after so many questions.
constexpr int64_t kLookupMicros = 10'000;
constexpr size_t kLookupsAtOnce = 16;
// On its own thread: commands wait for so many.
constexpr size_t kLookupsInBackground = 64;

absl::StatusOr<std::string> LookUp(StateMachine& machine, std::string_view query) {
  return CatchExceptions("Lookup", [&] { return machine.Lookup(query); });
}

}  // namespace

absl::StatusOr<RequestId> Driver::Ask(Request request) {
  if (!stopped_.ok()) {
    return absl::FailedPreconditionError(absl::StrCat("this node has stopped: ", std::string(stopped_.message())));
  }
  return requests_.Add(std::move(request));
}

absl::StatusOr<RequestId> Driver::Propose(SharedBytes command, AnswerDone done) {
  return AddProposal(std::move(command), Request{.done = std::move(done)});
}

absl::StatusOr<RequestId> Driver::ProposeRepeatable(SharedBytes command, AnswerDone done) {
  return AddProposal(std::move(command), Request{.done = std::move(done), .is_repeatable = true});
}

absl::StatusOr<RequestId> Driver::AddProposal(SharedBytes command, Request request) {
  if (backlog_.is_full() && state_.role == Role::kLeader && stopped_.ok()) {
    return absl::ResourceExhaustedError("too many committed entries wait for the state machine: try again later");
  }
  request.kind = RequestKind::kProposal;
  request.bytes = command.size();
  const auto id = Ask(std::move(request));
  if (!id.ok()) return id;
  command = log_clock_.Time(state_, std::move(command));
  const auto bytes = static_cast<uint32_t>(command.size());
  proposed_bytes_ += bytes;
  proposed_.push_back({{*id, bytes}, MakePayload(std::move(command))});
  ScheduleTurn();
  return id;
}

absl::StatusOr<RequestId> Driver::Read(std::string query, ReadLevel level, AnswerDone done) {
  const uint64_t bytes = query.size();
  const auto id = Ask({RequestKind::kRead, bytes, std::move(query), std::move(done)});
  if (!id.ok()) return id;
  if (level == ReadLevel::kStale) {
    lookups_.push_back({.id = *id, .is_stale = true});
    ScheduleTurn();
  } else {
    const bool lease = level == ReadLevel::kLease && options_.serves_lease_reads;
    Enqueue(input::Read{*id, lease ? input::ReadMode::kLease : input::ReadMode::kReadIndex});
  }
  return id;
}

absl::StatusOr<RequestId> Driver::ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) {
  const size_t members = state_.configuration().Members().size() + change.members.size();
  if (members > kMembersMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a change that may lead to ", members, " members, at most ", kMembersMax, " can be"));
  }
  const auto id = Ask({RequestKind::kOther, 0, "", std::move(done)});
  if (id.ok()) Enqueue(input::ProposeConfiguration{*id, change});
  return id;
}

absl::StatusOr<RequestId> Driver::AwaitCurrentState(AnswerDone done) {
  const auto id = Ask({RequestKind::kOther, 0, "", std::move(done)});
  if (id.ok()) Enqueue(input::Read{*id, input::ReadMode::kReadIndex});
  return id;
}

absl::StatusOr<RequestId> Driver::ConfirmLeader(AnswerDone done) {
  auto id = AwaitCurrentState(std::move(done));
  if (id.ok()) confirming_.push_back(*id);
  return id;
}

// The core holds a confirmed read until its index is applied, which a confirmation does not need.
void Driver::FinishConfirmations() {
  for (const RequestId id : std::exchange(confirming_, {})) {
    if (requests_.Find(id) == nullptr) continue;
    if (std::ranges::count(state_.confirmed_reads, id, &ConfirmedRead::request_id) == 0) {
      confirming_.push_back(id);
      continue;
    }
    Enqueue(input::Cancel{id});
    Finish(id, {.leader = state_.leader});
  }
}

void Driver::VisitUnapplied(absl::FunctionRef<bool(std::string_view command)> visit) const {
  // Until a log has an entry of the current term, it may differ from the leader's.
  if (!stopped_.ok() || state_.last_log().term != state_.current_term || snapshotter_.restoring()) return;
  for (Index index = applier_.applied() + 1; index <= state_.log.last_index(); ++index) {
    const Payload* const payload = cache_.Find(index);
    if (payload == nullptr || index < state_.log.first_index()) return;
    if (state_.log.At(index).kind == EntryKind::kCommand && !visit(payload->bytes.view())) return;
  }
}

absl::StatusOr<RequestId> Driver::ExportState(Index index, std::shared_ptr<StateSink> sink, AnswerDone done) {
  const auto id = Ask({RequestKind::kOther, 0, "", std::move(done)});
  if (!id.ok()) return id;
  exporter_.Add({index, std::move(sink), [this, id = *id](const absl::StatusOr<Index>& exported) {
                   if (wants_snapshot_) TakeSnapshot();
                   Finish(id, {.status = exported.status(), .leader = state_.leader, .index = exported.value_or(0)});
                 }});
  return id;
}

void Driver::Cancel(RequestId id) {
  if (requests_.Find(id) != nullptr) Enqueue(input::Cancel{id});
}

void Driver::TakeSnapshot() {
  const Index applied = applier_.applied();
  // The core ignores a snapshot of entries that it does not know to be applied, yet the store would drop the last one.
  const bool is_ahead_of_core = !applier_.idle() && applied > state_.applied_index;
  // Of a state within a command there is none: once that is whole.
  wants_snapshot_ =
      !applier_.is_whole() || is_ahead_of_core || (exporter_.is_running() && host_.machine.durable() == nullptr);
  const bool possible = stopped_.ok() && !wants_snapshot_ && !snapshotter_.taking() && !snapshotter_.restoring() &&
                        applied > state_.snapshot.last_included.index && applied >= state_.log.base_index();
  if (!possible) return;
  applied_bytes_ = 0;
  snapshotter_.Take({applied, *state_.log.TermAt(applied)}, state_.log.ConfigurationAt(applied));
}

// The snapshot is a state on disk, and `peer` needs it. Until there is an image or a checkpoint, the core asks again.
void Driver::TakeImage(NodeId peer) {
  const Index applied = applier_.applied();
  if (!applier_.is_whole() || snapshotter_.restoring() || applied < state_.log.base_index()) return;
  if (MayGiveCheckpoints() && Takes(peer, checkpoint_form_)) return snapshotter_.TakeCheckpoint(peer);
  snapshotter_.TakeImage({applied, *state_.log.TermAt(applied)}, state_.log.ConfigurationAt(applied), peer);
}

// ---- Outcomes ------------------------------------------------------------------------------------------

void Driver::Do(effect::Outcome& outcome) {
  const Request* request = requests_.Find(outcome.request_id);
  if (request == nullptr) return;  // Withdrawn, or not a caller's.
  if (outcome.kind == effect::OutcomeKind::kDone && request->kind == RequestKind::kProposal) {
    LOCKSTEP_CHECK(outcome.index > applier_.applied());
    committed_[outcome.index] = outcome.request_id;
    return;
  }
  if (outcome.kind == effect::OutcomeKind::kDone && request->kind == RequestKind::kRead) {
    lookups_.push_back({outcome.request_id, outcome.lease_until_micros, state_.current_term});
    return;
  }
  if (!AwaitsOutcome(outcome, *request)) Finish(outcome.request_id, AnswerOf(outcome));
}

void Driver::AnswerLookups() {
  if (snapshotter_.restoring()) return;
  if (calls_.has_thread()) return AskInBackground();
  // An answer may bring new questions: those are for the next turn.
  std::vector<Lookup> lookups = std::exchange(lookups_, {});
  int64_t until = 0;
  for (size_t i = 0; i < lookups.size(); ++i) {
    if (i > 0 && i % kLookupsAtOnce == 0) {
      const int64_t now = ReadClock().micros;
      if (until != 0 && now >= until) {
        lookups_.insert(lookups_.begin(), lookups.begin() + static_cast<std::ptrdiff_t>(i), lookups.end());
        return ScheduleTurn();
      }
      if (until == 0) until = now + kLookupMicros;
    }
    const Lookup& lookup = lookups[i];
    const Request* request = requests_.Find(lookup.id);
    if (request == nullptr) continue;
    if (host_.machine.data() != nullptr) {
      const auto done = lifetime_.Guard([this, lookup](absl::StatusOr<std::string> reply) {
        if (requests_.Find(lookup.id) != nullptr) AnswerLookup(lookup, std::move(reply));
      });
      if (host_.machine.StartLookup(request->query, done)) continue;
    }
    AnswerLookup(lookup, LookUp(host_.machine, request->query));
  }
}

void Driver::AskInBackground() {
  // Withdrawn reads would pile up behind a call that does not return.
  if (lookups_.size() > 2 * requests_.size()) {
    std::erase_if(lookups_, [this](const Lookup& lookup) { return requests_.Find(lookup.id) == nullptr; });
  }
  if (!asking_.empty() || lookups_.empty()) return;
  struct Asked {
    std::vector<std::string> queries;
    std::vector<absl::StatusOr<std::string>> replies;
  };
  const auto asked = std::make_shared<Asked>();
  size_t taken = 0;
  for (; taken < lookups_.size() && asking_.size() < kLookupsInBackground; ++taken) {
    const Request* request = requests_.Find(lookups_[taken].id);
    if (request == nullptr) continue;
    asking_.push_back(lookups_[taken]);
    asked->queries.push_back(request->query);
  }
  lookups_.erase(lookups_.begin(), lookups_.begin() + static_cast<std::ptrdiff_t>(taken));
  if (asking_.empty()) return;
  calls_.Run(
      [&machine = host_.machine, asked] {
        // This is only a hint. One bad query must not fail the others.
        CatchExceptions("ExpectLookups", [&] {
          machine.ExpectLookups(asked->queries);
          return absl::OkStatus();
        }).IgnoreError();
        for (const std::string& query : asked->queries) asked->replies.push_back(LookUp(machine, query));
        return absl::OkStatus();
      },
      // Its calls are told in their order, so what is applied now is what the replies are of.
      lifetime_.Guard([this, asked](const absl::Status&) {
        const std::vector<Lookup> lookups = std::exchange(asking_, {});
        for (size_t i = 0; i < lookups.size(); ++i) AnswerLookup(lookups[i], std::move(asked->replies[i]));
        if (!lookups_.empty()) ScheduleTurn();
      }));
}

void Driver::AnswerLookup(const Lookup& lookup, absl::StatusOr<std::string> reply) {
  if (lookup.lease_until_micros != 0 && !LeaseHolds(lookup)) {
    Enqueue(input::Read{lookup.id, input::ReadMode::kReadIndex});
    return;
  }
  Answer answer{reply.status(), effect::Reason::kNone, state_.leader, applier_.applied(), ""};
  if (reply.ok()) answer.reply = *std::move(reply);
  Finish(lookup.id, std::move(answer));
}

// Time has passed while the state machine was asked, and other inputs of the turn came first: a leader that has told
// another node to campaign, or has stepped down, promises nothing any more.
bool Driver::LeaseHolds(const Lookup& lookup) const {
  const bool leads = state_.role == Role::kLeader && state_.current_term == lookup.term;
  const Now now = ReadClock();
  return leads && !state_.leading.lease_revoked && now.micros + now.error_micros < lookup.lease_until_micros;
}

void Driver::OnReply(Index index, std::string reply) {
  const auto at = committed_.find(index);
  if (at == committed_.end()) return;
  const RequestId id = at->second;
  committed_.erase(at);
  Finish(id, {absl::OkStatus(), effect::Reason::kNone, state_.leader, index, std::move(reply)});
}

void Driver::OnApplied(Index last) {
  log_clock_.OnApplied(state_, last);
  Enqueue(input::Applied{last});
  const bool is_time = options_.snapshot_log_bytes != 0 && applied_bytes_ >= options_.snapshot_log_bytes &&
                       !snapshotter_.IsLogStillSmall(last - state_.snapshot.last_included.index);
  if (wants_snapshot_ || is_time) TakeSnapshot();
  snapshotter_.OnApplierIdle();
}

void Driver::OnRestored(const Snapshot& snapshot) {
  const Index last = snapshot.last_included.index;
  applier_.Restored(last);
  applied_bytes_ = 0;
  cache_.Clear(last);
  while (!committed_.empty() && committed_.begin()->first <= last) {
    const auto [index, id] = *committed_.begin();
    committed_.erase(committed_.begin());
    Finish(id, {absl::UnknownError("it has happened, but its reply is not known here: a snapshot overtook it"),
                effect::Reason::kLeadershipLost, state_.leader, index, ""});
  }
}

void Driver::Finish(RequestId id, Answer answer) {
  const std::optional<Request> request = requests_.Take(id);
  if (request.has_value()) request->done(std::move(answer));
}

void Driver::OnStorage(const absl::Status& status) {
  if (status.code() == storage_.code()) return;
  storage_ = status;
  if (observer_ != nullptr) observer_->OnStorage(status);
}

}  // namespace lockstep::runtime
