#include "cli/incident_view.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/time_text.h"
#include "sim/incident/finder.h"
#include "sim/incident/incident.h"
#include "sim/incident/story.h"
#include "sim/incident/window.h"
#include "traces/view/incident_page.h"
#include "traces/view/trace_page.h"

namespace lockstep::cli {
namespace {

using traces::view::Timeline;

constexpr int64_t kLeadInMicros = 500'000;
constexpr int64_t kLeadOutMicros = 200'000;
constexpr size_t kPeriodsMax = 24;
constexpr size_t kPeriodRecordsMax = 200'000;
// Once the included periods have this size, no more are added.
constexpr size_t kPeriodsBytesMax = 32 << 20;

// This observer makes the timeline. Its items are in order of importance: the first violation and the first
// divergence, the outages from the longest down, the leaders, the troubles, the clocks, the gaps in the recordings, and
// the logged lines.
class TimelineBuilder final : public sim::IncidentObserver {
 public:
  void OnBegin(const std::shared_ptr<const sim::Background>& background) override { story_.OnBegin(background); }
  void OnMoment(const sim::Happened& happened) override {
    if (const int64_t time = happened.moment.time_micros; time != 0) {
      timeline_.from = timeline_.from == 0 ? time : std::min(timeline_.from, time);
      timeline_.until = std::max(timeline_.until, time);
      ExtendSpan(happened);
    }
    story_.OnMoment(happened);
  }
  void OnDifference(size_t member, const sim::Difference& difference) override {
    story_.OnDifference(member, difference);
  }
  void OnFinding(const sim::Finding& finding) override { story_.OnFinding(finding); }

  Timeline Finish() {
    story_.OnEnd();
    std::vector<sim::Pause> outages = story_.outages();
    std::ranges::stable_sort(outages, std::greater(), &sim::Pause::micros);
    for (const sim::Pause& outage : outages) {
      const std::string length = sim::LengthText(outage);
      Add({"outage", "no leader", length,
           absl::StrCat("No leader for ", length, ": ", sim::CauseText(outage, story_.names())), outage.heard_micros,
           outage.commit_micros},
          outage.commit_micros);
    }
    for (const sim::Reign& reign : story_.reigns()) {
      const std::string id = story_.names().Label(reign.leader), term = absl::StrCat("term ", reign.term);
      const std::string length = sim::DurationText(reign.until_micros - reign.from_micros);
      Add({"leader", "member " + id, term, absl::StrCat("Member ", id, " leads in ", term, " for ", length),
           reign.from_micros, reign.until_micros},
          reign.from_micros);
    }
    AddDiagnosis();
    AddBackground();
    for (const sim::StoryLine& gap : gaps_) {
      // A file that is damaged before its first event gives no time.
      const int64_t time = std::max(gap.time_micros, timeline_.from);
      Add({"gap", "not recorded", "", absl::StrCat("Member ", story_.names().Label(gap.member), ": ", gap.words), time,
           time},
          time);
    }
    for (const auto& [line, until_micros, count] : logged_) {
      const std::string member = story_.names().Of(line.member);
      Add({line.kind, member, absl::StrCat("logged ", line.kind),
           absl::StrCat(sim::Capitalized(member), " ", line.words,
                        count > 1 ? absl::StrCat(" (", count, " times)") : ""),
           line.time_micros, until_micros},
          line.time_micros);
    }
    return std::move(timeline_);
  }

 private:
  void Add(Timeline::Item item, int64_t last_step_micros) {
    item.steps_from = item.from - kLeadInMicros;
    item.steps_until = last_step_micros + kLeadOutMicros;
    timeline_.items.push_back(std::move(item));
  }

  void ExtendSpan(const sim::Happened& happened) {
    using Kind = sim::RecordedEventKind;
    if (happened.moment.kind != Kind::kStep) {
      if (happened.moment.kind != Kind::kNote) open_spans_.erase(happened.member);
      return;
    }
    const State& state = happened.state;
    const char* const role = state.role == Role::kLeader               ? "leader"
                             : state.role != Role::kFollower           ? "candidate"
                             : state.configuration().IsVoter(state.id) ? "follower"
                                                                       : "learner";
    const int64_t now = happened.moment.time_micros;
    const auto open = open_spans_.find(happened.member);
    if (open != open_spans_.end()) timeline_.spans[open->second].until = now;
    if (open == open_spans_.end() || timeline_.spans[open->second].role != role) {
      open_spans_[happened.member] = timeline_.spans.size();
      timeline_.spans.push_back({story_.names().Of(state.id), role, now, now});
    }
    if (happened.pause_micros > 0) open_spans_.erase(happened.member);
  }

