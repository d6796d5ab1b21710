#include "traces/view/explanation.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {
namespace {

using Meaning = std::pair<std::string_view, const char*>;

constexpr auto kMeanings = std::to_array<Meaning>({
    {"ElectionSafety", "Two nodes lead in the same term, so both can accept writes that contradict each other."},
    {"LogMatching",
     "Two logs seem to agree at an entry but differ there or before it, so the nodes will apply different commands."},
    {"LeaderCompleteness",
     "A leader lacks an entry that was already committed, so it will erase a write that clients were told is safe."},
    {"StateMachineSafety",
     "Two nodes have committed different entries at the same place in the log, so their data differs."},
    {"LeaderAppendOnly",
     "A leader has removed or replaced an entry of its own log, which followers may already rely on."},
    {"ConfigurationSafety",
     "The nodes disagree so much about the members that two majorities can decide without each other."},
    {"CommittedByQuorumProp",
     "An entry counts as committed although no majority has it, so the next leader may lack it."},
    {"CommitOnlyCurrentTermProp",
     "A leader has committed an entry of an earlier term by counting its copies, and a later leader may still replace "
     "it."},
    {"ElectedByQuorumProp", "A node leads without the votes of a majority, so another can be elected beside it."},
    {"VoteOnlyUpToDateProp",
     "A node has voted for a candidate with an older log than its own, which may lack committed entries."},
    {"VoteStableProp", "A node has changed its vote within a term, so two candidates can win that term."},
    {"Durability", "A node has lost an entry that it had promised to keep."},
    {"AckedNeverLost", "A write that a client was told is safe may be missing from now on."},
});

// The evidence of these properties may name an entry by its index alone.
constexpr auto kOfEntries = std::to_array<std::string_view>(
    {"LogMatching", "LeaderCompleteness", "StateMachineSafety", "AckedNeverLost", "ExactlyOnce", "RequestEndsOnce",
     "ApplyOnceInOrderProp", "CommitOnlyCurrentTermProp", "CurrentTermCommitBeforeChangeProp", "OneChangeAtATimeInv",
     "ConfigurationSafety", "DiskMatchesState", "Durability"});
constexpr auto kOfElections = std::to_array<std::string_view>(
    {"ElectionSafety", "ElectedByQuorumProp", "VoteOncePerTermInv", "VoteStableProp", "VoteOnlyUpToDateProp",
     "VoteDurableBeforeReplyProp", "TermMonotonicProp", "TermDurableBeforeReplyProp", "LeaderVotesForItselfInv"});
constexpr auto kOfClients = std::to_array<std::string_view>(
    {"Linearizability", "ReadFreshness", "DeposedLeaderRead", "LeaseSafety", "ModelAgreesProp"});

// Spells out each "INDEX:TERM" in `text`, except in quotes, where it is a user's text. Sets `first` to the first index,
// unless it has a value.
std::string WithoutNotation(absl::string_view text, uint64_t& first) {
  std::string plain;
  char quote = 0;  // This is the mark that has opened the current quotation, or 0.
  for (const absl::string_view word : absl::StrSplit(text, ' ')) {
    for (size_t i = 0; i < word.size(); i += word[i] == '\\' ? 2 : 1) {
      if (quote != 0) {
        if (word[i] == quote) quote = 0;
      } else if (word[i] == '"' || (word[i] == '\'' && i == 0)) {
        quote = word[i];
      }
    }
    const size_t end = word.find_last_not_of(",;.") + 1;
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(word.substr(0, end), absl::MaxSplits(':', 1));
    uint64_t index = 0, term = 0;
    if (quote != 0 || !absl::SimpleAtoi(parts.first, &index) || !absl::SimpleAtoi(parts.second, &term)) {
      absl::StrAppend(&plain, " ", word);
      continue;
    }
    if (first == 0) first = index;
    absl::StrAppend(&plain, plain.ends_with(" entry") ? " " : " entry ", index, " (written in term ", term, ")",
                    word.substr(end));
  }
  return plain.substr(1);
}

// An adapter's evidence has a line for the violation, one for its meaning, and one for each other violation.
void SplitEvidence(Explanation& result) {
  const std::vector<std::string> lines = absl::StrSplit(result.text, '\n');
  result.text = lines[0];
  for (size_t i = 1; i < lines.size(); ++i) {
    absl::string_view line = lines[i];
    const auto step = NumberAfter(line, " failed at step ");
    if (!step.has_value() || !(absl::ConsumePrefix(&line, "Before that, ") || absl::ConsumePrefix(&line, "Also, "))) {
      absl::StrAppend(&result.meaning, result.meaning.empty() ? "" : "\n", line);
      continue;
    }
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(line, absl::MaxSplits(": ", 1));
    uint64_t index = 0;
    result.others.push_back({*step, absl::StrCat(WithoutNotation(parts.second, index), " That violates ",
                                                 line.substr(0, line.find(' ')), ".")});
  }
}

// Returns the index that `evidence` names without a term, or 0.
uint64_t BareIndex(absl::string_view evidence) {
  // Two nodes that apply different sequences part at the lower of the two indexes.
  if (const size_t other = evidence.find("of another node was"); other != absl::string_view::npos) {
    return std::min(NumberAfter(evidence, "at index ").value_or(0),
                    NumberAfter(evidence.substr(other), "at index ").value_or(0));
  }
  for (const char* prefix : {"at index ", "; index ", "applied at ", "configuration at ", "commits up to ",
                             "committed entry ", "command at ", "took effect at "}) {
    if (const auto index = NumberAfter(evidence, prefix)) return *index;
  }
  return 0;
}

}  // namespace

Explanation Explain(const proto::Violation& violation, bool has_adapter) {
  using Subject = Explanation::Subject;
  const std::string& property = violation.property();
  const auto is_among = [&property](const auto& names) { return std::ranges::contains(names, property); };
  Explanation result{.text = violation.evidence()};
  if (has_adapter) SplitEvidence(result);
  if (is_among(kOfClients)) {
    result.subject = Subject::kClients;
    return result;
  }
  const auto* const meaning = std::ranges::find(kMeanings, property, &Meaning::first);
  if (meaning == kMeanings.end() && !is_among(kOfEntries) && !property.ends_with("Inv") && !property.ends_with("Prop"))
    return result;
  if (meaning != kMeanings.end() && !has_adapter) result.meaning = meaning->second;
  result.text = WithoutNotation(result.text, result.index);
  if (const size_t lost = result.text.find("The lost write is "); lost != std::string::npos)
    result.lost_index = NumberAfter(result.text.substr(lost), "at index ").value_or(0);
  if (result.index == 0 && is_among(kOfEntries)) result.index = BareIndex(result.text);
  // The logs agree at the entry that this evidence names, and differ at the one before it.
  if (property == "LogMatching" && absl::StrContains(result.text, " follows ") && result.index > 1) --result.index;
  if (is_among(kOfElections)) {
    result.subject = Subject::kElection;
  } else if (result.index != 0) {
    result.subject = Subject::kEntry;
  }
  return result;
}

}  // namespace lockstep::traces::view
