// This part of Storyteller tells how far the cluster came, and tabulates its nodes.
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "traces/application.h"
#include "traces/view/storyteller.h"

namespace lockstep::traces::view {

void Storyteller::TellCluster() {
  TellLeadership();
  TellFailedCalls();
  const Change* commit = nullptr;
  for (const Change& change : chronicle_.changes) {
    if (change.event <= end_ && change.after.commit > (commit ? commit->after.commit : 0)) commit = &change;
  }
  // The story of an entry has told its commit.
  if (commit != nullptr && commit->after.commit != mark_.index) {
    begin_ = std::min(begin_, commit->event);
    Say(commit->event,
        absl::StrCat("Node ", commit->node, " has committed entry ", commit->after.commit,
                     ", and no node commits a later one."),
        Weight::kEssential);
  }
  int faults_left = 2, logs_left = 2;
  bool has_phase = false;
  for (int event = end_; event >= 0; --event) {
    const uint32_t node = columns_.events.node[event];
    const std::string& text = columns_.events.text[event];
    const bool disturbs = KindAt(event) == EventKind::kLog && text.starts_with(kDisturbanceBegins);
    if (disturbs || KindAt(event) == EventKind::kHealed) {
      if (std::exchange(has_phase, true)) continue;
      begin_ = std::min(begin_, event);
      Say(event, disturbs ? "A" + text.substr(1) + "." : "From now on, the simulator spares a majority of the nodes.",
          Weight::kEssential);
      if (!disturbs) continue;
      // The disturbance may consist of minor faults.
      for (auto fault = chronicle_.faults.upper_bound(event); fault != chronicle_.faults.end(); ++fault) {
        if (absl::StrContains(text, absl::StrCat(": ", fault->second.name(), " "))) involved_.insert(fault->first);
      }
      break;
    } else if (node_ != 0 && node != node_) {
      continue;
    } else if (KindAt(event) == EventKind::kLog && !text.starts_with("DANGER: ") && logs_left-- > 0) {
      Say(event, absl::StrCat(node == 0 ? "The simulator" : absl::StrCat("Node ", node), " logs: ", Clipped(text)),
          Weight::kBackground);
    } else if (IsMajorFault(event) && faults_left-- > 0) {
      TellFault(event, node_ == 0 ? Weight::kBackground : Weight::kCause);
    }
  }
  const Change* const leader = LastElection(0, end_);
  TellCut(node_ != 0 || leader == nullptr ? node_ : leader->node, end_, Weight::kCause);
}

void Storyteller::TellLeadership() {
  const Change* const election = LastElection(0, end_);
  if (election != nullptr) TellElection(*election, Weight::kEssential);
  bool leads = election != nullptr;
  for (const Change& change : chronicle_.changes) {
    if (change.event > end_ || (election != nullptr && change.event <= election->event)) continue;
    if (leads && change.node == election->node && !change.after.leads()) {
      leads = false;
      if (!change.after.is_up) {
        TellFault(change.event, Weight::kEssential);
      } else {
        Say(change.event, absl::StrCat("Node ", change.node, " stops leading."), Weight::kEssential);
      }
    }
    const proto::Role role = change.after.role;
    const bool is_new = role != change.before.role || change.after.term != change.before.term;
    if (!leads && is_new && (role == proto::ROLE_CANDIDATE || role == proto::ROLE_PRE_CANDIDATE)) {
      return Say(change.event, absl::StrCat("Node ", change.node, " campaigns, but no node is elected from now on."),
                 Weight::kEssential);
    }
  }
  if (election == nullptr) Say(end_, "The trace shows no leader.", Weight::kEssential);
}

// Tells the writes that have ended without success since the last successful one. The trace does not say which calls of
// the services are writes, so all of those count.
void Storyteller::TellFailedCalls() {
  const bool has_words =
      std::ranges::any_of(chronicle_.operations, [](const auto& row) { return !row.second.words().empty(); });
  int first = -1, count = 0;
  for (const auto& [event, operation] : chronicle_.operations) {
    const bool reads = operation.kind() == proto::OPERATION_KIND_READ && !has_words;
    if (event > end_ || reads || operation.answer() == proto::ANSWER_PENDING) continue;
    count = operation.answer() == proto::ANSWER_OK ? 0 : count + 1;
    if (count == 1) first = event;
  }
  if (count == 0) return;
  const proto::Operation& operation = chronicle_.operations.at(first);
  Say(first,
      absl::StrCat(
          "A call of client ", operation.client(),
          operation.answer() == proto::ANSWER_FAILED ? " fails: " : " ends with an unknown outcome: ",
          chronicle_.RequestInWords(operation), ".",
          count == 1 ? ""
                     : absl::StrCat(" No later ", has_words ? "call" : "write", " succeeds (", count - 1, " tried).")),
      Weight::kCause);
}

void Storyteller::TabulateNodes() {
  static constexpr const char* kRoles[] = {"follower", "pre-candidate", "candidate", "leader"};
  StoryTable table{"Each node at the violation",
                   {"node", "id", "role", "term", "follows", "log", "synced", "committed", "applied", "voters",
                    "last step", "trouble"}};
  for (const uint32_t node : columns_.nodes) {
    const NodeFacts facts = chronicle_.FactsAt(node, end_);
    std::vector<std::string> cells(table.head.size()), troubles;
    int last = end_;
    for (; last >= 0; --last) {
      if (columns_.events.node[last] != node) continue;
      if (columns_.events.step[last] != 0 || KindAt(last) == EventKind::kStart) break;
      const auto fault = chronicle_.faults.find(last);
      if (fault != chronicle_.faults.end() && facts.is_up && troubles.empty() && IsMajorFault(last))
        troubles.push_back("no step since the fault " + fault->second.name());
    }
    if (facts.is_halted) troubles.emplace_back("halted");
    if (const std::string cut = CutInWords(node, end_); !cut.empty()) troubles.push_back(cut);
    if (last < 0) {
      cells[2] = chronicle_.group == 0 ? "not started" : "not started in this group";
    } else {
      const bool has_other_id = chronicle_.has_other_ids || facts.incarnation != 0;
      cells = {"",
               has_other_id ? absl::StrCat(facts.id, facts.incarnation == 0 ? "" : absl::StrCat(".", facts.incarnation))
                            : "",
               facts.is_up ? kRoles[proto::Role_IsValid(facts.role) ? facts.role : 0] : "down",
               absl::StrCat(facts.term),
               facts.is_up && facts.leader != 0 && facts.leader != node ? absl::StrCat(facts.leader) : "",
               absl::StrCat(facts.last),
               absl::StrCat(facts.durable),
               absl::StrCat(facts.commit),
               absl::StrCat(facts.applied),
               chronicle_.memberships[facts.members],
               SecondsInWords(columns_.micros[last]),
               ""};
    }
    cells.front() = absl::StrCat(node);
    cells.back() = absl::StrJoin(troubles, "; ");
    table.rows.push_back({std::move(cells), node == node_});
  }
  story_.tables.push_back(std::move(table));
}

}  // namespace lockstep::traces::view
