#include "cli/recording_replay.h"

#include <cstdint>
#include <cstdio>
#include <string_view>
#include <utility>

#include "cli/recording_scenario.h"
#include "cli/time_text.h"
#include "nlohmann/json.hpp"
#include "runtime/recording/core_build.h"
#include "sim/incident/finder.h"
#include "sim/incident/incident.h"
#include "sim/incident/story.h"

namespace lockstep::cli {
namespace {

using Json = nlohmann::ordered_json;
using sim::DurationText;
using sim::TimeText;

constexpr int kRecordingsClean = 0;
constexpr int kViolation = 1;
constexpr int kRecordingsUnusable = 2;
constexpr int kDiffers = 3;
// At most this many property violations and divergences from the recording are printed, but all are counted.
constexpr uint64_t kAlarmsShown = 20;

Json NameJson(const sim::MemberNames& names, NodeId id) {
  return names.NameOf(id).empty() ? Json() : Json(names.NameOf(id));
}

class Printer {
 public:
  Printer(bool json, const Palette& palette, const sim::MemberNames& names)
      : json_(json), palette_(palette), names_(names) {}

  void Print(const sim::StoryLine& line) {
    const std::string_view kind = line.kind;
    const bool is_alarm = kind == "violation" || kind == "difference";
    if (is_alarm && ++alarms_ > kAlarmsShown) return;
    if (json_) {
      return Print(Json{{"time", TimeText(line.time_micros)},
                        {"timeMicros", line.time_micros},
                        {"member", ToString(line.member)},
                        {"name", NameJson(names_, line.member)},
                        {"event", line.kind},
                        {"words", line.words}});
    }
    std::printf("%s  member %s %s%s%s\n", TimeText(line.time_micros).c_str(), names_.Label(line.member).c_str(),
                is_alarm ? palette_.red : "", line.words.c_str(), is_alarm ? palette_.reset : "");
  }
  static void Print(const Json& object) {
    std::printf("%s\n", object.dump(-1, ' ', false, Json::error_handler_t::replace).c_str());
  }

