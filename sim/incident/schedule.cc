#include "sim/incident/schedule.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "core/fingerprint.h"
#include "sim/shrink/events.h"
#include "sim/shrink/lines.h"

namespace lockstep::sim {
namespace {

constexpr uint32_t kServersOfAFile = 7;
// An exported scenario reproduces elections and logs, and needs few client requests. It keeps the first kRequestsMin
// requests, and after that one request per kRequestMicros.
constexpr uint64_t kRequestsMin = 100;
constexpr int64_t kRequestMicros = 10'000;
// This id stands for a disk write that no recording contains, but that the exported scenario needs.
constexpr WriteId kUnrecorded = UINT64_MAX;
// Class Schedules tries to export the events of a time interval as a scenario, and halves the interval if that
// fails. The shortest length that it tries is the requested length divided by this number.
constexpr int64_t kShortest = 8;

Directive Line(Verb verb, uint32_t node, uint64_t number = 0, std::string word = "") {
  Directive directive;
  directive.verb = verb;
  if (node != 0) directive.nodes = {node};
  directive.number = number;
  directive.word = std::move(word);
  return directive;
}

// Returns the server that the directive (one line of a scenario file) affects.
uint32_t ServerOf(const Directive& directive) {
  if (directive.nodes.empty()) return 0;
  return directive.verb == Verb::kDeliver ? directive.nodes[1] : directive.nodes[0];
}

// Moves each crash directive back to just after its node's last event before the crash. A recording reveals a crash
// only when the node restarts, so the directive was initially placed at the restart.
void MoveCrashes(std::vector<Directive>& lines) {
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].verb != Verb::kCrash) continue;
    size_t to = i;
    while (to > 1 && ServerOf(lines[to - 1]) != ServerOf(lines[i])) --to;
    std::rotate(lines.begin() + static_cast<ptrdiff_t>(to), lines.begin() + static_cast<ptrdiff_t>(i),
                lines.begin() + static_cast<ptrdiff_t>(i) + 1);
  }
}

}  // namespace

// ---- An incident's milestones: leader changes, restarts and membership changes -------------------------

std::string ToString(const std::vector<Milestone>& milestones) {
  std::string text;
  for (const Milestone& milestone : milestones) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", "node ", milestone.server);
    switch (milestone.kind) {
      case Milestone::Kind::kLeads:
        absl::StrAppend(&text, " leads in term ", milestone.term);
        break;
      case Milestone::Kind::kLeadsNoMore:
        absl::StrAppend(&text, " steps down");
        break;
      case Milestone::Kind::kStartsAgain:
        absl::StrAppend(&text, " starts again");
        break;
      case Milestone::Kind::kChangesMembers:
        absl::StrAppend(&text, " changes the members");
        break;
    }
  }
  return text.empty() ? "nothing" : text;
}

void Milestones::Started(uint32_t server) {
  const auto [leads, is_first] = leads_.try_emplace(server, 0);
  if (!is_first) all_.push_back({Milestone::Kind::kStartsAgain, server, 0});
  leads->second = 0;
}

void Milestones::Leads(uint32_t server, Term term) {
  Term& leads = leads_[server];
  if (leads != 0 && leads != term) all_.push_back({Milestone::Kind::kLeadsNoMore, server, leads});
  if (term != 0 && leads != term) all_.push_back({Milestone::Kind::kLeads, server, term});
  leads = term;
}

void Milestones::Stepped(uint32_t server, const State& state, const EffectSink& effects) {
  const Term term = state.role == Role::kLeader ? state.current_term : 0;
  Leads(server, term);
  if (term == 0) return;
  for (const Effect& effect : effects) {
    if (!std::holds_alternative<effect::ConfigurationChanged>(effect)) continue;
    all_.push_back({Milestone::Kind::kChangesMembers, server, term});
  }
}

// ---- Transcribing the incident -------------------------------------------------------------------------

