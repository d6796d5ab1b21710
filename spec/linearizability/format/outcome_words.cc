#include "spec/linearizability/format/outcome_words.h"

#include <algorithm>
#include <string>

#include "spec/linearizability/format/field_map.h"

namespace lockstep::linearizability::format {

OutcomeWord StatusWord(std::string_view text) {
  const std::string word = Normalized(text);
  if (IsOneOf(word, {"ok", "success", "succeeded", "completed", "committed", "found"})) return OutcomeWord::kOk;
  if (IsOneOf(word, {"fail", "failed", "failure", "aborted"})) return OutcomeWord::kFail;
  if (IsOneOf(word, {"unknown", "info", "timeout", "timedout", "error", "indeterminate", "uncertain", "ambiguous",
                     "pending", "maybe"}))
    return OutcomeWord::kUnknown;
  const bool is_absent =
      IsOneOf(word, {"absent", "errnokey", "nokey", "notfound", "errnotfound", "keynotfound", "nosuchkey"});
  return is_absent ? OutcomeWord::kAbsent : OutcomeWord::kOther;
}

OutcomeWord ErrorWord(std::string_view text) {
  const std::string message = Normalized(text);
  const auto mentions = [&](Names phrases) {
    return std::ranges::any_of(phrases,
                               [&](std::string_view phrase) { return message.find(phrase) != std::string::npos; });
  };
  if (IsOneOf(message, {"none", "nil", "<nil>", "null", "noerror"})) return OutcomeWord::kOk;
  if (const OutcomeWord word = StatusWord(text); word != OutcomeWord::kOther && word != OutcomeWord::kFail) return word;
  if (mentions({"keynotfound", "keydoesnotexist", "keynotexist", "nosuchkey"})) return OutcomeWord::kAbsent;
  if (mentions({"timeout", "timedout", "deadline", "unavailable", "unreachable", "leader", "quorum", "connect",
                "network", "brokenpipe", "cancel", "maybe", "shutdown"}) ||
      message.ends_with("eof"))
    return OutcomeWord::kUnknown;
  return OutcomeWord::kOther;
}

}  // namespace lockstep::linearizability::format
