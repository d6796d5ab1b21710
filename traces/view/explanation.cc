#include "traces/view/explanation.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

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
});

}  // namespace

Explanation Explain(const proto::Violation& violation) {
  const std::string& property = violation.property();
  const auto* const meaning = std::ranges::find(kMeanings, property, &Meaning::first);
  if (meaning == kMeanings.end() && !property.ends_with("Inv") && !property.ends_with("Prop"))
    return {violation.evidence()};
  Explanation result;
  if (meaning != kMeanings.end()) absl::StrAppend(&result.text, meaning->second, "\n");
  absl::StrAppend(&result.text,
                  violation.node().number() == 0 ? "The cluster" : absl::StrCat("Node ", violation.node().number()),
                  ":");
  for (const absl::string_view word : absl::StrSplit(violation.evidence(), ' ')) {
    const size_t end = word.find_last_not_of(",;.") + 1;
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(word.substr(0, end), absl::MaxSplits(':', 1));
    uint64_t index = 0, term = 0;
    if (!absl::SimpleAtoi(parts.first, &index) || !absl::SimpleAtoi(parts.second, &term)) {
      absl::StrAppend(&result.text, " ", word);
      continue;
    }
    if (result.index == 0) result.index = index;
    absl::StrAppend(&result.text, result.text.ends_with(" entry") ? " " : " entry ", index, " (written in term ", term,
                    ")", word.substr(end));
  }
  return result;
}

}  // namespace lockstep::traces::view