  void AddDiagnosis() {
    for (const sim::Trouble& cause : story_.diagnosis().causes()) {
      const std::string text = sim::Capitalized(sim::TroubleText(cause, story_.names()));
      const int64_t from = cause.period.from_micros;
      Add({"trouble", story_.names().Of(cause.member), LabelOf(cause.kind), text, from, cause.period.until_micros},
          from + kLeadInMicros);
    }
    const auto add = [this](const std::string& lane, const char* name, const char* unit, const sim::Series& series) {
      timeline_.tracks.push_back({lane, name, unit, series.width_micros(), series.buckets()});
    };
    const sim::Impact::Requests& requests = story_.impact().requests();
    add("clients", "requests", "/s", requests.ended);
    add("clients", "errors", "/s", requests.failed);
    add("clients", "slowest request", "us", requests.slowest_micros);
    for (const auto& [id, tracks] : story_.diagnosis().tracks()) {
      const std::string lane = story_.names().Of(id);
      add(lane, "sync latency", "us", tracks.sync_micros);
      add(lane, "lag", "entries", tracks.lag_entries);
      add(lane, "round trip", "us", tracks.round_trip_micros);
    }
    const sim::Impact::Headline headline = story_.headline();
    timeline_.has_suffered = headline.has_suffered;
    timeline_.is_partial = headline.is_partial;
    timeline_.impact = headline.impact;
    timeline_.cause = headline.cause;
  }

  void AddBackground() {
    const sim::MemberNames& names = story_.names();
    for (const sim::ClockFinding& finding : story_.background().clocks) {
      Add({"trouble", names.Of(finding.member), LabelOf(finding.kind), sim::Capitalized(sim::ClockText(finding, names)),
           finding.from_micros, finding.until_micros},
          finding.from_micros + kLeadInMicros);
    }
    for (const sim::EarlyEnd& end : story_.background().early_ends) {
      Add({"gap", "not recorded", names.Of(end.id), sim::Capitalized(sim::EarlyEndText(end, names)), end.end_micros,
           std::max(end.end_micros, timeline_.until)},
          end.end_micros);
    }
  }

  // Equal lines that follow each other closely become one item.
  void TakeLogged(const sim::StoryLine& line) {
    constexpr int64_t kCloseMicros = 90'000'000;
    const auto [latest, is_new] = latest_logged_.try_emplace({line.member, line.words});
    if (is_new || line.time_micros - logged_[latest->second].until_micros > kCloseMicros) {
      latest->second = logged_.size();
      logged_.push_back({line});
    }
    logged_[latest->second].until_micros = line.time_micros;
    ++logged_[latest->second].count;
  }

  void TakeLine(const sim::StoryLine& line) {
    const std::string kind = line.kind;
    if (kind == "warning" || kind == "error") TakeLogged(line);
    if (kind == "unknown") gaps_.push_back(line);
    if (kind != "violation" && kind != "difference") return;
    if (std::ranges::count(timeline_.items, kind, &Timeline::Item::label) != 0) return;
    Add({"violation", kind, kind, absl::StrCat("Member ", story_.names().Label(line.member), ": ", line.words),
         line.time_micros, line.time_micros},
        line.time_micros);
  }

  struct Logged {
    sim::StoryLine first;
    int64_t until_micros = 0;
    int64_t count = 0;
  };

  Timeline timeline_;
  std::vector<Logged> logged_;
  std::map<std::pair<NodeId, std::string>, size_t> latest_logged_;  // The values are indexes into `logged_`.
  std::map<size_t, size_t> open_spans_;  // Maps each running member to the index of its last span.
  std::vector<sim::StoryLine> gaps_;
  sim::Story story_{[this](const sim::StoryLine& line) { TakeLine(line); }};
};

// This observer draws the steps of several periods in one pass over the recordings.
class PeriodPages final : public sim::IncidentObserver {
 public:
  // Returns the index of a period that covers the two times, or -1 if there is no room for it.
  int Include(int64_t from, int64_t until) {
    const auto found =
        std::ranges::find_if(periods_, [&](const Period& p) { return p.from <= from && until <= p.until; });
    const auto index = static_cast<size_t>(found - periods_.begin());
    if (index == kPeriodsMax) return -1;
    if (index == periods_.size()) periods_.emplace_back(from, until);
    return static_cast<int>(index);
  }