Schedule::Schedule(const Incident& incident, int64_t from_micros, int64_t until_micros)
    : incident_(incident), from_micros_(from_micros), until_micros_(until_micros), transcriber_(Scenario()) {}

Schedule::Server& Schedule::ServerOf(NodeId id) {
  const auto [server, is_new] = servers_.try_emplace(id.number);
  if (is_new) server->second = {static_cast<uint32_t>(servers_.size()), id.incarnation, false, std::nullopt};
  return server->second;
}

NodeId Schedule::Named(NodeId id) {
  if (id == kNoNode) return id;
  const Server& server = ServerOf(id);
  return {server.number, id.incarnation - std::min(id.incarnation, server.incarnation)};
}

Event Schedule::Named(const Event& event) {
  Event named = event;
  std::visit(
      [this](auto& what) {
        using Type = std::decay_t<decltype(what)>;
        if constexpr (std::is_same_v<Type, input::Receive>) {
          what.message.source = Named(what.message.source);
          what.message.dest = Named(what.message.dest);
        } else if constexpr (std::is_same_v<Type, input::ProposeConfiguration>) {
          for (MemberChange& member : what.change.members) member.node = Named(member.node);
        } else if constexpr (std::is_same_v<Type, input::TransferLeadership>) {
          what.target = Named(what.target);
        } else if constexpr (std::is_same_v<Type, input::PeerUnreachable>) {
          what.peer = Named(what.peer);
        } else if constexpr (std::is_same_v<Type, input::Propose>) {
          if (what.proposals.size() > 1) what.proposals.resize(1);
        }
      },
      named);
  return named;
}

// Sets up the initial cluster. It does nothing until some member knows the configuration.
void Schedule::Begin() {
  const State* newest = nullptr;
  const State* led = nullptr;  // Among the members that know a leader, this is the state with the highest term.
  for (const Member& member : incident_.members()) {
    const State& state = member.state();
    if (state.id == kNoNode || state.configuration().voters.empty()) continue;
    term_ = std::max(term_, state.current_term);
    if (newest == nullptr || state.commit_index > newest->commit_index) newest = &state;
    if (state.leader != kNoNode && (led == nullptr || state.current_term > led->current_term)) led = &state;
  }
  if (led != nullptr) newest = led;
  if (newest == nullptr) return;
  has_begun_ = true;
  options_ = newest->options;
  const Configuration& members = newest->configuration();
  for (const NodeId id : members.Members()) {
    if (members.IsVoter(id)) ServerOf(id);
  }
  for (const NodeId id : members.learners) ServerOf(id);
  founders_ = static_cast<uint32_t>(servers_.size());
  learners_ = static_cast<uint32_t>(members.learners.size());
  for (const Member& member : incident_.members()) {
    if (member.id() != kNoNode) BeginServer(ServerOf(member.id()), member.state());
  }
  if (led == nullptr) return;
  leader_ = ServerOf(led->leader).number;
  term_ = led->current_term;
  milestones_.Leads(leader_, term_);
}

void Schedule::BeginServer(Server& server, const State& state) {
  server.has_begun = true;
  // `term_` is the term in which the exported scenario starts. A server whose recording begins late may already
  // have log entries from a later term. In that case the recorded state cannot be used as the server's initial
  // state in the scenario.
  if (state.log.last_term() <= term_) server.state = state;
  transcriber_.OnStart({0, Named(state.id), DurableState(), state, EffectSink()});
  milestones_.Started(server.number);
}

void Schedule::OnFinding(const Finding& finding) {
  if (finding.time_micros < from_micros_ || finding.time_micros > until_micros_ || finding_.has_value()) return;
  finding_ = finding;
}

