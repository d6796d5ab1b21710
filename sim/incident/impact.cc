#include "sim/incident/impact.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/timing/service_summary.h"
#include "sim/incident/story.h"

namespace lockstep::sim {
namespace {

void Count(Impact::Requests& requests, int64_t now_micros, int64_t ended, int64_t failed, int64_t slowest_micros) {
  requests.ended.Add(now_micros, ended);
  requests.failed.Add(now_micros, failed);
  requests.slowest_micros.Add(now_micros, slowest_micros);
}

int64_t LeaderlessMicros(const std::vector<Pause>& outages, int64_t from = 0, int64_t until = INT64_MAX) {
  int64_t micros = 0;
  for (const Pause& outage : outages)
    micros += std::max<int64_t>(0, std::min(until, outage.commit_micros) - std::max(from, outage.heard_micros));
  return micros;
}

// Describes `cause` and the others that last for most of its period, since it often takes two to stop a cluster.
std::string TextWithCompanions(const Trouble& cause, const std::vector<Trouble>& causes, const MemberNames& names) {
  std::string text = TroubleText(cause, names);
  for (const Trouble& other : causes) {
    const int64_t common = std::min(cause.period.until_micros, other.period.until_micros) -
                           std::max(cause.period.from_micros, other.period.from_micros);
    const bool is_together = cause.is_length_unknown && other.is_length_unknown
                                 ? common >= 0
                                 : 2 * std::min(common, other.period.slow_micros) > cause.period.micros();
    if (&other != &cause && is_together) absl::StrAppend(&text, "; and ", TroubleText(other, names));
  }
  return text;
}

std::string CollapseText(const Collapse& collapse) {
  return absl::StrFormat(" From %s, throughput fell from %.0f to %.*f requests per second for %.0f s.",
                         TimeOfDayText(collapse.from_micros), collapse.usual_per_second,
                         collapse.per_second < 10 ? 1 : 0, collapse.per_second,
                         static_cast<double>(collapse.until_micros - collapse.from_micros) / 1e6);
}

// Returns the sentences that say what was wrong with the recordings and the clocks.
std::string BackgroundText(const Background& background, bool has_cause) {
  const MemberNames& names = background.survey.names;
  std::string text;
  for (const EarlyEnd& end : background.early_ends)
    absl::StrAppend(&text, " ", Capitalized(EarlyEndText(end, names)), ".");
  // An unknown order matters most. Then comes a jump, which is the cause of a skew.
  const auto worst = std::ranges::max_element(background.clocks, {}, [](const ClockFinding& finding) {
    return std::pair(finding.kind, std::abs(finding.micros));
  });
  if (worst == background.clocks.end()) return text;
  if (worst->kind == ClockFinding::Kind::kUnaligned)
    return absl::StrCat(text, " ", Capitalized(ClockText(*worst, names)), ".");
  return absl::StrCat(text, has_cause || !text.empty() ? " Clocks were wrong too: " : " Only clocks were wrong: ",
                      ClockText(*worst, names), ".");
}

}  // namespace

void Impact::Take(const Happened& happened) {
  if (happened.moment.kind == RecordedEventKind::kStep) return TakeStep(happened);
  if (happened.moment.kind != RecordedEventKind::kNote) return open_[happened.member].clear();
  const auto summary = runtime::ServiceSummary::FromText(happened.moment.note.words());
  if (!summary.has_value() || summary->calls == 0) return;
  Count(served_, happened.moment.time_micros, summary->calls, summary->failed, summary->slowest_micros);
  if (summary->failed <= error_count_) return;
  error_count_ = summary->failed;
  error_ = summary->error;
}

void Impact::TakeStep(const Happened& happened) {
  if (has_summaries()) return;
  const int64_t now = happened.moment.time_micros;
  std::map<RequestId, int64_t>& open = open_[happened.member];
  if (const auto* const read = std::get_if<input::Read>(&happened.moment.input.event)) open[read->request_id] = now;
  if (const auto* const propose = std::get_if<input::Propose>(&happened.moment.input.event)) {
    for (const input::Proposal& proposal : propose->proposals) open[proposal.request_id] = now;
  }
  for (const Effect& effect : happened.effects) {
    const auto* const outcome = std::get_if<effect::Outcome>(&effect);
    if (outcome == nullptr) continue;
    const auto request = open.extract(outcome->request_id);
    // A request that is sent on to the leader has not failed.
    if (request.empty() || outcome->reason == effect::Reason::kNotLeader ||
        outcome->reason == effect::Reason::kTransferInProgress)
      continue;
    Count(in_cores_, now, 1, outcome->kind == effect::OutcomeKind::kDone ? 0 : 1, now - request.mapped());
  }
}

const Trouble& Impact::LikelyCause(const Diagnosis& diagnosis, const std::vector<Pause>& outages,
                                   const std::optional<Collapse>& collapse) const {
  const int64_t unit = diagnosis.unit_micros();
  return *std::ranges::max_element(diagnosis.causes(), {}, [&](const Trouble& cause) {
    // Requests are counted when they end, which may be after their cause has.
    const int64_t from = cause.period.from_micros, until = cause.period.until_micros + 2 * unit;
    int64_t waited = std::max(requests().slowest_micros.Over(from, until), LeaderlessMicros(outages, from, until));
    // A request waits for only a few syncs or messages, so these cannot explain any longer wait.
    if (cause.kind >= TroubleKind::kSlowDisk) waited = std::min(waited, 4 * cause.period.worst_micros);
    const bool has_collapsed =
        collapse.has_value() && from < collapse->until_micros && cause.period.until_micros > collapse->from_micros;
    return std::tuple(requests().failed.Over(from, until), cause.is_length_unknown, waited / unit, has_collapsed,
                      cause.period.slow_micros);
  });
}

Impact::Headline Impact::Summarize(const Diagnosis& diagnosis, const std::vector<Pause>& outages,
                                   const Background& background) const {
  const MemberNames& names = background.survey.names;
  const int64_t ended = requests().ended.Over(), failed = requests().failed.Over();
  const int64_t slowest = requests().slowest_micros.Over(), leaderless = LeaderlessMicros(outages);
  const std::optional<Collapse> collapse =
      FindCollapse(requests().ended, requests().slowest_micros, diagnosis.causes());
  Headline headline;
  headline.has_suffered = failed > 0 || collapse.has_value() ||
                          std::ranges::any_of(outages, &Pause::is_length_unknown) ||
                          std::max(slowest, leaderless) > runtime::Baseline::Ceiling(diagnosis.unit_micros());
  headline.impact = ended == 0 ? "No request was recorded."
                               : absl::StrCat(failed == 0 ? "None" : absl::StrCat(failed), " of ", ended, " requests",
                                              has_summaries() ? "" : " that reached Raft", " failed",
                                              error_.empty() ? "" : " (" + error_ + ")", ", and the slowest took ",
                                              DurationText(slowest), ".");
  if (collapse.has_value()) headline.impact += CollapseText(*collapse);
  if (std::ranges::any_of(outages, &Pause::is_length_unknown)) {
    absl::StrAppend(&headline.impact, " There was no leader for ", kUnknownTime, ".");
  } else if (leaderless > 0) {
    const bool is_bound = std::ranges::any_of(outages, &Pause::is_upper_bound);
    absl::StrAppend(&headline.impact, " There was no leader for ", is_bound ? "at most " : "", DurationText(leaderless),
                    outages.size() > 1 ? " in all." : ".");
  }
  if (diagnosis.gap_micros() > 0)
    absl::StrAppend(&headline.impact, " What happened during ", DurationText(diagnosis.gap_micros()),
                    " of gaps in the recordings is not counted.");
  if (absl::StrContains(error_, "database space exceeded")) {
    headline.cause = "Likely cause: the store had reached its quota.";
  } else if (!diagnosis.causes().empty()) {
    const Trouble& cause = LikelyCause(diagnosis, outages, collapse);
    headline.cause = absl::StrCat(headline.has_suffered ? "Likely cause" : "Meanwhile", ", from ",
                                  TimeOfDayText(cause.period.from_micros), ": ",
                                  TextWithCompanions(cause, diagnosis.causes(), names), ".");
    if (cause.kind <= TroubleKind::kUnreachable) headline.cause += " Requests that reached no member are not counted.";
  } else if (headline.has_suffered && !outages.empty()) {
    headline.cause = "Likely cause: " + CauseText(*std::ranges::max_element(outages, {}, &Pause::micros), names) + ".";
  } else {
    headline.cause = "Up to their end at " + TimeOfDayText(diagnosis.end_micros()) +
                     ", the recordings show no trouble with a member, a disk or a link.";
  }
  headline.cause += BackgroundText(background, headline.has_suffered || !diagnosis.causes().empty());
  return headline;
}

}  // namespace lockstep::sim
