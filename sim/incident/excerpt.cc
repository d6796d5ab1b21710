#include "sim/incident/excerpt.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace lockstep::sim {
namespace {

// The excerpt looks for a calm moment this long before its interval, and moves to a later one at most this often.
constexpr int64_t kLeadInMicros = 60'000'000;
constexpr int64_t kBeginEveryMicros = 200'000;
// The first client requests are kept although no election depends on them, because a violation may.
constexpr uint64_t kRequestsKept = 100;
// This many events before a violation keep all of their indexes.
constexpr size_t kLatestCues = 32;

bool IsRecordedAfter(const Happened& happened) {
  const RecordedEventKind next = happened.next->kind;
  return happened.moment.kind != RecordedEventKind::kLost &&
         (next == RecordedEventKind::kStep || next == RecordedEventKind::kNote);
}

// Returns true if the event matters only through its effect on the node's standing.
bool IsImpliedByStanding(const Event& event) {
  return std::holds_alternative<input::Propose>(event) || std::holds_alternative<input::WriteDone>(event) ||
         std::holds_alternative<input::Cancel>(event) || std::holds_alternative<input::Applied>(event);
}

}  // namespace

Directive ScenarioLine(Verb verb, uint32_t node, uint64_t number, std::string word) {
  Directive directive;
  directive.verb = verb;
  if (node != 0) directive.nodes = {node};
  directive.number = number;
  directive.word = std::move(word);
  return directive;
}

Excerpt::Excerpt(const Incident& incident, int64_t from_micros, int64_t until_micros)
    : incident_(incident), from_micros_(from_micros), until_micros_(until_micros) {
  transcriber_.TakeScript();
}

std::map<uint32_t, uint32_t> Excerpt::numbers() const {
  std::map<uint32_t, uint32_t> numbers;
  for (const auto& [member, server] : servers_) numbers[member] = server.number;
  return numbers;
}

Excerpt::Server& Excerpt::ServerOf(NodeId id) {
  const auto [server, is_new] = servers_.try_emplace(id.number);
  if (is_new) server->second = {.number = static_cast<uint32_t>(servers_.size()), .incarnation = id.incarnation};
  return server->second;
}

NodeId Excerpt::Named(NodeId id) {
  if (id == kNoNode) return id;
  const Server& server = ServerOf(id);
  return {server.number, id.incarnation - std::min(id.incarnation, server.incarnation)};
}

Event Excerpt::Named(Event event) {
  std::visit(
      [this]<typename Type>(Type& what) {
        if constexpr (std::is_same_v<Type, input::Receive>) {
          what.message.source = Named(what.message.source);
          what.message.dest = Named(what.message.dest);
        } else if constexpr (std::is_same_v<Type, input::ProposeConfiguration>) {
          for (MemberChange& member : what.change.members) member.node = Named(member.node);
        } else if constexpr (std::is_same_v<Type, input::TransferLeadership>) {
          what.target = Named(what.target);
        } else if constexpr (std::is_same_v<Type, input::PeerUnreachable>) {
          what.peer = Named(what.peer);
        }
      },
      event);
  return event;
}

Standing Excerpt::StandingOf(const State& state) {
  return {.term = state.current_term,
          .voted_for = Named(state.voted_for).number,
          .role = state.role,
          .leader = Named(state.leader).number,
          .last = state.last_log(),
          .commit_index = state.commit_index,
          .durable_index = state.storage.durable_index,
          .is_saving_vote = state.storage.pending_vote_write != 0};
}