void Schedule::OnMoment(const Happened& happened) {
  const RecordedEvent& recorded = happened.moment;
  const NodeId id = happened.state.id;
  if (is_over_ || id == kNoNode || recorded.time_micros < from_micros_ || recorded.time_micros > until_micros_) return;
  if (!has_begun_) return Begin();
  Server& server = ServerOf(id);
  if (!server.has_begun) {
    BeginServer(server, happened.state);
  } else if (recorded.kind == RecordedEventKind::kStart) {
    transcriber_.OnCrash({0, Named(id)});
    transcriber_.OnStart({0, Named(id), DurableState(), happened.state, happened.effects});
    milestones_.Started(server.number);
  } else if (recorded.kind == RecordedEventKind::kStep) {
    TakeStep(happened);
  }
  // A property violation is reported (OnFinding) before the event that caused it reaches this function. So if
  // `finding_` is set, the current event caused the violation, and the scenario ends here.
  is_over_ = finding_.has_value();
}

// Returns true if the event is a client request that can be left out of the exported scenario to keep it short.
// That applies to cancellations and, after the first few requests, to proposals and reads that closely follow
// the last one kept.
bool Schedule::IsOneOfMany(const Happened& happened) {
  const Event& event = happened.moment.input.event;
  if (std::holds_alternative<input::Cancel>(event)) return true;
  if (!std::holds_alternative<input::Propose>(event) && !std::holds_alternative<input::Read>(event)) return false;
  if (++requests_ > kRequestsMin && happened.moment.time_micros < last_request_micros_ + kRequestMicros) return true;
  last_request_micros_ = happened.moment.time_micros;
  return false;
}

void Schedule::TakeStep(const Happened& happened) {
  const NodeId node = Named(happened.state.id);
  milestones_.Stepped(node.number, happened.state, happened.effects);
  for (const Effect& effect : happened.effects) {
    const auto* send = std::get_if<effect::Send>(&effect);
    if (send != nullptr) sent_.insert(FingerprintOf(send->message).low);
  }
  if (IsOneOfMany(happened)) return;
  const auto* receive = std::get_if<input::Receive>(&happened.moment.input.event);
  if (receive != nullptr) TakeMessage(receive->message, happened);
  const Input input{Named(happened.moment.input.event), happened.moment.input.now};
  transcriber_.OnStep({0, 0, node, input, happened.effects, happened.effects.size(), happened.state});
}

// Adds the delivery of `message` to the scenario. If `message` is a reply whose sending was not recorded, the
// replying node crashed before it could record that it had received the request. In that case, the request is
// reconstructed and delivered to that node first.
void Schedule::TakeMessage(const Message& message, const Happened& happened) {
  transcriber_.OnMessage({0, MessageFate::kDelivered, ++arrivals_, message});
  if (sent_.contains(FingerprintOf(message).low)) return;
  Message question{Named(message.dest), Named(message.source), message.term, {}};
  if (const auto* vote = std::get_if<RequestVoteReply>(&message.body)) {
    question.body = RequestVote{vote->election_term, {}, vote->pre_vote, false};
  } else if (std::holds_alternative<AppendEntriesReply>(message.body)) {
    question.body = AppendEntries();
  } else if (const auto* round = std::get_if<HeartbeatReply>(&message.body)) {
    question.body = Heartbeat{0, round->round};
  } else {
    return;
  }
  const NodeId node = question.dest;
  const Input arrives{input::Receive{std::move(question)}, {}};
  const Input written{input::WriteDone{kUnrecorded}, {}};
  EffectSink promise;  // The reply is sent only after this disk write completes.
  promise.Add(effect::SaveVote{kUnrecorded, 0, kNoNode});
  transcriber_.OnStep({0, 0, node, arrives, promise, promise.size(), happened.state});
  transcriber_.OnStep({0, 0, node, written, EffectSink(), 0, happened.state});
  transcriber_.OnMessage({0, MessageFate::kDelivered, ++arrivals_, message});
}

// ---- Writing the scenario ------------------------------------------------------------------------------

