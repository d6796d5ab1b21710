#include "sim/incident/background.h"

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <optional>
#include <span>

#include "absl/strings/str_cat.h"
#include "sim/incident/story.h"

namespace lockstep::sim {
namespace {

// Smaller skews and jumps are corrected, but not reported.
constexpr int64_t kReportedMicrosMin = 50'000;

// A ClockError says by how much a wall clock was ahead of the common time.
struct ClockError {
  NodeId id;
  int64_t time_micros = 0;
  int64_t micros = 0;
  size_t stint = 0;
  int64_t offset_micros = 0;  // The wall clock was this much ahead of the stint's monotonic clock.
};
using ClockErrors = std::vector<ClockError>;

// Returns for each member the first member to which messages relate it, be it through others.
std::vector<size_t> Relatives(const Survey& survey) {
  std::vector<size_t> first(survey.first_stint.size());
  std::iota(first.begin(), first.end(), 0);
  for (const std::vector<Passage>* passages : {&survey.messages, &survey.coincidences}) {
    for (const Passage& passage : *passages) {
      const size_t a = first[survey.stints[passage.from].member], b = first[survey.stints[passage.to].member];
      if (a != b) std::ranges::replace(first, std::max(a, b), std::min(a, b));
    }
  }
  return first;
}

// Compares a member's clock, in a period without a jump, with the clock of the peer that was closest to the common
// time. Returns nothing if they agree, or if the peer's was the worse one.
std::optional<ClockFinding> FindSkew(std::span<const ClockError> period, const std::vector<const ClockErrors*>& peers) {
  constexpr int64_t kSameTimeMicros = 2'000'000;
  std::optional<ClockFinding> found;
  double least_error = 0;
  for (const ClockErrors* peer : peers) {
    std::vector<int64_t> skews, times;  // The clocks disagreed at these times.
    double own_error = 0, peer_error = 0;
    NodeId peer_id;
    for (const ClockError& error : period) {
      const auto other = std::ranges::lower_bound(*peer, error.time_micros, {}, &ClockError::time_micros);
      if (other == peer->end() || other->time_micros - error.time_micros > kSameTimeMicros) continue;
      skews.push_back(error.micros - other->micros);
      if (std::abs(skews.back()) > kReportedMicrosMin) times.push_back(error.time_micros);
      own_error += static_cast<double>(std::abs(error.micros));
      peer_error += static_cast<double>(std::abs(other->micros));
      peer_id = other->id;
    }
    if (skews.size() < 2 || peer_error >= own_error) continue;
    peer_error /= static_cast<double>(skews.size());
    if (found.has_value() && peer_error >= least_error) continue;
    least_error = peer_error;
    // The readings next to a jump of the peer's clock may be outliers.
    std::ranges::sort(skews, {}, [](int64_t skew) { return std::abs(skew); });
    const size_t outliers = std::min<size_t>(2, (skews.size() - 1) / 2);
    const int64_t least = skews[outliers], greatest = skews[skews.size() - 1 - outliers];
    const bool varies = std::abs(greatest - least) > std::abs(greatest) / 10;
    found = ClockFinding{ClockFinding::Kind::kSkew,
                         period.back().id,
                         peer_id,
                         times.empty() ? 0 : times.front(),
                         times.empty() ? 0 : times.back(),
                         varies ? greatest : skews[skews.size() / 2],
                         varies};
  }
  return found.has_value() && std::abs(found->micros) > kReportedMicrosMin ? found : std::nullopt;
}

// Returns the jump or the standstill between two successive readings, if there is one.
std::optional<ClockFinding> FindChange(const ClockError& before, const ClockError& after, const CommonTime& time) {
  const int64_t change = after.micros - before.micros, elapsed = after.time_micros - before.time_micros;
  if (std::abs(change) <= kReportedMicrosMin + DriftMicros(elapsed)) return std::nullopt;
  ClockFinding found{ClockFinding::Kind::kJump, after.id, kNoNode, after.time_micros, after.time_micros, change};
  found.is_least = after.stint != before.stint && change < 0 && time.FollowsUnknownTime(after.stint);
  if (after.stint != before.stint || std::abs(after.offset_micros - before.offset_micros) > kReportedMicrosMin)
    return found;
  // Both of the member's clocks have changed together. If they did so slowly, their rate is wrong, which makes a skew.
  if (std::abs(change) <= kReportedMicrosMin + elapsed / 4) return std::nullopt;
  if (change < 0) {
    found.kind = ClockFinding::Kind::kStandstill;
    found.from_micros = before.time_micros;
  }
  return found;
}

void FindSkewsAndJumps(const ClockErrors& errors, const std::vector<const ClockErrors*>& peers, const CommonTime& time,
                       std::vector<ClockFinding>& findings) {
  for (size_t begin = 0, end = 1; end <= errors.size(); ++end) {
    if (end < errors.size()) {
      const std::optional<ClockFinding> change = FindChange(errors[end - 1], errors[end], time);
      if (!change.has_value()) continue;
      findings.push_back(*change);
    }
    if (const auto skew = FindSkew(std::span(errors).subspan(begin, end - begin), peers)) findings.push_back(*skew);
    begin = end;
  }
}

std::vector<ClockFinding> FindClockFaults(const Survey& survey, const CommonTime& time) {
  std::vector<ClockErrors> errors(survey.first_stint.size());
  for (size_t at = 0; at < survey.stints.size(); ++at) {
    const Stint& stint = survey.stints[at];
    for (const Stint::WallReading& reading : stint.walls) {
      errors[stint.member].push_back({stint.id, time.At(at, reading.own_micros), time.ErrorAt(at, reading), at,
                                      reading.wall_micros - reading.own_micros});
    }
  }
  const std::vector<size_t> relatives = Relatives(survey);
  const size_t most = relatives.empty() ? 0 : std::ranges::max(relatives, {}, [&](size_t first) {
    return std::ranges::count(relatives, first);
  });
  std::vector<ClockFinding> findings;
  for (size_t member = 0; member < errors.size(); ++member) {
    const ClockErrors& own = errors[member];
    std::vector<const ClockErrors*> peers;
    for (size_t other = 0; other < errors.size(); ++other) {
      if (other != member && relatives[other] == relatives[member]) peers.push_back(&errors[other]);
    }
    FindSkewsAndJumps(own, peers, time, findings);
    if (relatives[member] == most || own.empty() || errors[most].empty()) continue;
    findings.push_back({ClockFinding::Kind::kUnaligned, own.back().id, errors[most].back().id, own.front().time_micros,
                        own.back().time_micros});
  }
  std::ranges::stable_sort(findings, {}, &ClockFinding::from_micros);
  return findings;
}

std::vector<EarlyEnd> FindEarlyEnds(const Survey& survey, const CommonTime& time) {
  // A crash loses the last second of a recording, and recordings are saved one after the other.
  constexpr int64_t kUsualMicros = 2'000'000;
  std::vector<EarlyEnd> ends;
  for (size_t at = 0; at < survey.stints.size(); ++at) {
    if (at + 1 < survey.stints.size() && survey.HasPredecessor(at + 1)) continue;
    const Stint& stint = survey.stints[at];
    EarlyEnd end{stint.member, stint.id, time.At(at, stint.last_micros)};
    for (const auto& [link, micros] : survey.heard_micros) {
      const int64_t heard = time.At(link.second, micros);
      if (link.first == stint.id && heard > end.end_micros + kUsualMicros)
        end.heard_micros = std::max(end.heard_micros, heard);
    }
    if (stint.is_stuck) end.heard_micros = 0;
    if (stint.is_stuck || (end.heard_micros != 0 && !stint.is_stopped)) ends.push_back(end);
  }
  return ends;
}

}  // namespace

const char* ToString(ClockFinding::Kind kind) {
  constexpr const char* kNames[] = {"clockSkew", "clockStandstill", "clockJump", "clockUnaligned"};
  return kNames[static_cast<size_t>(kind)];
}

const char* LabelOf(ClockFinding::Kind kind) {
  constexpr const char* kLabels[] = {"clock skew", "clock stood still", "clock jump", "not aligned"};
  return kLabels[static_cast<size_t>(kind)];
}

std::string ClockText(const ClockFinding& finding, const MemberNames& names) {
  const std::string clock = "the clock of " + names.Of(finding.member), amount = DurationText(std::abs(finding.micros));
  if (finding.kind == ClockFinding::Kind::kStandstill) return absl::StrCat(clock, " stood still for ", amount);
  if (finding.kind == ClockFinding::Kind::kJump) {
    return absl::StrCat(clock, " jumped ", finding.micros > 0 ? "forward" : "back", " by ",
                        finding.is_least ? "at least " : "", amount);
  }
  if (finding.kind == ClockFinding::Kind::kUnaligned) {
    return absl::StrCat("no recorded message relates ", clock, " to that of ", names.Of(finding.peer),
                        ", so the order of their events is not known");
  }
  return absl::StrCat(clock, " was ", finding.varies ? "up to " : "", amount,
                      finding.micros > 0 ? " ahead of" : " behind", " that of ", names.Of(finding.peer));
}

std::string EarlyEndText(const EarlyEnd& end, const MemberNames& names) {
  const std::string text =
      absl::StrCat("the recording of ", names.Of(end.id), " ends early, at ", TimeOfDayText(end.end_micros), ": ");
  if (end.heard_micros == 0)
    return text +
           "the member was running when it was saved, but recorded nothing more, so its disk was full or stalled";
  return absl::StrCat(text, "the others heard it for at least ", DurationText(end.heard_micros - end.end_micros),
                      " more, so it was saved before theirs, or its disk was full or stalled");
}

Background::Background(const std::vector<traces::MemberRecording>& recordings)
    : survey(Survey::Of(recordings)),
      time(survey),
      clocks(FindClockFaults(survey, time)),
      early_ends(FindEarlyEnds(survey, time)) {}

int64_t Background::TimeOf(size_t member, size_t stint, int64_t own_micros) const {
  // A running member's recording may have grown since the survey.
  const size_t at = survey.first_stint[member] + stint;
  return at < survey.stints.size() && survey.stints[at].member == member ? time.At(at, own_micros) : 0;
}

}  // namespace lockstep::sim