 private:
  const bool json_;
  const Palette& palette_;
  const sim::MemberNames& names_;
  uint64_t alarms_ = 0;
};

void PrintOutages(const sim::Story& story) {
  std::printf("\nTimes without a leader:\n");
  for (const sim::Pause& outage : story.outages()) {
    std::printf("  %s  %s: %s\n", TimeText(outage.heard_micros).c_str(), sim::LengthText(outage).c_str(),
                sim::CauseText(outage, story.names()).c_str());
  }
  const sim::Pause& pause = *story.longest_pause();
  std::printf("\nThe longest time without a leader: %s, from %s on%s.\n", sim::LengthText(pause).c_str(),
              TimeText(pause.heard_micros).c_str(), pause.new_leader == kNoNode ? ", until the recordings end" : "");
  if (!pause.has_election || pause.is_length_unknown) return;
  std::printf("  %10s  until member %s asked for votes\n",
              DurationText(pause.campaign_micros - pause.heard_micros).c_str(),
              story.names().Label(pause.new_leader).c_str());
  std::printf("  %10s  until a majority had elected it\n",
              DurationText(pause.elected_micros - pause.campaign_micros).c_str());
  std::printf("  %10s  until the new leader had committed its first entry\n",
              DurationText(pause.commit_micros - pause.elected_micros).c_str());
}

void PrintCauses(const sim::Story& story) {
  if (!story.diagnosis().causes().empty()) std::printf("\nWhat went wrong:\n");
  for (const sim::Trouble& cause : story.diagnosis().causes())
    std::printf("  %s  %s\n", TimeText(cause.period.from_micros).c_str(),
                sim::TroubleText(cause, story.names()).c_str());
  if (!story.background().clocks.empty()) std::printf("\nClocks (the times in this report are corrected):\n");
  for (const sim::ClockFinding& finding : story.background().clocks)
    std::printf("  %s  %s\n", TimeText(finding.from_micros).c_str(), sim::ClockText(finding, story.names()).c_str());
  const sim::Impact::Headline headline = story.headline();
  std::printf("\n%s\n%s\n", headline.impact.c_str(), headline.cause.c_str());
}

Json CausesJson(const sim::Story& story) {
  Json causes = Json::array();
  for (const sim::Trouble& cause : story.diagnosis().causes()) {
    Json peers = Json::array();
    for (const NodeId peer : cause.peers) peers.push_back(ToString(peer));
    causes.push_back({{"kind", ToString(cause.kind)},
                      {"member", ToString(cause.member)},
                      {"peers", std::move(peers)},
                      {"fromMicros", cause.period.from_micros},
                      {"micros", cause.period.micros()},
                      {"isLengthUnknown", cause.is_length_unknown},
                      {"words", sim::TroubleText(cause, story.names())}});
  }
  return causes;
}

void AddBackground(const sim::Story& story, Json& summary) {
  for (const char* const list : {"clocks", "earlyEnds"}) summary[list] = Json::array();
  for (const sim::ClockFinding& finding : story.background().clocks) {
    summary["clocks"].push_back({{"kind", ToString(finding.kind)},
                                 {"member", ToString(finding.member)},
                                 {"peer", finding.peer == kNoNode ? Json() : Json(ToString(finding.peer))},
                                 {"fromMicros", finding.from_micros},
                                 {"untilMicros", finding.until_micros},
                                 {"aheadMicros", finding.micros},
                                 {"words", sim::ClockText(finding, story.names())}});
  }
  for (const sim::EarlyEnd& end : story.background().early_ends) {
    summary["earlyEnds"].push_back({{"member", ToString(end.id)},
                                    {"timeMicros", end.end_micros},
                                    {"words", sim::EarlyEndText(end, story.names())}});
  }
  summary["names"] = Json::object();
  for (const auto& [id, name] : story.names().all()) summary["names"][ToString(id)] = name;
}

void PrintSummary(const sim::Story& story, const sim::IncidentTotals& totals, const Palette& palette) {
  if (!story.reigns().empty()) std::printf("\nWho led:\n");
  for (const sim::Reign& reign : story.reigns()) {
    std::printf("  %s .. %s  member %s, term %llu\n", TimeText(reign.from_micros).c_str(),
                TimeText(reign.until_micros).c_str(), story.names().Label(reign.leader).c_str(),
                static_cast<unsigned long long>(reign.term));
  }
  if (story.longest_pause().has_value()) PrintOutages(story);
  for (const sim::ForcedRestart& restart : story.forced_restarts()) {
    std::printf("\nAt %s member %s %s.\n", TimeText(restart.time_micros).c_str(),
                story.names().Label(restart.member).c_str(), sim::LossText(restart).c_str());
  }
  if (story.unknown_requests() == 1) {
    std::printf("\n1 request ended with an outcome unknown to its client.\n");
  } else if (story.unknown_requests() > 1) {
    std::printf("\n%llu requests ended with an outcome unknown to their clients.\n",
                static_cast<unsigned long long>(story.unknown_requests()));
  }
  PrintCauses(story);
  std::printf("\n%llu steps were replayed.", static_cast<unsigned long long>(totals.steps));
  if (totals.unexplained_messages > 0) {
    std::printf(" The send time of %llu messages was not recorded.",
                static_cast<unsigned long long>(totals.unexplained_messages));
  }
  if (totals.differences == 0 && totals.findings == 0 && !totals.is_damaged) {
    std::printf(" %sAll match the recording, and every property holds.%s\n", palette.green, palette.reset);
    return;
  }
  std::printf("\n%s%llu divergences from the recording; %llu property violations.%s\n", palette.red,
              static_cast<unsigned long long>(totals.differences), static_cast<unsigned long long>(totals.findings),
              palette.reset);
}

Json SummaryJson(const sim::Story& story, const sim::IncidentTotals& totals) {
  Json reigns = Json::array();
  for (const sim::Reign& reign : story.reigns()) {
    reigns.push_back({{"member", ToString(reign.leader)},
                      {"term", reign.term},
                      {"fromMicros", reign.from_micros},
                      {"untilMicros", reign.until_micros}});
  }
  Json summary{{"steps", totals.steps},
               {"differences", totals.differences},
               {"violations", totals.findings},
               {"isDamaged", totals.is_damaged},
               {"unknownRequests", story.unknown_requests()},
               {"unexplainedMessages", totals.unexplained_messages},
               {"leaders", std::move(reigns)}};
  summary["timeZone"] = "UTC";
  const sim::Impact::Headline headline = story.headline();
  summary["headline"] = headline.impact + " " + headline.cause;
  summary["isPartial"] = headline.is_partial;
  summary["causes"] = CausesJson(story);
  AddBackground(story, summary);
  summary["outages"] = summary["forcedRestarts"] = Json::array();
  for (const sim::Pause& outage : story.outages()) {
    summary["outages"].push_back(
        {{"fromMicros", outage.heard_micros},
         {"micros", outage.micros()},
         {"isUpperBound", outage.is_upper_bound},
         {"isLengthUnknown", outage.is_length_unknown},
         {"cause", ToString(outage.cause)},
         {"oldLeader", ToString(outage.old_leader)},
         {"newLeader", outage.new_leader == kNoNode ? Json() : Json(ToString(outage.new_leader))}});
  }
  for (const sim::ForcedRestart& restart : story.forced_restarts()) {
    summary["forcedRestarts"].push_back({{"timeMicros", restart.time_micros},
                                         {"member", ToString(restart.member)},
                                         {"keptIndex", restart.kept_index},
                                         {"lostEntries", restart.lost_entries()},
                                         {"formerClusterCommitted", restart.is_split}});
  }
  if (const auto& pause = story.longest_pause(); pause.has_value()) {
    summary["longestPause"] = {{"micros", pause->micros()},
                               {"fromMicros", pause->heard_micros},
                               {"silenceMicros", pause->campaign_micros - pause->heard_micros},
                               {"electionMicros", pause->elected_micros - pause->campaign_micros},
                               {"firstCommitMicros", pause->commit_micros - pause->elected_micros}};
  }
  return Json{{"summary", std::move(summary)}};
}

}  // namespace

int ReplayRecordings(const std::vector<std::string>& paths, bool json, const std::string& scenario,
                     const TimeWindow& window, const Palette& palette, bool is_damaged) {
  const auto fail = [](const absl::Status& status) {
    std::fprintf(stderr, "replay: %s\n", std::string(status.message()).c_str());
    return kRecordingsUnusable;
  };
  absl::StatusOr<int64_t> when = 0;
  if (!window.at.empty()) when = ParseTime(window.at);
  if (!when.ok()) return fail(when.status());
  auto incident = sim::Incident::Open(paths);
  if (!incident.ok()) return fail(incident.status());
  for (const sim::Member& member : incident->members()) {
    if (member.header().build() == runtime::kCoreBuild) continue;
    std::fprintf(stderr, "Note: %s was recorded by another version of the core, which may behave differently.\n",
                 member.path().c_str());
  }
  if (!json) std::printf("All times are in UTC.\n");
  Printer printer(json, palette, incident->background().survey.names);
  sim::Story story([&printer](const sim::StoryLine& line) { printer.Print(line); });
  sim::Finder finder(story);
  sim::IncidentTotals totals = incident->Run(finder);
  totals.is_damaged = totals.is_damaged || is_damaged;
  if (const absl::Status status = totals.RequireSteps(); !status.ok()) return fail(status);
  if (json) {
    Printer::Print(SummaryJson(story, totals));
  } else {
    PrintSummary(story, totals, palette);
  }
  if (!scenario.empty()) {
    const int64_t micros = window.at.empty() ? finder.micros() : *when;
    const absl::StatusOr<std::string> purpose = WriteScenario(paths, micros, window.seconds, scenario);
    if (!purpose.ok()) {
      return fail(
          absl::Status(purpose.status().code(), "no scenario file: " + std::string(purpose.status().message())));
    }
    std::fprintf(json ? stderr : stdout, "Scenario: %s\n%s\n", scenario.c_str(), purpose->c_str());
  }
  if (totals.findings > 0) return kViolation;
  if (totals.differences > 0) return kDiffers;
  if (!totals.is_damaged) return kRecordingsClean;
  return fail(
      absl::DataLossError("a recording is damaged, so only a part was checked; save it again, or leave it out"));
}

}  // namespace lockstep::cli