  void OnMoment(const sim::Happened& happened) override {
    for (Period& period : periods_) {
      if (period.records < kPeriodRecordsMax) period.window.OnMoment(happened);
    }
  }
  void OnFinding(const sim::Finding& finding) override {
    for (Period& period : periods_) period.window.OnFinding(finding);
  }

  // Adds the pages that fit to `timeline`, and makes its items refer to pages instead of periods.
  void Finish(Timeline& timeline, const sim::MemberNames& names) {
    std::vector<int> page_of;
    size_t bytes = 0;
    for (Period& period : periods_) {
      const bool fits = period.records < kPeriodRecordsMax && bytes < kPeriodsBytesMax;
      page_of.push_back(fits ? static_cast<int>(timeline.pages.size()) : -1);
      if (!fits) continue;
      period.window.End();
      period.page.UseWallClock(period.from);
      NameMembers(names, period.page);
      timeline.pages.push_back(period.page.Finish("Steps from " + sim::TimeText(period.from) + " UTC"));
      bytes += timeline.pages.back().size();
    }
    for (Timeline::Item& item : timeline.items) {
      if (item.page >= 0) item.page = page_of[item.page];
    }
  }

 private:
  struct Period {
    Period(int64_t begin, int64_t end) : from(begin), until(end) {}
    int64_t from, until;
    size_t records = 0;
    traces::view::TracePage page;
    sim::Window window{from, until, [this](const traces::proto::Record& record) {
                         ++records;
                         page.Take(record);
                       }};
  };
  std::deque<Period> periods_;
};

}  // namespace

void NameMembers(const sim::MemberNames& names, traces::view::TracePage& page) {
  for (const auto& [id, name] : names.all()) page.AddFact(absl::StrCat("member ", ToString(id), " is ", name));
}

absl::StatusOr<std::string> ViewIncident(const std::vector<std::string>& paths, const std::string& name) {
  auto first_pass = sim::Incident::Open(paths);
  if (!first_pass.ok()) return first_pass.status();
  TimelineBuilder builder;
  const sim::IncidentTotals totals = first_pass->Run(builder);
  if (absl::Status status = totals.RequireSteps(); !status.ok()) return status;
  Timeline timeline = builder.Finish();
  if (timeline.items.empty()) return std::string();
  timeline.facts = {absl::StrCat(totals.steps, " steps")};

  auto second_pass = first_pass->Reopen();
  if (!second_pass.ok()) return second_pass.status();
  PeriodPages pages;
  for (Timeline::Item& item : timeline.items) item.page = pages.Include(item.steps_from, item.steps_until);
  second_pass->Run(pages);
  pages.Finish(timeline, second_pass->background().survey.names);
  return traces::view::IncidentPage(name, timeline);
}

absl::Status ShowWindow(const std::vector<std::string>& paths, const std::string& at, double seconds,
                        traces::view::TracePage& page) {
  absl::StatusOr<int64_t> when = 0;
  auto incident = sim::Incident::Open(paths);
  if (!incident.ok()) return incident.status();
  if (at.empty()) {
    sim::Story story([](const sim::StoryLine&) {});
    sim::Finder finder(story);
    incident->Run(finder);
    when = finder.micros();
    incident = incident->Reopen();
    if (!incident.ok()) return incident.status();
  } else {
    when = ParseTime(at);
    if (!when.ok()) return when.status();
  }
  const auto half = static_cast<int64_t>(seconds * 5e5);
  bool is_empty = true;
  sim::Window window(*when - half, *when + half, [&](const traces::proto::Record& record) {
    is_empty = false;
    page.Take(record);
  });
  if (absl::Status status = incident->Run(window).RequireSteps(); !status.ok()) return status;
  if (is_empty) {
    return absl::OutOfRangeError(absl::StrCat("nothing was recorded from ", sim::TimeText(*when - half), " to ",
                                              sim::TimeText(*when + half),
                                              " UTC; leave out --at and --seconds to see the whole recording"));
  }
  window.End();
  page.UseWallClock(*when - half);
  page.AddFact("from " + sim::TimeText(*when - half) + " UTC");
  const sim::Background& background = incident->background();
  NameMembers(background.survey.names, page);
  for (const sim::ClockFinding& finding : background.clocks) {
    if (finding.from_micros <= *when + half && finding.until_micros >= *when - half)
      page.AddFact(sim::ClockText(finding, background.survey.names));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::cli
