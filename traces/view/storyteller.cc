#include "traces/view/storyteller.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace lockstep::traces::view {

Storyteller::Storyteller(const Columns& columns, const Chronicle& chronicle)
    : columns_(columns),
      chronicle_(chronicle),
      why_(Explain(*columns.violation, columns.has_adapter)),
      end_(columns.ViolationEvent()),
      node_(columns.events.node.back()),
      begin_(end_) {
  using Subject = Explanation::Subject;
  for (const Change& change : chronicle_.changes) {
    const bool goes_on = change.before.leads() && change.before.term == change.after.term;
    if (change.event <= end_ && change.after.leads() && !goes_on) elections_.push_back(&change);
  }
  // The user may have chosen another group than that of the violation.
  const bool is_elsewhere =
      chronicle_.group != 0 && NumberAfter(why_.text, "group ").value_or(chronicle_.group) != chronicle_.group;
  const Subject subject = is_elsewhere ? Subject::kCluster : why_.subject;
  if (subject == Subject::kEntry) mark_.index = why_.index;
  FindLostEntry();
  if (mark_.index == 0) mark_.index = mark_.lost_index;
  if (mark_.index != 0) TellEntry(mark_.index);
  if (mark_.lost_index != 0 && mark_.lost_index != mark_.index) TellEntry(mark_.lost_index);
  if (subject == Subject::kElection) TellVotes();
  if (subject == Subject::kClients) TellClients();
  if (subject == Subject::kCluster || story_.sentences.empty()) TellCluster();
  if (subject != Subject::kEntry || story_.tables[0].rows.empty()) TabulateNodes();
  TellMembers(subject == Subject::kEntry ? Weight::kBackground : Weight::kCause);
  TellOtherViolations();
  TellDelays();
  TellLastStep();
  for (const Sentence& sentence : story_.sentences) {
    if (sentence.weight != Weight::kBackground) involved_.insert(sentence.at);
  }
  Shorten(story_.sentences);
  TellReturns();
  HideFaults();

  const bool names_node = node_ == 0 || why_.text.starts_with("Node ") || why_.text.starts_with("The ");
  const int64_t micros = columns_.violation->time_micros();
  story_.violation = {end_, micros != 0 ? micros : columns_.micros[end_],
                      names_node ? why_.text : absl::StrCat("Node ", node_, ": ", why_.text)};
  story_.meaning = why_.meaning;
  for (const Explanation::Other& other : why_.others) {
    const bool is_told = std::ranges::count(story_.sentences, other.text, &Sentence::text) != 0;
    if (!is_told) absl::StrAppend(&story_.meaning, "\nAlso, at step ", other.step, ": ", other.text);
  }
}

void Storyteller::Say(int event, std::string text, Weight weight) {
  story_.sentences.push_back({event, columns_.micros[event], std::move(text), weight});
}

const Chronicle::Change* Storyteller::LastElection(uint32_t node, int event) const {
  for (auto election = elections_.rbegin(); election != elections_.rend(); ++election) {
    if ((*election)->event <= event && (node == 0 || (*election)->node == node)) return *election;
  }
  return nullptr;
}

// Tells the election, and the last fault that struck the previous leader while it led.
void Storyteller::TellElection(const Change& election, Weight weight) {
  const char* const verb = election.before.is_up                         ? " becomes"
                           : KindAt(election.event) == EventKind::kStart ? " starts as"
                                                                         : " is";
  std::string text = absl::StrCat("Node ", election.node, verb, " the leader of term ", election.after.term);
  if (why_.subject == Explanation::Subject::kElection)
    absl::StrAppend(&text, ", whose voters it takes to be ", chronicle_.memberships[election.after.members]);
  if (lost_.has_value() && lost_->event < election.event && election.event != end_ &&
      chronicle_.HoldingAt(election.node, election.event, mark_.lost_index).Lacks(lost_->entry))
    absl::StrAppend(&text, ", without entry ", mark_.lost_index, " of term ", lost_->entry.term);
  Say(election.event, text + ".", weight);
  const Change* const previous = LastElection(0, election.event - 1);
  if (previous == nullptr) return;
  const Weight lighter = weight == Weight::kEssential ? Weight::kCause : Weight::kBackground;
  for (int event = election.event; event > previous->event; --event) {
    if (columns_.events.node[event] != previous->node || !IsMajorFault(event)) continue;
    if (chronicle_.FactsAt(previous->node, event - 1).leads()) return TellFault(event, lighter);
  }
  TellCut(previous->node, election.event, lighter);
}

