// This part of Storyteller puts faults into words, and chooses those that stay visible.
#include <algorithm>
#include <array>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "traces/view/storyteller.h"

namespace lockstep::traces::view {
namespace {

// These faults strike single messages or requests, many times in a run.
constexpr auto kMinorFaults = std::to_array<std::string_view>(
    {"loss", "delay", "duplicate", "late-duplicate", "reorder", "split-read", "unreachable", "half-open", "cancel",
     "write-reorder", "snapshot", "early-timeout", "clock-drift", "clock-jump"});
// The record of a crash or a cut follows or precedes these, and says the same.
constexpr auto kCompanions =
    std::to_array<std::string_view>({"lose-unsynced", "torn-write", "partition", "one-way", "partial", "flapping",
                                     "isolate-leader", "bridge", "few-followers"});

using FaultWords = std::pair<std::string_view, const char*>;
constexpr auto kFaultWords = std::to_array<FaultWords>({
    {"pause", "Node $0 is paused."},
    {"pause-within", "Node $0 is paused."},
    {"suspend", "Node $0 is frozen together with its clock."},
    {"slow-disk", "The disk of node $0 becomes slow."},
    {"disk-stall", "The disk of node $0 stalls."},
    {"disk-full", "The disk of node $0 is full."},
    {"write-failure", "A write of node $0 fails."},
    {"sync-failure", "A sync of node $0 fails."},
    {"wipe", "Node $0 loses its disk."},
    {"slow-apply", "The state machine of node $0 becomes slow."},
    {"apply-stall", "The state machine of node $0 hangs."},

    {"transfer", "An operator asks node $0 to hand the leadership over."},
    {"membership", "An operator asks for a change of members, at node $0."},
    {"shutdown", "An operator shuts node $0 down."},
});

}  // namespace

bool Storyteller::IsMajorFault(int event) const {
  if (KindAt(event) != EventKind::kFault) return KindAt(event) == EventKind::kCrash;
  const proto::Fault& fault = chronicle_.faults.at(event);
  return fault.node().number() != 0 && fault.phase() == proto::PHASE_ONCE && !fault.name().starts_with("crash") &&
         !std::ranges::contains(kMinorFaults, fault.name()) && !std::ranges::contains(kCompanions, fault.name());
}

void Storyteller::TellFault(int event, Weight weight) {
  const uint32_t node = columns_.events.node[event];
  if (KindAt(event) == EventKind::kFault) {
    const std::string& name = chronicle_.faults.at(event).name();
    const auto* const words = std::ranges::find(kFaultWords, name, &FaultWords::first);
    return Say(event,
               words == kFaultWords.end() ? absl::StrCat("The fault \"", name, "\" strikes node ", node, ".")
                                          : absl::Substitute(words->second, node),
               weight);
  }
  // The same record tells of a crash and of a clean stop.
  bool has_crashed = chronicle_.is_scenario;
  for (int before = event; before >= 0 && columns_.micros[before] == columns_.micros[event]; --before) {
    const auto fault = chronicle_.faults.find(before);
    has_crashed = has_crashed || (fault != chronicle_.faults.end() && fault->second.name().starts_with("crash") &&
                                  (columns_.events.node[before] == node || columns_.events.node[before] == 0));
  }
  Say(event, absl::StrCat("Node ", node, has_crashed ? " crashes." : " stops."), weight);
}

std::optional<size_t> Storyteller::CutAt(int event) const {
  const size_t count = std::ranges::upper_bound(columns_.cuts.event, event) - columns_.cuts.event.begin();
  return count == 0 ? std::nullopt : std::optional(count - 1);
}

std::string Storyteller::CutInWords(uint32_t node, int event) const {
  const std::optional<size_t> cut = CutAt(event);
  if (!cut.has_value()) return "";
  const auto& links = columns_.cuts.links[*cut];
  std::map<size_t, std::set<uint32_t>> others;
  for (const uint32_t other : columns_.nodes) {
    const size_t way = (std::ranges::contains(links, std::pair(node, other)) ? 1 : 0) +
                       (std::ranges::contains(links, std::pair(other, node)) ? 2 : 0);
    if (way != 0 && other != node) others[way].insert(other);
  }
  return absl::StrJoin(others, ", ", [](std::string* out, const auto& way) {
    absl::StrAppend(out,
                    way.first == 1   ? "cannot send to "
                    : way.first == 2 ? "cannot hear "
                                     : "cannot reach ",
                    NodesInWords(way.second));
  });
}

// Tells the cut of `node` that stands at `event`, where it began.
void Storyteller::TellCut(uint32_t node, int event, Weight weight) {
  const std::string words = CutInWords(node, event);
  if (words.empty()) return;
  size_t cut = *CutAt(event);
  while (cut > 0 && CutInWords(node, columns_.cuts.event[cut - 1]) == words) --cut;
  if (std::ranges::count(story_.sentences, columns_.cuts.event[cut], &Sentence::at) != 0) return;
  Say(columns_.cuts.event[cut], absl::StrCat("The network is cut: node ", node, " ", words, "."), weight);
}

// Tells which of the messages that the violation rests on were delayed or duplicated.
void Storyteller::TellDelays() {
  const MessageColumns& messages = columns_.messages;
  const std::vector<int> rests = columns_.RestsOn();
  for (size_t k = 0; k < messages.end.size(); ++k) {
    if (messages.fate[k] != 1 || !std::ranges::binary_search(rests, messages.end[k])) continue;
    const int sent = messages.begin[k];
    const bool is_copy = KindAt(sent) == EventKind::kDuplicated;
    const auto fault = chronicle_.faults.find(sent + 1);
    const bool is_delayed = fault != chronicle_.faults.end() && fault->second.name() == "delay" &&
                            columns_.events.node[sent + 1] == messages.from[k] &&
                            fault->second.peer().number() == messages.to[k];
    if (!is_copy && !is_delayed) continue;
    involved_.insert(is_copy ? sent : sent + 1);
    if (messages.end[k] != end_) continue;
    Say(sent,
        absl::StrCat("The network ", is_copy ? "duplicates " : "delays ", columns_.message_names[messages.kind[k]],
                     " from node ", messages.from[k], " to node ", messages.to[k], "."),
        Weight::kCause);
  }
}

// A fault stays visible if the story involves it, or if it is among the last ones at the node of the violation. Stories
// about the cluster or its clients know less about causes, so they also keep what strikes their nodes meanwhile.
void Storyteller::HideFaults() {
  std::set<uint32_t> cast = {node_};
  for (const Sentence& sentence : story_.sentences) {
    involved_.insert(sentence.at);
    cast.insert(columns_.events.node[sentence.at]);
  }
  cast.erase(0);
  using enum Explanation::Subject;
  const bool is_wide = why_.subject == kCluster || why_.subject == kClients;
  const CutColumns& cuts = columns_.cuts;
  for (size_t i = 0; i < cuts.event.size(); ++i) {
    const bool is_meanwhile =
        is_wide && cuts.event[i] <= end_ && (i + 1 == cuts.event.size() || cuts.event[i + 1] > begin_);
    const auto strikes = [&cast](const auto& link) { return cast.contains(link.first) || cast.contains(link.second); };
    const bool ends_visible_cut = cuts.links[i].empty() && i > 0 && involved_.contains(cuts.event[i - 1]);
    if (ends_visible_cut || (is_meanwhile && std::ranges::any_of(cuts.links[i], strikes)))
      involved_.insert(cuts.event[i]);
  }
  const bool depends_on_clocks = why_.subject == kClients || absl::StrContains(why_.text, "lease");
  const int count = static_cast<int>(columns_.events.kind.size());
  for (int event = end_, own_left = 3; event >= 0; --event) {
    const uint32_t node = columns_.events.node[event];
    if (!cast.contains(node)) continue;
    const std::string name = KindAt(event) == EventKind::kFault ? chronicle_.faults.at(event).name() : "";
    if (depends_on_clocks && (name == "clock-drift" || (name == "clock-jump" && event >= begin_)))
      involved_.insert(event);
    if (event >= begin_ && IsMajorFault(event) && (is_wide || (node == node_ && own_left-- > 0)))
      involved_.insert(event);
  }
  // The records of one crash or cut have the same time.
  std::set<int64_t> moments;
  for (const int event : involved_) {
    if (KindAt(event) == EventKind::kCrash || KindAt(event) == EventKind::kCut) moments.insert(columns_.micros[event]);
  }
  for (int event = 0; event < count; ++event) {
    const EventKind kind = KindAt(event);
    if (involved_.contains(event)) continue;
    if (kind == EventKind::kFault) {
      const proto::Fault& fault = chronicle_.faults.at(event);
      const bool is_minor = std::ranges::contains(kMinorFaults, fault.name());
      const bool is_companion = !is_minor && moments.contains(columns_.micros[event]);
      // An operator's action, such as a restore, may strike the whole cluster.
      const bool strikes_all = !is_minor && fault.node().number() == 0 && fault.phase() == proto::PHASE_ONCE;
      if (is_companion || (strikes_all && begin_ <= event && event <= end_)) continue;
    } else if (kind != EventKind::kCrash && kind != EventKind::kCut && kind != EventKind::kLost &&
               kind != EventKind::kDuplicated) {
      continue;
    }
    story_.hidden_faults.push_back(event);
  }
}

}  // namespace lockstep::traces::view
