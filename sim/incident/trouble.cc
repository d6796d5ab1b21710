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
  const char* sentence;  // The arguments are the member, the duration, the worst sample and the peers.
};

constexpr auto kKindWords = std::to_array<KindWords>({
    {"down", "down", "member $0 was down for $1"},
    {"paused", "paused", "member $0 was paused for $1: its process did not run"},
    {"throttled", "throttled", "member $0 was throttled for $1: its process ran only in short bursts"},
    {"unreachable", "no response",
     "member $0 neither responded nor was recorded for $1: it was down, paused or cut off"},
    {"diskError", "cannot write", "the disk of member $0 was full or failed for $1"},
    {"stalledDisk", "disk stalled", "the disk of member $0 stalled for $1"},
    {"lostLink", "link lost", "the network between member $0 and $3 was cut for $1"},
    {"starved", "short of CPU", "member $0 was short of CPU for $1: its event loop ran late"},
    {"slowDisk", "slow disk", "the disk of member $0 was slow for $1: syncs took up to $2"},
    {"slowApply", "slow apply", "member $0 applied entries slowly for $1: a batch took up to $2"},
    {"slowLink", "slow link", "the network between member $0 and $3 was slow for $1: messages took up to $2"},
    {"overload", "overloaded", "member $0 was overloaded for $1: calls were refused, or waited long for their turn"},
});

const KindWords& WordsOf(TroubleKind kind) { return kKindWords[static_cast<size_t>(kind)]; }

int64_t Overlap(const runtime::Episode& a, const runtime::Episode& b, int64_t slack = 0) {
  return std::max<int64_t>(
      0, std::min(a.until_micros + slack, b.until_micros) - std::max(a.from_micros - slack, b.from_micros));
}

bool CanExplain(const Trouble& cause, const Trouble& effect) {
  if (cause.kind >= effect.kind) return false;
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

}  // namespace

const char* ToString(TroubleKind kind) { return WordsOf(kind).name; }
const char* LabelOf(TroubleKind kind) { return WordsOf(kind).label; }

bool Trouble::Involves(NodeId id) const { return id == member || std::ranges::contains(peers, id); }

std::string TroubleText(const Trouble& trouble, const MemberNames& names) {
  std::string peers = trouble.peers.size() == 1 ? "member" : "members";
  for (const NodeId peer : trouble.peers)
    absl::StrAppend(&peers,
                    peer == trouble.peers.front()  ? " "
                    : peer == trouble.peers.back() ? " and "
                                                   : ", ",
                    names.Label(peer));
  std::string text = absl::Substitute(absl::string_view(WordsOf(trouble.kind).sentence), names.Label(trouble.member),
                                      trouble.is_length_unknown ? kUnknownTime : DurationText(trouble.period.micros()),
                                      DurationText(trouble.period.worst_micros), peers);
  if (!trouble.detail.empty()) absl::StrAppend(&text, " (", trouble.detail, ")");
  return trouble.has_cost_leadership ? text + ", and it gave up leadership because of its disk" : text;
}

std::vector<Trouble> FindCauses(std::vector<Trouble> observed, int64_t unit_micros) {
  FindThrottling(observed, unit_micros);
  std::ranges::stable_sort(observed, {},
                           [](const Trouble& trouble) { return std::pair(trouble.kind, -trouble.period.micros()); });
  std::vector<Trouble> unexplained, causes, links;
  for (Trouble& trouble : observed) {
    if (!IsExplained(trouble, unexplained, unit_micros)) unexplained.push_back(std::move(trouble));
  }
  // A member that cannot write neither responds nor records. Its silence has explained that of its links by now.
  const auto is_silenced_by_disk = [&](const Trouble& silence) {
    return silence.kind == TroubleKind::kUnreachable && std::ranges::any_of(unexplained, [&](const Trouble& disk) {
             return disk.kind == TroubleKind::kDiskError && disk.member == silence.member &&
                    4 * Overlap(disk.period, silence.period, unit_micros) > 3 * silence.period.micros();
           });
  };
  for (const Trouble& trouble : unexplained) {
    if (is_silenced_by_disk(trouble)) continue;
    std::vector<Trouble>& list = trouble.peers.empty() ? causes : links;
    list.push_back(trouble);
  }
  while (!links.empty()) causes.push_back(TakeLinks(links, unit_micros));
  std::ranges::stable_sort(causes, {}, [](const Trouble& trouble) { return trouble.period.from_micros; });
  return causes;
}

}  // namespace lockstep::sim
