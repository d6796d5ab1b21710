// These functions give all spellings of a number one form, so that 1.5, 1.50 and 15e-1 compare as equal.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_NUMBERS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_NUMBERS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::linearizability::format {

// Returns the canonical form of a decimal number, without rounding. Other text, such as a ratio, is returned unchanged.
std::string CanonicalNumber(std::string_view spelled);

// Returns the integer whose canonical form is `text`, if there is one.
std::optional<int64_t> IntegerIn(std::string_view text);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_NUMBERS_H_
