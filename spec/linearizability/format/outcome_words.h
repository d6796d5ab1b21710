// Interprets the words with which programs record how an operation ended.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_WORDS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_WORDS_H_

#include <cstdint>
#include <string_view>

namespace lockstep::linearizability::format {

enum class OutcomeWord : uint8_t {
  kOk,
  kFail,
  kUnknown,  // The client does not know whether the operation took effect.
  kAbsent,   // The key does not exist.
  kOther,
};

// Interprets a status, which must match a known word as a whole.
OutcomeWord StatusWord(std::string_view text);

// Interprets an error message, in which a known phrase suffices. No message proves that an operation had no effect.
OutcomeWord ErrorWord(std::string_view text);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_WORDS_H_