std::vector<Directive> Schedule::SetupLines() const {
  std::vector<Directive> lines = {Line(Verb::kNodes, 0, servers_.size())};
  if (founders_ != servers_.size()) lines.push_back(Line(Verb::kFounders, 0, founders_));
  if (learners_ != 0) lines.push_back(Line(Verb::kLearners, 0, learners_));
  if (!options_.pre_vote) lines.push_back(Line(Verb::kOption, 0, 0, "pre_vote"));
  if (!options_.check_quorum) lines.push_back(Line(Verb::kOption, 0, 0, "check_quorum"));
  for (Directive& line : LogLines()) lines.push_back(std::move(line));
  lines.push_back(Line(Verb::kLenient, 0));
  return lines;
}

std::vector<Directive> Schedule::LogLines() const {
  std::vector<Directive> lines;
  if (leader_ != 0) {
    // Each initial member's log gets one entry of the preceding term, so that the leader is elected in the same term
    // as in the incident.
    for (uint32_t number = 1; number <= founders_ && term_ > 1; ++number) {
      lines.push_back(Line(Verb::kLog, number));
      lines.back().words = {absl::StrCat(term_ - 1)};
    }
    return lines;
  }
  // Elections depend only on the entries after the common commit index, so the scenario omits the earlier ones.
  std::optional<Index> common;
  for (const auto& [member, server] : servers_) {
    if (server.state.has_value()) common = std::min(common.value_or(UINT64_MAX), server.state->commit_index);
  }
  for (const auto& [member, server] : servers_) {
    if (server.state.has_value()) common = std::max(*common, server.state->log.base_index());
  }
  for (const auto& [member, server] : servers_) {
    if (!server.state.has_value()) continue;
    const State& state = *server.state;
    Directive log = Line(Verb::kLog, server.number);
    for (Index index = std::max<Index>(*common, 1); index <= state.log.last_index(); ++index) {
      if (const auto term = state.log.TermAt(index); term.has_value()) log.words.push_back(absl::StrCat(*term));
    }
    if (!log.words.empty()) lines.push_back(std::move(log));
    if (state.current_term > state.log.last_term()) {
      lines.push_back(Line(Verb::kTerm, server.number, state.current_term));
    }
    const auto voted_for = servers_.find(state.voted_for.number);
    if (voted_for == servers_.end()) continue;
    lines.push_back(Line(Verb::kVote, server.number, 0, absl::StrCat(voted_for->second.number)));
  }
  return lines;
}

bool Schedule::PlaysAsWanted(const PlayResult& result, const Milestones& milestones) const {
  if (finding_.has_value()) return result.violation.has_value() && result.violation->property == broken_;
  return result.status.ok() && !result.violation.has_value() && milestones.all() == milestones_.all();
}

std::string Schedule::PlayedInstead(const Script& script) const {
  Milestones milestones;
  const auto result = Play(script, &milestones);
  if (!result.ok()) return std::string(result.status().message());
  if (result->violation.has_value()) return "it breaks " + result->violation->property;
  return ToString(milestones.all());
}

// Runs `script` in the simulator, and stores the name of the violated property in `broken_`. That name may differ
// from the one that the incident's replay reported, because the simulator checks more properties and one of those
// may detect the same bug first.
void Schedule::FindBrokenProperty(const Script& script) {
  const auto result = Play(script, nullptr);
  if (result.ok() && result->violation.has_value()) broken_ = result->violation->property;
}

