#include "sim/incident/trouble.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "sim/incident/story.h"

namespace lockstep::sim {
namespace {

struct KindWords {
  const char* name;
  const char* label;
  const char* sentence;  // The arguments are the member, the duration, the worst sample, the peers and the calls.
};

constexpr auto kKindWords = std::to_array<KindWords>({
    {"down", "down", "member $0 was down for $1"},
    {"paused", "paused", "member $0 was paused for $1: its process did not run"},
    {"throttled", "throttled", "member $0 was throttled for $1: its process ran only in short bursts"},
    {"error", "error", "member $0 had an error, and neither responded nor was recorded for $1"},
    {"unreachable", "no response",
     "member $0 neither responded nor was recorded for $1: it was down, paused or cut off"},
    {"diskError", "cannot write", "the disk of member $0 was full or failed for $1"},
    {"stalledDisk", "disk stalled", "the disk of member $0 stalled for $1"},
    {"lostLink", "link lost", "messages between member $0 and $3 did not arrive for $1"},
    {"starved", "short of CPU", "member $0 was short of CPU for $1: its event loop ran late"},
    {"slowDisk", "slow disk", "the disk of member $0 was slow for $1: syncs took up to $2"},
    {"slowApply", "slow apply", "member $0 applied entries slowly for $1: a batch took up to $2"},
    {"slowLink", "slow link", "the network between member $0 and $3 was slow for $1: messages took up to $2"},
    {"overload", "overloaded", "member $0 was overloaded for $1: calls were refused, or waited long for their turn"},
    {"refusing", "refusing", "member $0 refused $4 during $1"},
});

const KindWords& WordsOf(TroubleKind kind) { return kKindWords[static_cast<size_t>(kind)]; }

int64_t Overlap(const runtime::Episode& a, const runtime::Episode& b, int64_t slack = 0) {
  return std::max<int64_t>(
      0, std::min(a.until_micros + slack, b.until_micros) - std::max(a.from_micros - slack, b.from_micros));
}

bool CanExplain(const Trouble& cause, const Trouble& effect) {
  if (cause.kind >= effect.kind || effect.kind == TroubleKind::kDiskError || effect.kind == TroubleKind::kRefusing)
    return false;
  // Calls queue up behind any trouble. Overload in turn makes a member short of CPU.
  if (effect.kind == TroubleKind::kOverload) return cause.kind != TroubleKind::kStarved;
  if (!effect.Involves(cause.member)) return false;
  switch (cause.kind) {
    case TroubleKind::kDown:
    case TroubleKind::kPaused:
    case TroubleKind::kThrottled:
    case TroubleKind::kStarved:
      return true;
    case TroubleKind::kUnreachable:
      return !effect.peers.empty();
    case TroubleKind::kLostLink:
      return effect.kind == TroubleKind::kSlowLink && effect.Involves(cause.peers.front());
    default:
      return effect.peers.empty() && effect.kind != TroubleKind::kStarved;
  }
}

bool IsExplained(const Trouble& effect, const std::vector<Trouble>& causes, int64_t unit_micros) {
  // Connections take a while to come back after their cause has gone.
  const int64_t slack = effect.peers.empty() ? unit_micros : 3 * unit_micros;
  int64_t covered = 0;
  for (const Trouble& cause : causes)
    covered += CanExplain(cause, effect) ? Overlap(cause.period, effect.period, slack) : 0;
  return 4 * covered > 3 * effect.period.micros();
}

// Removes the links of one member from `links`, and returns them as one trouble. That member is the end of the first
// link that has trouble with more peers at that time.
Trouble TakeLinks(std::vector<Trouble>& links, int64_t unit_micros) {
  const Trouble first = links.front();
  const auto coincides = [&](const Trouble& link) {
    return link.kind == first.kind && Overlap(link.period, first.period, unit_micros) > 0;
  };
  std::map<NodeId, std::set<NodeId>> peers;
  for (const Trouble& link : links) {
    if (!coincides(link)) continue;
    peers[link.member].insert(link.peers.front());
    peers[link.peers.front()].insert(link.member);
  }
  Trouble joined = first;
  if (peers[first.peers.front()].size() > peers[first.member].size()) joined.member = first.peers.front();
  joined.peers.assign(peers[joined.member].begin(), peers[joined.member].end());
  links.erase(links.begin());
  std::erase_if(links, [&](const Trouble& link) {
    if (!coincides(link) || !link.Involves(joined.member)) return false;
    joined.period.from_micros = std::min(joined.period.from_micros, link.period.from_micros);
    joined.period.until_micros = std::max(joined.period.until_micros, link.period.until_micros);
    joined.period.worst_micros = std::max(joined.period.worst_micros, link.period.worst_micros);
    return true;
  });
  return joined;
}

// Every stall and pause is observed as throttling too. This decides for each such period whether it is told as
// throttling, as a milder lack of CPU, or only by its pauses.
void FindThrottling(std::vector<Trouble>& observed, int64_t unit_micros) {
  const auto is_throttled = [](const Trouble& trouble) { return trouble.kind == TroubleKind::kThrottled; };
  std::vector<Trouble> periods;
  std::ranges::copy_if(observed, std::back_inserter(periods), is_throttled);
  std::erase_if(observed, is_throttled);
  for (Trouble& stalls : periods) {
    const auto is_within = [&](const Trouble& other) {
      return other.kind == TroubleKind::kPaused && other.member == stalls.member &&
             Overlap(other.period, stalls.period) > 0;
    };
    const auto is_short = [&](const Trouble& other) {
      return is_within(other) && IsShortPause(other.period.micros(), unit_micros);
    };
    int64_t rest = stalls.period.slow_micros;
    for (const Trouble& other : observed) rest -= is_within(other) ? other.period.micros() : 0;
    if (static_cast<size_t>(std::ranges::count_if(observed, is_short)) >= kThrottlingPausesMin ||
        (rest >= 2 * unit_micros && 2 * stalls.period.slow_micros >= stalls.period.micros())) {
      std::erase_if(observed, is_short);
    } else if (rest >= (rest == stalls.period.slow_micros ? 0 : unit_micros)) {
      // A member may report a pause a second late, which then counts twice.
      stalls.kind = TroubleKind::kStarved;
    } else {
      continue;
    }
    observed.push_back(std::move(stalls));
  }
}

// Puts each silence down to what its member has recorded at that time: the end of its process, which is then the
// silence's detail, an error of its disk, or one of `errors`.
void BlameRecordedErrors(std::vector<Trouble>& troubles, const std::vector<Trouble>& errors, int64_t unit_micros) {
  for (size_t at = troubles.size(); at-- > 0;) {
    Trouble& silence = troubles[at];
    if (silence.kind != TroubleKind::kUnreachable) continue;
    if (!silence.detail.empty()) {
      silence.kind = TroubleKind::kDown;
      continue;
    }
    const auto is_at_silence = [&](const Trouble& error) {
      return error.member == silence.member && error.period.from_micros <= silence.period.until_micros + unit_micros &&
             error.period.until_micros >= silence.period.from_micros - 2 * unit_micros;
    };
    const auto disk = std::ranges::find_if(
        troubles, [&](const Trouble& other) { return other.kind == TroubleKind::kDiskError && is_at_silence(other); });
    if (disk != troubles.end()) {
      if (silence.period.until_micros > disk->period.until_micros + 2 * unit_micros)
        absl::StrAppend(&disk->detail, disk->detail.empty() ? "" : "; ", "then it neither responded nor was recorded");
      disk->period.from_micros = std::min(disk->period.from_micros, silence.period.from_micros);
      disk->period.until_micros = std::max(disk->period.until_micros, silence.period.until_micros);
      troubles.erase(troubles.begin() + static_cast<ptrdiff_t>(at));
    } else if (const auto error = std::ranges::find_if(errors, is_at_silence); error != errors.end()) {
      silence.kind = TroubleKind::kError;
      silence.detail = error->detail;
    }
  }
}

}  // namespace

const char* ToString(TroubleKind kind) { return WordsOf(kind).name; }
const char* LabelOf(TroubleKind kind) { return WordsOf(kind).label; }

bool Trouble::Involves(NodeId id) const { return id == member || std::ranges::contains(peers, id); }

std::string TroubleText(const Trouble& trouble, const MemberNames& names) {
  std::string length = trouble.is_length_unknown ? kUnknownTime : DurationText(trouble.period.micros());
  if (trouble.periods > 1) absl::StrAppend(&length, " in ", trouble.periods, " periods");
  const int64_t calls = trouble.refused_calls;
  std::string text =
      absl::Substitute(absl::string_view(WordsOf(trouble.kind).sentence), names.Label(trouble.member), length,
                       DurationText(trouble.period.worst_micros), names.OfAll(trouble.peers),
                       calls == 0 ? "clients" : absl::StrCat(calls, calls == 1 ? " request" : " requests"));
  if (!trouble.detail.empty()) absl::StrAppend(&text, " (", trouble.detail, ")");
  return trouble.has_cost_leadership ? text + ", and it gave up leadership because of its disk" : text;
}

std::vector<Trouble> JoinRepeated(const std::vector<Trouble>& troubles) {
  std::vector<Trouble> joined;
  for (const Trouble& trouble : troubles) {
    const auto first = std::ranges::find_if(joined, [&](const Trouble& other) {
      return other.kind == trouble.kind && other.member == trouble.member && other.peers == trouble.peers &&
             other.detail == trouble.detail;
    });
    if (first == joined.end()) {
      joined.push_back(trouble);
      continue;
    }
    ++first->periods;
    first->period.until_micros += trouble.period.micros();
    first->period.worst_micros = std::max(first->period.worst_micros, trouble.period.worst_micros);
    first->has_cost_leadership |= trouble.has_cost_leadership;
    first->is_length_unknown |= trouble.is_length_unknown;
    first->refused_calls += trouble.refused_calls;
  }
  return joined;
}

std::vector<Trouble> FindCauses(std::vector<Trouble> observed, int64_t unit_micros) {
  FindThrottling(observed, unit_micros);
  std::ranges::stable_sort(observed, {},
                           [](const Trouble& trouble) { return std::pair(trouble.kind, -trouble.period.micros()); });
  std::vector<Trouble> errors, unexplained, causes, links;
  for (Trouble& trouble : observed) {
    if (trouble.kind == TroubleKind::kError) {
      errors.push_back(std::move(trouble));
    } else if (!IsExplained(trouble, unexplained, unit_micros)) {
      unexplained.push_back(std::move(trouble));
    }
  }
  // A member's silence has explained that of its links by now.
  BlameRecordedErrors(unexplained, errors, unit_micros);
  for (const Trouble& trouble : unexplained) {
    std::vector<Trouble>& list = trouble.peers.empty() ? causes : links;
    list.push_back(trouble);
  }
  while (!links.empty()) causes.push_back(TakeLinks(links, unit_micros));
  std::ranges::stable_sort(causes, {}, [](const Trouble& trouble) { return trouble.period.from_micros; });
  return causes;
}

}  // namespace lockstep::sim
