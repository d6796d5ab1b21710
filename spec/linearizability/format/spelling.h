// These functions recognize names, words and values in the many ways in which files spell them.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SPELLING_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SPELLING_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "spec/linearizability/format/datum.h"

namespace lockstep::linearizability::format {

using Names = std::initializer_list<std::string_view>;

// "Write" and "WRITE" are write.
std::string InSmallLetters(std::string_view word);
// Returns the name in lower case without separators: "clientid" for ClientId, client_id and :client-id.
std::string Normalized(std::string_view name);
// Returns true for a letter, a digit, or a byte of a character beyond ASCII.
bool IsWordCharacter(char c);
// Returns the word characters of `text` in lower case: "nosuchkey" for "No such key!".
std::string LettersOf(std::string_view text);
bool IsOneOf(std::string_view word, Names names);

// Returns the text of a scalar, without quotes. An object is "{}" or "{...}". Lists and nil have no text.
std::string Spelling(const Datum& datum);
// Returns true if the datum is what Go writes for an unset field: null, false, 0, "", or a collection of such values.
bool IsZeroValue(const Data& data, uint32_t index);
// Returns the nanoseconds of a unit such as "ms", or 0 if `word` is none.
double NanosecondsOf(std::string_view word);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SPELLING_H_
