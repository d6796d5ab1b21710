#include "sim/incident/schedule.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "sim/incident/reenactment.h"
#include "sim/shrink/lines.h"

namespace lockstep::sim {
namespace {

constexpr uint32_t kServersOfAFile = 7;
// Class Schedules tries to export the events of a time interval as a scenario, and halves the interval if that
// fails. The shortest length that it tries is the requested length divided by this number.
constexpr int64_t kShortest = 8;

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
    while (to > 1 && ServerOf(lines[to - 1]) != ServerOf(lines[i]) && lines[to - 1].verb != Verb::kSettle) --to;
    std::rotate(lines.begin() + static_cast<ptrdiff_t>(to), lines.begin() + static_cast<ptrdiff_t>(i),
                lines.begin() + static_cast<ptrdiff_t>(i) + 1);
  }
}

// Returns the changes of leadership and the restarts that the recordings show.
std::vector<Milestone> RecordedMilestones(const Cast& cast) {
  Milestones milestones;
  for (uint32_t server = 1; server <= kServersOfAFile; ++server) milestones.Started(server);
  if (cast.leader != 0) milestones.Leads(cast.leader, cast.standing.at(cast.leader).term);
  for (const Cue& cue : cast.cues) {
    if (cue.kind == Cue::Kind::kRestart) milestones.Started(cue.node.number);
    milestones.Leads(cue.node.number, cue.standing.role == Role::kLeader ? cue.standing.term : 0);
    if (cue.changes_members) milestones.ChangedMembers(cue.node.number, cue.standing.term);
  }
  return milestones.all();
}

// Returns true if `played` has the recorded milestones in their order, and otherwise only milestones of servers with
// gaps in their recordings.
bool Explains(const std::vector<Milestone>& played, const std::vector<Milestone>& recorded, const Cast& cast) {
  std::set<uint32_t> complete = cast.running;
  for (const Cue& cue : cast.cues) {
    if (cue.is_last) complete.erase(cue.node.number);
  }
  auto next = recorded.begin();
  for (const Milestone& milestone : played) {
    if (next != recorded.end() && milestone == *next) {
      ++next;
    } else if (complete.contains(milestone.server)) {
      return false;
    }
  }
  return next == recorded.end();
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
    if (std::holds_alternative<effect::ConfigurationChanged>(effect)) ChangedMembers(server, term);
  }
}

// ---- Writing the scenario ------------------------------------------------------------------------------

Schedule::Schedule(const Incident& incident, int64_t from_micros, int64_t until_micros)
    : from_micros_(from_micros), until_micros_(until_micros), excerpt_(incident, from_micros, until_micros) {}

void Schedule::OnFinding(const Finding& finding) {
  if (finding.time_micros < from_micros_ || finding.time_micros > until_micros_ || finding_.has_value()) return;
  finding_ = finding;
}

void Schedule::OnMoment(const Happened& happened) {
  if (!is_over_) excerpt_.Take(happened);
  // A property violation is reported (OnFinding) before the event that caused it reaches this function. So if
  // `finding_` is set, the current event caused the violation, and the scenario ends here.
  is_over_ = finding_.has_value();
}

bool Schedule::PlaysAsWanted(const PlayResult& result, const Milestones& milestones) const {
  if (finding_.has_value()) return result.violation.has_value() && result.violation->property == broken_;
  return result.status.ok() && !result.violation.has_value() && milestones.all() == wanted_;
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
    longer.directives.push_back(ScenarioLine(Verb::kExpect, 0, 0, "leader"));
    longer.directives.back().words = {absl::StrCat(last.server), absl::StrCat(last.term)};
  }
  Milestones again;
  const auto result = Play(longer, &again);
  return result.ok() && PlaysAsWanted(*result, again) ? longer : script;
}

absl::StatusOr<Script> Schedule::Write(const ShrinkOptions& options) {
  if (!excerpt_.has_begun()) return absl::NotFoundError("nothing was recorded in that period");
  const std::map<uint32_t, uint32_t> numbers = excerpt_.numbers();
  if (numbers.size() > kServersOfAFile) {
    return absl::FailedPreconditionError(
        absl::StrCat(numbers.size(), " members; a scenario file has at most ", kServersOfAFile));
  }
  Cast cast = excerpt_.TakeCast();
  const std::vector<Milestone> recorded = RecordedMilestones(cast);
  if (recorded.empty() && !finding_.has_value()) {
    return absl::NotFoundError("that period has no election, restart or membership change");
  }
  const PlayWanted play = [this](const Setup& setup, const Script& script) -> std::optional<PlayResult> {
    Milestones milestones;
    PlayResult result = PlayFrom(setup, script, &milestones);
    if (!PlaysAsWanted(result, milestones)) return std::nullopt;
    return result;
  };
  std::string played;
  for (const bool has_single_entries : {false, true}) {
    // With one entry in each message, no follower receives more entries than it did in the incident.
    if (has_single_entries) cast.setup.push_back(ScenarioLine(Verb::kOption, 0, 1, "append_entries_max"));
    absl::StatusOr<Script> script = Reenact(cast);
    if (!script.ok()) return script.status();
    for (const auto& [member, number] : numbers) {
      if (member != number) script->comment.push_back(absl::StrCat("Node ", number, " is member ", member, "."));
    }
    MoveCrashes(script->directives);
    Milestones milestones;
    const absl::StatusOr<PlayResult> result = Play(*script, &milestones);
    if (!result.ok()) return result.status();
    // The simulator checks more properties than the replay does, so it may report the same bug under another name.
    broken_ = result->violation.has_value() ? result->violation->property : "";
    wanted_ = milestones.all();
    played = broken_.empty() ? ToString(wanted_) : "it breaks " + broken_;
    if (!finding_.has_value() && !Explains(wanted_, recorded, cast)) continue;
    std::optional<ShrunkLines> lines = ShrinkLines(*script, play, options);
    if (lines.has_value()) return finding_.has_value() ? std::move(lines->script) : WithExpectations(lines->script);
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "this schedule has a different outcome in the simulator. Recorded: ",
      finding_.has_value() ? "it breaks " + finding_->property : ToString(recorded), "; in the simulator: ", played));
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
