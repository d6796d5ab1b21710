#include "sim/incident/impact.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "runtime/timing/recorded_notes.h"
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

// Returns true if clients suffered, or there was no leader, while `cause` lasted.
bool OverlapsOutage(const Trouble& cause, const Impact::Requests& requests, const std::vector<Pause>& outages,
                    const std::optional<Collapse>& collapse, int64_t unit_micros) {
  // Requests are counted when they end, which may be after their cause has.
  const int64_t from = cause.period.from_micros, until = cause.period.until_micros + 2 * unit_micros;
  return cause.kind == TroubleKind::kRefusing || cause.is_length_unknown || requests.failed.Over(from, until) > 0 ||
         requests.slowest_micros.Over(from, until) > runtime::Baseline::Ceiling(unit_micros) ||
         LeaderlessMicros(outages, from, until) > 0 ||
         (collapse.has_value() && from < collapse->until_micros && cause.period.until_micros > collapse->from_micros);
}

// Returns text like ", from 03:12:04: A; and, from 03:12:09, B."
std::string TroublesText(const std::vector<Trouble>& troubles, const MemberNames& names) {
  std::string text, time;
  for (const Trouble& trouble : troubles) {
    const std::string before = std::exchange(time, TimeOfDayText(trouble.period.from_micros));
    text += text.empty() ? ", from " + time + ": " : before == time ? "; and " : "; and, from " + time + ", ";
    text += TroubleText(trouble, names);
  }
  return text + ".";
}

// Returns the sentence that names the logged `messages`, after a space, or "" if there are none.
std::string LoggedText(const char* level, const std::set<std::string>& messages) {
  constexpr size_t kNamedMax = 8;
  if (messages.empty()) return "";
  const size_t named = std::min(messages.size(), kNamedMax);
  const auto end = std::next(messages.begin(), static_cast<ptrdiff_t>(named));
  return absl::StrCat(" The timeline has ", level, ": \"", absl::StrJoin(messages.begin(), end, "\", \""), "\"",
                      named < messages.size() ? absl::StrCat(" and ", messages.size() - named, " more.") : ".");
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
  if (happened.moment.kind != RecordedEventKind::kNote) {
    refused_.erase(happened.member);
    return open_[happened.member].clear();
  }
  const std::string& words = happened.moment.note.words();
  if (const auto refusal = runtime::RefusalNote::FromText(words); refusal.has_value() && refusal->calls > 0) {
    errors_[refusal->reason] += refusal->calls;
    refused_[happened.member] += refusal->calls;
  }
  const auto summary = runtime::ServiceSummary::FromText(words);
  if (!summary.has_value() || summary->calls == 0) return;
  Count(served_, happened.moment.time_micros, summary->calls, summary->failed, summary->slowest_micros);
  const int64_t others = summary->failed - std::exchange(refused_[happened.member], 0);
  if (others > 0 && !summary->error.empty()) errors_[summary->error] += others;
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

std::string Impact::RequestsText(bool is_partial) const {
  constexpr size_t kErrorsMax = 3;
  const int64_t ended = requests().ended.Over(), failed = requests().failed.Over();
  if (ended == 0) return "No request was recorded.";
  const std::string counted = absl::StrCat(ended, " requests", has_summaries() ? "" : " that reached Raft");
  std::string text = failed > 0   ? absl::StrCat(failed, " of ", counted, " failed")
                     : is_partial ? absl::StrCat("The recordings count ", counted, " and no failure")
                                  : absl::StrCat("None of ", counted, " failed");
  std::vector<std::pair<std::string, int64_t>> errors(errors_.begin(), errors_.end());
  std::ranges::stable_sort(errors, std::greater(), [](const auto& error) { return error.second; });
  for (size_t at = 0; at < std::min(errors.size(), kErrorsMax); ++at)
    absl::StrAppend(&text, at == 0 ? " (" : "; ", errors[at].first);
  if (!errors.empty()) text += errors.size() > kErrorsMax ? "; and other errors)" : ")";
  return absl::StrCat(text, ", and the slowest took ", DurationText(requests().slowest_micros.Over()), ".");
}

Impact::Headline Impact::Summarize(const Diagnosis& diagnosis, const Coverage& coverage,
                                   const std::vector<Pause>& outages, const Background& background) const {
  const MemberNames& names = background.survey.names;
  const std::vector<Trouble>& causes = diagnosis.causes();
  const int64_t unit = diagnosis.unit_micros(), leaderless = LeaderlessMicros(outages);
  const std::optional<Collapse> collapse = FindCollapse(requests().ended, requests().slowest_micros, causes);
  const bool has_refused = std::ranges::contains(causes, TroubleKind::kRefusing, &Trouble::kind);
  std::string unseen = coverage.Text(names, unit);
  if (has_refused || std::ranges::any_of(causes, [](const Trouble& t) { return t.kind <= TroubleKind::kUnreachable; }))
    unseen += " Requests that reached no member are not counted.";
  if (std::ranges::contains(causes, TroubleKind::kPaused, &Trouble::kind))
    unseen += " A paused member sees neither how long a request has waited, nor whether its client gave up.";

  Headline headline;
  headline.is_partial = !unseen.empty() || !background.early_ends.empty();
  headline.has_suffered = requests().failed.Over() > 0 || has_refused || collapse.has_value() ||
                          std::ranges::any_of(outages, &Pause::is_length_unknown) ||
                          std::max(requests().slowest_micros.Over(), leaderless) > runtime::Baseline::Ceiling(unit);
  headline.impact = RequestsText(headline.is_partial);
  if (collapse.has_value()) headline.impact += CollapseText(*collapse);
  if (std::ranges::any_of(outages, &Pause::is_length_unknown)) {
    absl::StrAppend(&headline.impact, " There was no leader for ", kUnknownTime, ".");
  } else if (leaderless > 0) {
    const bool is_bound = std::ranges::any_of(outages, &Pause::is_upper_bound);
    absl::StrAppend(&headline.impact, " There was no leader for ", is_bound ? "at most " : "", DurationText(leaderless),
                    outages.size() > 1 ? " in all." : ".");
  }
  headline.impact += unseen;

  std::vector<Trouble> overlapping, others;
  for (const Trouble& cause : causes) {
    const bool overlaps = headline.has_suffered && OverlapsOutage(cause, requests(), outages, collapse, unit);
    (overlaps ? overlapping : others).push_back(cause);
  }
  overlapping = JoinRepeated(overlapping);
  const std::string logged =
      LoggedText("errors", diagnosis.logged_errors()) + LoggedText("warnings", diagnosis.logged_warnings());
  std::string& text = headline.cause;
  if (!overlapping.empty()) {
    text = (overlapping.size() == 1 ? "Likely cause" : "Likely causes") + TroublesText(overlapping, names);
  } else if (headline.has_suffered && !outages.empty()) {
    text = "Likely cause: " + CauseText(*std::ranges::max_element(outages, {}, &Pause::micros), names) + ".";
  } else if (headline.has_suffered) {
    text = "The recorded steps do not show the cause.";
  } else if (causes.empty()) {
    text = "Up to their end at " + TimeOfDayText(diagnosis.end_micros()) +
           (headline.is_partial || !logged.empty()
                ? ", the recorded steps of Raft show no fault, but they are not the whole picture."
                : ", the recordings show no trouble with a member, a disk or a link.");
  }
  if (!others.empty())
    text += (text.empty() ? "Meanwhile" : " At other times") + TroublesText(JoinRepeated(others), names);
  text += logged + BackgroundText(background, headline.has_suffered || !causes.empty() || !logged.empty());
  return headline;
}

}  // namespace lockstep::sim