void Storyteller::TellRestart(const Change& start, const std::string& how) {
  int crash = start.event;
  while (crash >= 0 && (KindAt(crash) != EventKind::kCrash || columns_.events.node[crash] != start.node)) --crash;
  if (crash >= 0) TellFault(crash, Weight::kCause);
  // A fault that strikes a node while it is down concerns its disk.
  for (int event = crash + 1; crash >= 0 && event < start.event; ++event) {
    if (columns_.events.node[event] == start.node && IsMajorFault(event)) TellFault(event, Weight::kEssential);
  }
  const bool is_new = start.after.id != start.before.id || start.after.incarnation != start.before.incarnation;
  Say(start.event, absl::StrCat("Node ", start.node, is_new ? " starts under a new id " : " restarts ", how, "."),
      Weight::kEssential);
}

void Storyteller::TellReturns() {
  for (Sentence& sentence : story_.sentences) {
    if (KindAt(sentence.at) != EventKind::kCrash ||
        !(sentence.text.ends_with(" crashes.") || sentence.text.ends_with(" stops.")))
      continue;
    const auto start = std::ranges::find_if(chronicle_.changes, [&](const Change& change) {
      return change.event > sentence.at && change.node == columns_.events.node[sentence.at] && change.after.is_up;
    });
    if (start == chronicle_.changes.end() || start->event > end_ ||
        std::ranges::count(story_.sentences, start->event, &Sentence::at) != 0)
      continue;
    // A node that returns under a new id may have been removed, while its server ran on.
    if (start->after.id != start->before.id || start->after.incarnation != start->before.incarnation) continue;
    sentence.text.pop_back();
    absl::StrAppend(
        &sentence.text, ", and is down for ",
        absl::StrFormat("%.1f ms", static_cast<double>(columns_.micros[start->event] - sentence.micros) / 1e3), ".");
  }
}

// Tells the last changes of the members that leaders have made.
void Storyteller::TellMembers(Weight weight) {
  int left = 2;
  for (auto change = chronicle_.changes.rbegin(); change != chronicle_.changes.rend() && left > 0; ++change) {
    const NodeFacts &before = change->before, &after = change->after;
    if (change->event > end_ || !after.leads() || !before.is_up || after.members == before.members) continue;
    --left;
    if (after.members_index == mark_.index) continue;  // The entry's story has told it.
    Say(change->event,
        absl::StrCat("Node ", change->node, " changes the voters", chronicle_.has_other_ids ? "' ids" : "", " to ",
                     chronicle_.memberships[after.members], ", with entry ", after.members_index, "."),
        weight);
  }
}

void Storyteller::TellLastStep() {
  if (columns_.events.node[end_] != node_ || columns_.events.step[end_] == 0 ||
      std::ranges::count(story_.sentences, end_, &Sentence::at) != 0)
    return;
  const MessageColumns& messages = columns_.messages;
  const size_t taken = std::ranges::find(messages.end, end_) - messages.end.begin();
  const std::string& text = columns_.events.text[end_];
  Say(end_,
      absl::StrCat("Node ", columns_.events.node[end_],
                   taken < messages.end.size()
                       ? absl::StrCat(" receives ", columns_.message_names[messages.kind[taken]], " from node ",
                                      messages.from[taken], ".")
                       : absl::StrCat(" takes the step \"", Clipped(text.substr(0, text.find('\n'))), "\".")),
      Weight::kCause);
}

void Storyteller::TellOtherViolations() {
  const std::vector<uint64_t>& steps = columns_.events.step;
  for (const Explanation::Other& other : why_.others) {
    const auto event = static_cast<int>(std::ranges::find(steps, other.step) - steps.begin());
    // A violation at a start has the number of the step before it, which is another node's or earlier.
    const bool is_at_step = event <= end_ && NumberAfter(other.text, "Node ") == columns_.events.node[event];
    if (!is_at_step || absl::StrContains(other.text, " starts ")) continue;
    // The other violation says more about its commit or its change than the story does.
    std::erase_if(story_.sentences, [event](const Sentence& sentence) {
      return sentence.at == event && !absl::StrContains(sentence.text, " That violates ") &&
             (absl::StrContains(sentence.text, " commits ") || absl::StrContains(sentence.text, " changes the voters"));
    });
    Say(event, other.text, Weight::kEssential);
  }
}

