// This part of Storyteller follows one index through all logs.
#include <algorithm>
#include <array>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "traces/view/storyteller.h"

namespace lockstep::traces::view {
namespace {

// A Turn is a change of what one log holds at the index in question.
struct Turn {
  int event = 0;
  uint32_t node = 0;
  Holding from, to;
};

constexpr auto kOfLosses = std::to_array<std::string_view>(
    {"AckedNeverLost", "WritesKept", "SuccessAppliedProp", "ObjectIntact", "StatesAgree", kUnexpected});

bool IsEntry(const Holding& holding) { return holding.kind == Holding::Kind::kEntry; }

std::string EntryName(uint64_t index, const Holding& entry) {
  return absl::StrCat("entry ", index, " of term ", entry.term);
}

std::vector<Turn> TurnsAt(const Columns& columns, const Chronicle& chronicle, uint64_t index, int end) {
  std::vector<Turn> turns;
  for (const auto& [node, logs] : columns.logs) {
    std::set<int> events(logs.event.begin(), logs.event.end());
    if (const auto placed = chronicle.placements.find({node, index}); placed != chronicle.placements.end()) {
      for (const Chronicle::Placement& placement : placed->second) events.insert(placement.event);
    }
    Holding known;
    for (auto event = events.begin(); event != events.end() && *event <= end; ++event) {
      const Holding now = chronicle.HoldingAt(node, *event, index);
      if (now.kind == Holding::Kind::kUnknown || now == known) continue;
      // An entry whose content becomes known is the same entry.
      if (IsEntry(now) && !turns.empty() && turns.back().node == node && IsEntry(known) && !known.Lacks(now)) {
        if (now.content != 0) turns.back().to = known = now;
        continue;
      }
      if (IsEntry(now) || IsEntry(known)) turns.push_back({*event, node, known, now});
      known = now;
    }
  }
  std::ranges::stable_sort(turns, {}, &Turn::event);
  return turns;
}

}  // namespace

// Returns the first commit of each different entry at `index`.
std::vector<Storyteller::Commit> Storyteller::CommitsAt(uint64_t index) const {
  std::vector<Commit> commits;
  for (const Change& change : chronicle_.changes) {
    if (change.event > end_ || change.before.commit >= index || change.after.commit < index) continue;
    const Holding entry = chronicle_.HoldingAt(change.node, change.event, index);
    const auto differs = [&entry](const Commit& commit) { return entry.Lacks(commit.entry); };
    if (IsEntry(entry) && std::ranges::all_of(commits, differs)) commits.push_back({change.event, change.node, entry});
  }
  return commits;
}

// Returns the first index at which nodes commit different entries, or 0.
uint64_t Storyteller::FindConflict() const {
  std::map<uint64_t, Holding> committed;
  for (const Change& change : chronicle_.changes) {
    if (change.event > end_) break;
    for (auto at = chronicle_.placements.upper_bound({change.node, change.before.commit});
         at != chronicle_.placements.end() && at->first <= std::pair(change.node, change.after.commit); ++at) {
      const uint64_t index = at->first.second;
      const Holding entry = chronicle_.HoldingAt(change.node, change.event, index);
      if (IsEntry(entry) && entry.Lacks(committed.emplace(index, entry).first->second)) return index;
    }
  }
  return 0;
}

// An entry is lost if it was committed, and the leader of a later term lacks it.
void Storyteller::FindLostEntry() {
  const auto newest = std::ranges::max_element(elections_, {}, [](const Change* e) { return e->after.term; });
  const auto is_lost = [&](uint64_t index, const Commit& commit) {
    return newest != elections_.end() && (*newest)->after.term > chronicle_.FactsAt(commit.node, commit.event).term &&
           chronicle_.HoldingAt((*newest)->node, (*newest)->event, index).Lacks(commit.entry);
  };
  std::vector<uint64_t> indexes = {why_.lost_index, mark_.index};
  // A check of the clients may notice a loss that no check of the logs has reported. A command is preferred.
  const std::string& property = columns_.violation->property();
  const bool may_be_loss = why_.subject == Explanation::Subject::kClients || std::ranges::contains(kOfLosses, property);
  std::pair<bool, uint64_t> found;
  uint64_t committed = 0;
  for (const Change& change : chronicle_.changes) {
    if (change.event > end_ || !may_be_loss || mark_.index != 0 || found.first) break;
    for (auto at = chronicle_.placements.upper_bound({change.node, committed});
         at != chronicle_.placements.end() && at->first <= std::pair(change.node, change.after.commit); ++at) {
      committed = at->first.second;
      const Holding entry = chronicle_.HoldingAt(change.node, change.event, committed);
      if (!IsEntry(entry) || !is_lost(committed, {change.event, change.node, entry})) continue;
      const bool is_command = chronicle_.contents[entry.content].name.find("command") != std::string::npos;
      if (found.second == 0 || (is_command && !found.first)) found = {is_command, committed};
    }
  }
  if (may_be_loss && mark_.index == 0 && why_.lost_index == 0 && found.second == 0) mark_.index = FindConflict();
  indexes.push_back(found.second);
  for (const uint64_t index : indexes) {
    const std::vector<Commit> commits = index == 0 ? std::vector<Commit>() : CommitsAt(index);
    if (commits.empty() || (index != why_.lost_index && !is_lost(index, commits[0]))) continue;
    lost_ = commits[0];
    mark_.lost_index = index;
    mark_.lost_term = lost_->entry.term;
    for (const uint32_t node : columns_.nodes) {
      // A follower that has never had an entry there only lags.
      const bool lags = !chronicle_.FactsAt(node, end_).leads() && !chronicle_.placements.contains({node, index});
      if (!lags && chronicle_.HoldingAt(node, end_, index).Lacks(lost_->entry)) mark_.lacking.insert(node);
    }
    if (newest != elections_.end() && is_lost(index, *lost_)) TellElection(**newest, Weight::kEssential);
    return;
  }
}

void Storyteller::TellEntry(uint64_t index) {
  const std::vector<Turn> turns = TurnsAt(columns_, chronicle_, index, end_);
  const std::vector<Commit> commits = CommitsAt(index);
  // An entry matters if it was committed or is still in a log.
  const auto matters = [&](const Holding& entry) {
    return std::ranges::any_of(commits, [&](const Commit& commit) { return !commit.entry.Lacks(entry); }) ||
           std::ranges::any_of(columns_.nodes, [&](uint32_t node) {
             const Holding held = chronicle_.HoldingAt(node, end_, index);
             return IsEntry(held) && !held.Lacks(entry);
           });
  };
  std::map<Holding, std::set<uint32_t>> holders;
  std::set<uint32_t> receivers;
  for (size_t i = 0; i < turns.size(); ++i) {
    const auto [event, node, from, held] = turns[i];
    const NodeFacts facts = chronicle_.FactsAt(node, event);
    const bool starts = KindAt(event) == EventKind::kStart;
    if (!IsEntry(held)) {
      const NodeFacts before = chronicle_.FactsAt(node, event - 1);
      if (!matters(from)) continue;
      if (starts) {
        TellRestart({event, node, before, facts},
                    absl::StrCat("without ", EntryName(index, from),
                                 before.durable < index ? ", whose sync it had not seen complete" : ""));
      } else {
        Say(event, absl::StrCat("Node ", node, " removes ", EntryName(index, from), " from its log."), Weight::kCause);
      }
      continue;
    }
    const auto known = std::ranges::find_if(holders, [&](const auto& row) { return !row.first.Lacks(turns[i].to); });
    const bool is_new = known == holders.end();
    holders[is_new ? held : known->first].insert(node);
    const Weight weight = matters(held) ? Weight::kEssential : Weight::kBackground;
    const std::string content = held.content == 0 ? "" : ": " + chronicle_.contents[held.content].name;
    if (is_new && matters(held)) begin_ = std::min(begin_, event);
    if (is_new && facts.leads() && facts.term == held.term && !starts) {
      if (const Change* const election = LastElection(node, event))
        TellElection(*election, matters(held) ? Weight::kCause : Weight::kBackground);
      Say(event, absl::StrCat("Node ", node, " appends ", EntryName(index, held), content, "."), weight);
      if (matters(held)) TellCut(node, event, Weight::kCause);
    } else if (IsEntry(from)) {
      Say(event,
          absl::StrCat("Node ", node, " replaces ", EntryName(index, from), " with ",
                       from.term == held.term ? "another of that term" : absl::StrCat("that of term ", held.term),
                       is_new || from.term == held.term ? content : "", "."),
          node == node_ || (lost_ && !lost_->entry.Lacks(from)) ? weight : std::min(weight, Weight::kCause));
    } else if (is_new || starts) {
      Say(event, absl::StrCat("Node ", node, starts ? " starts with " : " has ", EntryName(index, held), content, "."),
          is_new ? weight : Weight::kBackground);
    } else {
      // Copies that follow each other share a sentence.
      receivers.insert(node);
      const Turn* const next = i + 1 < turns.size() ? &turns[i + 1] : nullptr;
      if (next != nullptr && next->to == held && !IsEntry(next->from) && KindAt(next->event) != EventKind::kStart)
        continue;
      Say(event, absl::StrCat("By now, ", EntryName(index, held), " has reached ", NodesInWords(receivers), "."),
          std::min(weight, Weight::kCause));
      receivers.clear();
    }
  }
  for (const Commit& commit : commits) TellCommit(index, commit);
  if (const Change* const election = LastElection(node_, end_); election && chronicle_.FactsAt(node_, end_).leads())
    TellElection(*election, Weight::kEssential);

  // The loss of a message counts if it carried the entry to a node that still lacks it.
  const MessageColumns& messages = columns_.messages;
  for (size_t k = 0; k < messages.end.size(); ++k) {
    const int lost = messages.end[k];
    if (messages.fate[k] != 2 || lost > end_ || lost < begin_) continue;
    const Holding sent = chronicle_.HoldingAt(messages.from[k], messages.begin[k], index);
    if (columns_.message_names[messages.kind[k]] == "AppendEntries" && columns_.events.low[lost] <= index &&
        index <= columns_.events.high[lost] && chronicle_.HoldingAt(messages.to[k], end_, index).Lacks(sent))
      involved_.insert(lost);
  }
  std::erase_if(holders, [&](const auto& row) { return !matters(row.first) && holders.size() > 3; });
  TabulateEntries(index, holders);
}

void Storyteller::TellCommit(uint64_t index, const Commit& commit) {
  std::set<uint32_t> synced;
  bool is_complete = true;
  for (const uint32_t node : columns_.nodes) {
    const Holding held = chronicle_.HoldingAt(node, commit.event, index);
    const NodeFacts facts = chronicle_.FactsAt(node, commit.event);
    if (IsEntry(held) && !held.Lacks(commit.entry) && facts.durable >= index) synced.insert(node);
    is_complete = is_complete && (held.kind != Holding::Kind::kUnknown || (facts.id != 0 && facts.last < index));
  }
  const NodeFacts facts = chronicle_.FactsAt(commit.node, commit.event);
  if (const Change* const election = LastElection(commit.node, commit.event); election && facts.leads())
    TellElection(*election, Weight::kCause);
  std::string text = absl::StrCat("Node ", commit.node, " commits ", EntryName(index, commit.entry));
  if (facts.term != commit.entry.term) absl::StrAppend(&text, " in term ", facts.term);
  if (is_complete)
    absl::StrAppend(&text, ", when ", NodesInWords(synced), synced.size() > 1 ? " have" : " has", " synced it");
  const bool is_violation = commit.event == end_ && why_.subject == Explanation::Subject::kEntry;
  if (!is_violation) Say(commit.event, text + ".", Weight::kEssential);
  const Content& content = chronicle_.contents[commit.entry.content];
  for (const auto& [event, operation] : chronicle_.operations) {
    if (event > end_ || operation.answer() != proto::ANSWER_OK || operation.kind() == proto::OPERATION_KIND_READ)
      continue;
    if (content.client == operation.client() &&
        (content.value == operation.argument() || content.sequence == operation.sequence()))
      return TellAnswer(event, Weight::kEssential);
  }
}

void Storyteller::TabulateEntries(uint64_t index, const std::map<Holding, std::set<uint32_t>>& holders) {
  if (story_.tables.empty())
    story_.tables.push_back({"The entries in question", {"index", "term", "content", "in the log of", "fate"}});
  const std::vector<Commit> commits = CommitsAt(index);
  for (const auto& [entry, ever] : holders) {
    // The trace does not show what a log holds after a compaction, because a snapshot may have replaced the entry.
    std::set<uint32_t> now, earlier;
    for (const uint32_t node : ever) {
      const Holding held = chronicle_.HoldingAt(node, end_, index);
      if (!held.Lacks(entry)) (IsEntry(held) ? now : earlier).insert(node);
    }
    std::string logs = now.empty() && !earlier.empty() ? "" : NodesInWords(now);
    if (!earlier.empty()) absl::StrAppend(&logs, logs.empty() ? "" : "; ", "earlier ", NodesInWords(earlier));
    std::string fate = "not committed";
    for (const Commit& commit : commits) {
      if (!commit.entry.Lacks(entry)) fate = absl::StrCat("committed by node ", commit.node);
    }
    // A node may commit an entry and compact it in one step, which hides its term.
    const auto has_passed = [&](uint32_t node) { return chronicle_.FactsAt(node, end_).commit >= index; };
    if (commits.empty() && std::ranges::any_of(columns_.nodes, has_passed)) fate.clear();
    const bool is_lost = index == mark_.lost_index && !lost_->entry.Lacks(entry);
    if (is_lost)
      fate =
          absl::StrCat("LOST: ", fate, mark_.lacking.empty() ? "" : ", but missing at " + NodesInWords(mark_.lacking));
    const Content& content = chronicle_.contents[entry.content];
    story_.tables[0].rows.push_back(
        {{absl::StrCat(index), absl::StrCat(entry.term),
          content.circumstances.empty() ? content.name : content.name + ", " + content.circumstances, logs, fate},
         is_lost});
  }
}

}  // namespace lockstep::traces::view