// Adds an `expect leader` line after each line that elects a leader.
Script Schedule::WithExpectations(const Script& script) const {
  Milestones milestones;
  std::vector<size_t> before;  // Holds, for each line, how many events `milestones` had recorded before it ran.
  if (!Play(script, &milestones, [&](const Directive&) { before.push_back(milestones.all().size()); }).ok())
    return script;
  before.push_back(milestones.all().size());
  Script longer = script;
  longer.directives.clear();
  for (size_t i = 0; i + 1 < before.size() && i < script.directives.size(); ++i) {
    longer.directives.push_back(script.directives[i]);
    if (before[i + 1] == before[i]) continue;
    const Milestone& last = milestones.all()[before[i + 1] - 1];
    if (last.kind != Milestone::Kind::kLeads) continue;
    longer.directives.push_back(Line(Verb::kExpect, 0, 0, "leader"));
    longer.directives.back().words = {absl::StrCat(last.server), absl::StrCat(last.term)};
  }
  Milestones again;
  const auto result = Play(longer, &again);
  return result.ok() && PlaysAsWanted(*result, again) ? longer : script;
}

absl::StatusOr<Script> Schedule::Write(const ShrinkOptions& options) {
  if (!has_begun_) return absl::NotFoundError("nothing was recorded in that period");
  if (milestones_.all().empty() && !finding_.has_value()) {
    return absl::NotFoundError("that period has no election, restart or membership change");
  }
  if (servers_.size() > kServersOfAFile) {
    return absl::FailedPreconditionError(
        absl::StrCat(servers_.size(), " members; a scenario file has at most ", kServersOfAFile));
  }
  Script whole;
  for (const auto& [member, server] : servers_) {
    if (member != server.number)
      whole.comment.push_back(absl::StrCat("Node ", server.number, " is member ", member, "."));
  }
  whole.setup = SetupLines();
  whole.directives = transcriber_.TakeScript().directives;
  MoveCrashes(whole.directives);
  if (leader_ != 0) {
    const std::vector<Directive> rest = {Line(Verb::kTimeout, leader_), Line(Verb::kSettle, 0)};
    whole.directives.insert(whole.directives.begin(), rest.begin(), rest.end());
  }
  Script plain = whole;  // In this variant, disk writes complete automatically.
  std::erase_if(plain.directives,
                [](const Directive& directive) { return WorksByItself(directive) || directive.verb == Verb::kDisk; });
  const PlayWanted play = [this](const Setup& setup, const Script& script) -> std::optional<PlayResult> {
    Milestones milestones;
    PlayResult result = PlayFrom(setup, script, &milestones);
    if (!PlaysAsWanted(result, milestones)) return std::nullopt;
    return result;
  };
  for (const Script* script : {&plain, &whole}) {
    if (finding_.has_value()) FindBrokenProperty(*script);
    std::optional<ShrunkLines> lines = ShrinkLines(*script, play, options);
    if (!lines.has_value()) continue;
    return finding_.has_value() ? std::move(lines->script) : WithExpectations(lines->script);
  }
  return absl::FailedPreconditionError(
      absl::StrCat("this schedule has a different outcome in the simulator. Recorded: ",
                   finding_.has_value() ? "it breaks " + finding_->property : ToString(milestones_.all()),
                   "; in the simulator: ", PlayedInstead(whole)));
}

// ---- Choosing the longest part of an incident that the simulator reproduces ----------------------------

Schedules::Schedules(const Incident& incident, int64_t micros, int64_t length_micros) {
  for (int64_t length = length_micros; length >= length_micros / kShortest; length /= 2) {
    schedules_.push_back(std::make_unique<Schedule>(incident, micros - length / 2, micros + length / 2));
  }
}

void Schedules::OnMoment(const Happened& happened) {
  for (const auto& schedule : schedules_) schedule->OnMoment(happened);
}

void Schedules::OnFinding(const Finding& finding) {
  for (const auto& schedule : schedules_) schedule->OnFinding(finding);
}

absl::StatusOr<Schedules::Written> Schedules::Write(const ShrinkOptions& options) {
  absl::Status whole;
  for (const auto& schedule : schedules_) {
    absl::StatusOr<Script> script = schedule->Write(options);
    if (script.ok()) return Written{*std::move(script), *schedule};
    if (whole.ok()) whole = script.status();
  }
  return whole;
}

}  // namespace lockstep::sim