// Returns the most advanced state of a running member if a scenario can start now, and otherwise null. It can if no
// election or membership change is in progress, and all that know a leader agree on one that is still in office.
const State* Excerpt::CalmReference() const {
  const State* reference = nullptr;
  const auto rank = [](const State& state) {
    return std::tuple(state.role == Role::kLeader, state.leader != kNoNode, state.commit_index,
                      !state.configuration().voters.empty());
  };
  for (const size_t at : running_) {
    const State& state = incident_.members()[at].state();
    if (reference == nullptr || rank(state) > rank(*reference)) reference = &state;
  }
  if (reference == nullptr || reference->configuration().voters.empty() || reference->configuration().joint()) {
    return nullptr;
  }
  const bool is_led = reference->leader != kNoNode;
  if (is_led &&
      (reference->log.configuration().index > reference->commit_index ||
       reference->log.TermAt(reference->commit_index) != reference->current_term || reference->transfer.has_value())) {
    return nullptr;
  }
  for (size_t at = 0; at < incident_.members().size(); ++at) {
    const State& state = incident_.members()[at].state();
    // A follower's belief counts only if the leader has recorded nothing so far.
    if (is_led && state.id == reference->leader && &state != reference) return nullptr;
    if (!running_.contains(at)) continue;
    if (state.role == Role::kCandidate || (is_led && state.current_term > reference->current_term)) return nullptr;
    if (state.leader != kNoNode && state.current_term != reference->current_term) return nullptr;
  }
  return reference;
}

void Excerpt::Begin(const State& reference, int64_t micros) {
  has_begun_ = true;
  begun_micros_ = micros;
  servers_.clear();
  kept_.clear();
  cues_.clear();
  requests_ = 0;
  configuration_ = reference.configuration();
  options_ = reference.options;
  commit_index_ = reference.commit_index;
  for (const NodeId id : configuration_.voters) ServerOf(id);
  for (const NodeId id : configuration_.learners) ServerOf(id);
  leader_ = Named(reference.leader).number;
  term_ = 0;
  for (const size_t at : running_) term_ = std::max(term_, incident_.members()[at].state().current_term);
  // The first kept entry of the leader's term stands for its no-op.
  kept_.insert(commit_index_);
  for (size_t at = 0; at < incident_.members().size(); ++at) {
    const State& state = incident_.members()[at].state();
    if (state.id == kNoNode || (!running_.contains(at) && !configuration_.Members().contains(state.id))) continue;
    ServerOf(state.id).has_run = true;
    ServerOf(state.id).is_running = running_.contains(at);
    BeginServer(state);
  }
}

void Excerpt::BeginServer(const State& state) {
  Server& server = ServerOf(state.id);
  server.first = server.latest = StandingOf(state);
  server.log = state.log;
  KeepTermChanges(state.log, commit_index_);
}

// Keeps the log's last entry, and the first entry of each term that begins above the index `after`.
void Excerpt::KeepTermChanges(const Log& log, Index after) {
  kept_.insert(log.last_index());
  for (Index last = log.last_index(); last > std::max(after, log.base_index());) {
    const Index first = log.FirstIndexFrom(log.At(last).term);
    if (first > after) kept_.insert(first);
    last = first - 1;
  }
}

void Excerpt::KeepIndexes(const Happened& happened) {
  const State& state = happened.state;
  const Event& event = happened.moment.input.event;
  if (happened.moment.kind != RecordedEventKind::kStep) return KeepTermChanges(state.log, commit_index_);
  const auto* receive = std::get_if<input::Receive>(&event);
  const auto* request = receive == nullptr ? nullptr : std::get_if<RequestVote>(&receive->message.body);
  if (request != nullptr) kept_.insert(request->last_log.index);
  if (request != nullptr || state.role != happened.role_before ||
      (std::holds_alternative<input::Propose>(event) && ++requests_ <= kRequestsKept)) {
    kept_.insert(state.log.last_index());
  }
  for (const Effect& effect : happened.effects) {
    const auto* append = std::get_if<effect::AppendLog>(&effect);
    for (size_t i = 0; append != nullptr && i < append->entries.size(); ++i) {
      if (append->entries[i].kind != EntryKind::kCommand) kept_.insert(append->first + i);
    }
  }
}

void Excerpt::KeepLatestIndexes() {
  for (const Cue& cue : cues_ | std::views::reverse | std::views::take(kLatestCues)) {
    kept_.insert({cue.standing.last.index, cue.standing.commit_index, cue.standing.durable_index});
    if (!cue.message.has_value()) continue;
    if (const auto* append = std::get_if<AppendEntries>(&cue.message->body)) {
      kept_.insert({append->previous.index, append->last_index(), append->commit_index});
    } else if (const auto* reply = std::get_if<AppendEntriesReply>(&cue.message->body)) {
      kept_.insert(reply->match_index);
    }
  }
}

