#include "sim/incident/schedule.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "sim/incident/reenactment.h"
#include "sim/incident/story.h"
#include "sim/script/assumptions.h"
#include "sim/shrink/lines.h"

namespace lockstep::sim {
namespace {

constexpr uint32_t kServersOfAFile = 7;
// Class Schedules tries to export the events of a time interval as a scenario, and halves the interval if that
// fails. The shortest length that it tries is the requested length divided by this number.
constexpr int64_t kShortest = 8;
// The excerpt keeps the logs in full detail before this many violations.
constexpr uint64_t kDetailedFindingsMax = 8;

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

bool HasMilestones(const PlayResult& result, const Milestones& milestones, const std::vector<Milestone>& wanted) {
  return result.status.ok() && !result.violation.has_value() && milestones.all() == wanted;
}

// Adds an `expect leader` line after each line that elects a leader.
Script WithExpectations(const Script& script) {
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
  return result.ok() && HasMilestones(*result, again, milestones.all()) ? longer : script;
}

// Returns the shortest file found that has the milestones of `script`, if these explain those of `cast`.
absl::StatusOr<Script> ShrinkToMilestones(const Script& script, const Cast& cast, const ShrinkOptions& options) {
  const std::vector<Milestone> recorded = RecordedMilestones(cast);
  Milestones played;
  const absl::StatusOr<PlayResult> whole = Play(script, &played);
  if (!whole.ok()) return whole.status();
  const PlayWanted play = [&played](const Setup& setup, const Script& part) -> std::optional<PlayResult> {
    Milestones milestones;
    PlayResult result = PlayFrom(setup, part, &milestones);
    if (!HasMilestones(result, milestones, played.all())) return std::nullopt;
    return result;
  };
  if (Explains(played.all(), recorded, cast)) {
    if (const std::optional<ShrunkLines> lines = ShrinkLines(script, play, options)) {
      return WithExpectations(lines->script);
    }
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "this schedule has a different outcome in the simulator. Recorded: ", ToString(recorded), "; in the simulator: ",
      whole->violation.has_value() ? "it breaks " + whole->violation->property : ToString(played.all())));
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
  if (!Covers(finding.time_micros)) return;
  if (!finding_.has_value()) finding_ = finding;
  is_violating_ = true;
}

// The excerpt goes on after a violation, because the simulator may reproduce only a later one.
void Schedule::OnMoment(const Happened& happened) {
  excerpt_.Take(happened);
  if (std::exchange(is_violating_, false) && ++findings_ <= kDetailedFindingsMax) excerpt_.KeepLatestIndexes();
}

absl::StatusOr<Script> Schedule::ShrinkToViolation(const Script& script, const ShrinkOptions& options) {
  const absl::StatusOr<Setup> setup = SetupOf(script);
  if (!setup.ok()) return setup.status();
  // The simulator checks more properties than the replay does, so it may report the same bug under another name.
  if (const std::optional<PlayResult> whole = PlayToBug(*setup, script)) {
    const PlayWanted play = [&whole](const Setup& start, const Script& part) {
      std::optional<PlayResult> result = PlayToBug(start, part);
      if (result.has_value() && !IsSameFailure(*result->violation, *whole->violation)) result.reset();
      return result;
    };
    if (std::optional<ShrunkLines> lines = ShrinkLines(script, play, options)) {
      broken_ = lines->violation.property;
      return std::move(lines->script);
    }
  }
  return absl::FailedPreconditionError("the file would not show the bug");
}

absl::StatusOr<Script> Schedule::Write(const ShrinkOptions& options) {
  if (!excerpt_.has_begun()) {
    return absl::NotFoundError(finding_.has_value() ? "an election or a membership change is always in progress"
                                                    : "nothing was recorded in that period");
  }
  const std::map<uint32_t, uint32_t> numbers = excerpt_.numbers();
  if (numbers.size() > kServersOfAFile) {
    return absl::FailedPreconditionError(
        absl::StrCat(numbers.size(), " members; a scenario file has at most ", kServersOfAFile));
  }
  Cast cast = excerpt_.TakeCast();
  if (!finding_.has_value() && RecordedMilestones(cast).empty()) {
    return absl::NotFoundError("that period has no election, restart or membership change");
  }
  absl::StatusOr<Script> shrunk;
  for (const bool has_single_entries : {false, true}) {
    // With one entry in each message, no follower receives more entries than it did in the incident.
    if (has_single_entries) cast.setup.push_back(ScenarioLine(Verb::kOption, 0, 1, "append_entries_max"));
    absl::StatusOr<Script> script = Reenact(cast);
    if (!script.ok()) return script.status();
    for (const auto& [member, number] : numbers) {
      if (member != number) script->comment.push_back(absl::StrCat("Node ", number, " is member ", member, "."));
    }
    MoveCrashes(script->directives);
    shrunk = finding_.has_value() ? ShrinkToViolation(*script, options) : ShrinkToMilestones(*script, cast, options);
    if (shrunk.ok()) break;
  }
  return shrunk;
}

// ---- Choosing the longest part of an incident that the simulator reproduces ----------------------------

Schedules::Schedules(const Incident& incident, int64_t micros, int64_t length_micros) {
  for (int64_t length = std::max<int64_t>(length_micros, 1); length > 0 && length >= length_micros / kShortest;
       length /= 2) {
    schedules_.push_back(std::make_unique<Schedule>(incident, micros - length / 2, micros + length / 2));
  }
}

void Schedules::OnMoment(const Happened& happened) {
  for (const auto& schedule : schedules_) schedule->OnMoment(happened);
}

void Schedules::OnDifference(size_t, const Difference& difference) {
  if (!difference_micros_.has_value() && schedules_.front()->Covers(difference.time_micros)) {
    difference_micros_ = difference.time_micros;
  }
}

void Schedules::OnFinding(const Finding& finding) {
  if (!violation_micros_.has_value()) violation_micros_ = finding.time_micros;
  for (const auto& schedule : schedules_) schedule->OnFinding(finding);
}

std::string Schedules::PurposeOf(const Schedule& schedule) const {
  if (schedule.finding().has_value()) {
    return absl::StrCat("It breaks ", schedule.broken(), ".\n", kRegressionTestComment);
  }
  std::string purpose =
      "This is no regression test: the Raft core violated no property in this interval.\n"
      "The file only repeats the elections, restarts and membership changes, so the recorded code passes it.";
  if (violation_micros_.has_value()) {
    absl::StrAppend(&purpose, "\nTo export the violation, pass --at=\"", TimeText(*violation_micros_), "\".");
  }
  return purpose;
}

absl::StatusOr<Schedules::Written> Schedules::Write(const ShrinkOptions& options) {
  const std::optional<Finding>& finding = schedules_.front()->finding();
  absl::Status whole;
  for (const auto& schedule : schedules_) {
    // A file that passes must not stand for an interval in which something went wrong.
    if (!schedule->finding().has_value() && (finding.has_value() || difference_micros_.has_value())) continue;
    absl::StatusOr<Script> script = schedule->Write(options);
    if (script.ok()) return Written{*std::move(script), *schedule, PurposeOf(*schedule)};
    if (whole.ok()) whole = script.status();
  }
  if (difference_micros_.has_value()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "at ", TimeText(*difference_micros_),
        " UTC, this program's core does something else than the member did, so it cannot try the file. Export with a "
        "`lockstep` that is built from the members' sources, without any later fix, or choose another interval with "
        "--at"));
  }
  if (!finding.has_value()) return whole;
  return absl::FailedPreconditionError(absl::StrCat(
      "the simulator does not reproduce the violation of ", finding->property, " at ", TimeText(finding->time_micros),
      " UTC: ", whole.message(),
      ".\nPass the recordings of all members, and try other --seconds, or --at with the time of another violation. "
      "Otherwise keep the recordings, whose replay reports the violation until the bug is fixed, and let "
      "`fuzz --stack=core` and `shrink` search for a scenario file. If a disk lost synced data, the core has no bug "
      "to test."));
}

}  // namespace lockstep::sim
