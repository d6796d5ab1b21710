// These functions find how an operation ended. A phase, a status or an error has a meaning if the map gives it one, if
// it is a documented word, or if it speaks of a timeout or a broken connection.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOMES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOMES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/fields.h"

namespace lockstep::linearizability::format {

// Interprets a status, which must match a documented word as a whole.
OutcomeWord StatusWord(std::string_view text);

// Returns the map's entry for the value of `field`, or null.
const FieldMap::Meaning* MappedOutcome(const Fields& fields, const Field& field, const FieldMap& map);

// Returns the meaning of the value of `field`, which is a phase, a status or an error.
OutcomeWord WordOf(const Fields& fields, const Field& field, const FieldMap& map);

// Returns a pattern for the value of `field` that fits into a map. It has `*` for the texts of the object's other
// fields, for addresses and for long numbers.
std::string PatternOf(const Fields& fields, const Field& field);

// Returns true if the output `field` holds a status such as "OK" in place of a result.
bool IsStatusAsResult(const Fields& fields, const Field& field, const FieldMap& map);

struct Ending {
  OutcomeWord word = OutcomeWord::kReturn;
  const Field* field = nullptr;  // This field decides the word, unless that is kReturn.
  bool is_mapped = false;
  bool has_error = false;
  bool hints_absent = false;          // If true, an event that has no result by its type says "not found".
  std::vector<const Field*> unknown;  // These fields have values without a meaning, on which the outcome may depend.
  const Field* refusal = nullptr;     // This error, such as "not leader", may or may not mean that nothing happened.
  const Field* success = nullptr;     // If this field and `against` are set, they contradict each other.
  const Field* against = nullptr;
};

// Combines the phase, the statuses, the errors and the timeout flags of a completion. It leaves false flags to the
// caller. The result points into `fields`.
Ending EndingOf(const Fields& fields, Layout layout, const FieldMap& map);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOMES_H_