void Excerpt::AddCue(const Happened& happened) {
  const State& state = happened.state;
  const RecordedEvent& recorded = happened.moment;
  Server& server = ServerOf(state.id);
  Cue cue{.node = Named(state.id), .standing = StandingOf(state), .is_last = !IsRecordedAfter(happened)};
  if (recorded.kind == RecordedEventKind::kStep) {
    cue.changes_members =
        state.role == Role::kLeader && std::any_of(happened.effects.begin(), happened.effects.end(), [](const auto& e) {
          return std::holds_alternative<effect::ConfigurationChanged>(e);
        });
    Event event = Named(recorded.input.event);
    if (auto* receive = std::get_if<input::Receive>(&event)) {
      cue.message = std::move(receive->message);
    } else if (std::holds_alternative<input::WriteFailed>(event)) {
      cue.lines = {ScenarioLine(Verb::kWrite, cue.node.number)};
      cue.lines[0].settings["fails"] = "";
    } else if (!IsImpliedByStanding(event) &&
               (!std::holds_alternative<input::Read>(event) || ++requests_ <= kRequestsKept)) {
      transcriber_.OnStep({0, 0, cue.node, Input{std::move(event), {}}, EffectSink(), 0, state});
      cue.lines = transcriber_.TakeScript().directives;
    }
  } else if (recorded.kind != RecordedEventKind::kNote) {
    const bool restarts = recorded.kind == RecordedEventKind::kStart && server.has_run;
    cue.kind = restarts ? Cue::Kind::kRestart : Cue::Kind::kResume;
    // A server that was down at the start has not changed since, so this state includes what its crash left unrecorded.
    const bool is_first = !server.is_running && cue.node.incarnation == 0 &&
                          std::ranges::none_of(cues_, [&](const Cue& other) { return other.node == cue.node; });
    if (is_first && state.current_term <= term_ && (restarts || !server.has_run)) BeginServer(state);
    // A server that has campaigned in the next term while it was not recorded had its older entries at the start.
    if (is_first && restarts && leader_ == 0 && state.current_term == term_ + 1 && state.voted_for == state.id) {
      Index last = state.log.FirstIndexFrom(state.current_term) - 1;
      if (state.log.base().term > term_) {
        last = 0;
        for (const auto& [member, other] : servers_) last = std::max(last, other.first.value_or(Standing()).last.index);
      }
      server.log = state.log;
      server.first = Standing{.term = term_, .last = {last, TermAt(server, last)}, .durable_index = last};
      kept_.insert(last);
    }
  }
  server.has_run = true;
  if (recorded.kind != RecordedEventKind::kNote) KeepIndexes(happened);
  const bool matters = cue.kind != Cue::Kind::kStep || cue.message.has_value() || !cue.lines.empty() || cue.is_last ||
                       cue.standing != server.latest;
  server.latest = cue.standing;
  if (matters) cues_.push_back(std::move(cue));
}

void Excerpt::Take(const Happened& happened) {
  const int64_t micros = happened.moment.time_micros;
  if (happened.state.id == kNoNode || micros > until_micros_) return;
  if (IsRecordedAfter(happened)) {
    running_.insert(happened.member);
  } else {
    running_.erase(happened.member);
  }
  if (happened.moment.kind == RecordedEventKind::kLost || micros < from_micros_ - kLeadInMicros) return;
  if (!has_begun_ || (micros < from_micros_ && micros >= begun_micros_ + kBeginEveryMicros)) {
    if (const State* reference = CalmReference()) return Begin(*reference, micros);
  }
  if (has_begun_) AddCue(happened);
}

// Returns the term of an entry in the server's first log. A compacted entry is committed, so its term is the latest
// that any log has at that index without exceeding the term of the server's snapshot.
Term Excerpt::TermAt(const Server& server, Index index) const {
  if (const std::optional<Term> term = server.log.TermAt(index)) return *term;
  Term latest = 0;
  for (const auto& [member, other] : servers_) {
    const Term term = other.log.TermAt(index).value_or(0);
    if (term <= server.log.base().term) latest = std::max(latest, term);
  }
  return latest == 0 ? server.log.base().term : latest;
}