// Tells the campaigns and votes of the term in question, and the restarts that forgot them.
void Storyteller::TellVotes() {
  uint64_t term = NumberAfter(why_.text, "term ").value_or(chronicle_.FactsAt(node_, end_).term);
  if (columns_.violation->property() == "TermMonotonicProp")
    term = std::max(term, chronicle_.FactsAt(node_, end_ - 1).term);
  for (const Change& change : chronicle_.changes) {
    const NodeFacts &before = change.before, &after = change.after;
    if (change.event > end_ || !after.is_up) continue;
    if (!before.is_up) {
      if (before.term < term) continue;
      if (after.term < before.term) {
        TellRestart(change, absl::StrCat("in term ", after.term, ", after it has been in term ", before.term));
      } else if (after.term == term && before.vote != 0 && after.vote != before.vote) {
        TellRestart(change, absl::StrCat("without its vote for node ", before.vote, " in term ", term));
      }
    } else if (after.term != term) {
      continue;
    } else if (after.role == proto::ROLE_CANDIDATE && (before.role != after.role || before.term != term)) {
      Say(change.event, absl::StrCat("Node ", change.node, " campaigns in term ", term, "."), Weight::kBackground);
    } else if (after.vote != 0 && after.vote != change.node && (before.vote != after.vote || before.term != term)) {
      Say(change.event, absl::StrCat("Node ", change.node, " votes for node ", after.vote, " in term ", term, "."),
          Weight::kCause);
    } else if (before.term != term && change.node == node_ && !after.leads()) {
      Say(change.event, absl::StrCat("Node ", change.node, " enters term ", term, "."), Weight::kCause);
    }
  }
  for (const Change* election : elections_) {
    if (election->after.term == term) TellElection(*election, Weight::kEssential);
  }
  for (const Sentence& sentence : story_.sentences) begin_ = std::min(begin_, sentence.at);
}

void Storyteller::TellAnswer(int event, Weight weight) {
  const proto::Operation& operation = chronicle_.operations.at(event);
  std::string text = absl::StrCat("Client ", operation.client());
  if (!operation.words().empty()) {
    absl::StrAppend(&text, " completes ", chronicle_.RequestInWords(operation));
  } else if (operation.kind() == proto::OPERATION_KIND_READ) {
    absl::StrAppend(&text, " reads ", operation.result(), " from ", chronicle_.KeyInWords(operation.key()));
  } else {
    const bool is_refused = operation.kind() == proto::OPERATION_KIND_COMPARE_AND_SET && operation.result() == 0;
    absl::StrAppend(&text, " is told that its request to ", chronicle_.RequestInWords(operation),
                    is_refused ? " has found another value" : " has succeeded");
  }
  const uint32_t node = columns_.events.node[event];
  Say(event, absl::StrCat(text, node == 0 ? "" : absl::StrCat(", at node ", node), "."), weight);
}

// Tells the answer that the evidence names, or else the last one, with the writes and the leaders before it.
void Storyteller::TellClients() {
  const auto client = NumberAfter(why_.text, "client "), key = NumberAfter(why_.text, " of key "),
             result = NumberAfter(why_.text.substr(0, why_.text.find(';')), " returned ");
  int last = -1, writes_left = 2;
  for (auto at = chronicle_.operations.rbegin(); at != chronicle_.operations.rend(); ++at) {
    const auto& [event, operation] = *at;
    if (event > end_ || operation.answer() != proto::ANSWER_OK || (key && operation.key() != *key)) continue;
    const bool reads = operation.kind() == proto::OPERATION_KIND_READ && operation.words().empty();
    if (last < 0) {
      if (key && ((client && operation.client() != *client) || (result && operation.result() != *result))) continue;
      last = event;
    } else if (reads || (operation.kind() == proto::OPERATION_KIND_COMPARE_AND_SET && operation.result() == 0) ||
               (writes_left-- <= 0 && result != operation.argument())) {
      continue;
    }
    TellAnswer(event, Weight::kEssential);
    begin_ = std::min(begin_, event);
  }
  const Change* const newest = LastElection(0, key && last >= 0 ? last : end_);
  if (newest == nullptr) return;
  TellElection(*newest, Weight::kCause);
  const uint32_t server = node_ != 0 || last < 0 ? node_ : columns_.events.node[last];
  if (server == 0 || server == newest->node) return;
  if (const Change* const own = LastElection(server, newest->event)) TellElection(*own, Weight::kBackground);
  TellCut(server, end_, Weight::kCause);
}

}  // namespace lockstep::traces::view