// The setup ends where the leader's term begins, because only an election can create a leader.
std::vector<Directive> Excerpt::SetupLines() const {
  std::vector<Directive> lines = {ScenarioLine(Verb::kNodes, 0, servers_.size())};
  const size_t founders = configuration_.Members().size();
  if (founders != servers_.size()) lines.push_back(ScenarioLine(Verb::kFounders, 0, founders));
  if (!configuration_.learners.empty()) {
    lines.push_back(ScenarioLine(Verb::kLearners, 0, configuration_.learners.size()));
  }
  if (!options_.pre_vote) lines.push_back(ScenarioLine(Verb::kOption, 0, 0, "pre_vote"));
  if (!options_.check_quorum) lines.push_back(ScenarioLine(Verb::kOption, 0, 0, "check_quorum"));
  if (options_.defers_to_rivals) lines.push_back(ScenarioLine(Verb::kOption, 0, 1, "defers_to_rivals"));
  // A server whose state is unknown is assumed to have the committed entries.
  const Server* most_committed = nullptr;
  for (const auto& [member, server] : servers_) {
    if (server.is_running && server.first->commit_index == commit_index_) most_committed = &server;
  }
  for (const auto& [member, server] : servers_) {
    const bool is_known = server.first.has_value();
    if (!is_known && server.number > founders) continue;
    const Server& source = is_known ? server : *most_committed;
    const Index last = is_known ? server.first->last.index : commit_index_;
    Directive log = ScenarioLine(Verb::kLog, server.number);
    Term last_term = 0;
    for (const Index index : kept_) {
      if (index > last) break;
      const Term term = std::max(last_term, TermAt(source, index));
      if (leader_ != 0 && term >= term_) break;
      last_term = term;
      log.words.push_back(absl::StrCat(term));
    }
    if (!log.words.empty()) lines.push_back(std::move(log));
    const bool elects = leader_ != 0 && source.first->term >= term_;
    const Term term = elects ? term_ - 1 : source.first->term;
    if (term > last_term) lines.push_back(ScenarioLine(Verb::kTerm, server.number, term));
    if (is_known && !elects && server.first->voted_for != 0) {
      lines.push_back(ScenarioLine(Verb::kVote, server.number, 0, absl::StrCat(server.first->voted_for)));
    }
  }
  lines.push_back(ScenarioLine(Verb::kLenient));
  return lines;
}

Cast Excerpt::TakeCast() {
  kept_.erase(0);
  const std::vector<Index> kept(kept_.begin(), kept_.end());
  const auto renumber = [&kept](Index& index) {
    index = static_cast<Index>(std::ranges::upper_bound(kept, index) - kept.begin());
  };
  const auto renumbered = [&renumber](Standing standing) {
    for (Index* index : {&standing.last.index, &standing.commit_index, &standing.durable_index}) renumber(*index);
    return standing;
  };
  Cast cast{.setup = SetupLines(), .leader = leader_, .cues = std::move(cues_)};
  for (const auto& [member, server] : servers_) {
    if (server.first.has_value()) cast.standing[server.number] = renumbered(*server.first);
    if (server.is_running) cast.running.insert(server.number);
  }
  if (leader_ != 0) cast.standing.try_emplace(leader_, Standing{.term = term_, .role = Role::kLeader});
  for (Cue& cue : cast.cues) {
    cue.standing = renumbered(cue.standing);
    if (!cue.message.has_value()) continue;
    if (auto* request = std::get_if<RequestVote>(&cue.message->body)) renumber(request->last_log.index);
    if (auto* append = std::get_if<AppendEntries>(&cue.message->body)) {
      Index last = append->last_index();
      for (Index* index : {&last, &append->previous.index, &append->commit_index}) renumber(*index);
      append->entries.resize(last - append->previous.index);
    } else if (auto* reply = std::get_if<AppendEntriesReply>(&cue.message->body)) {
      renumber(reply->match_index);
    }
  }
  return cast;
}

}  // namespace lockstep::sim
