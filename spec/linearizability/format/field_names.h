// These functions know the names of fields: those that FORMATS.md documents, and those that only suggest a role.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_NAMES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_NAMES_H_

#include <cstdint>
#include <string_view>

#include "spec/linearizability/format/field_map.h"

namespace lockstep::linearizability::format {

// A Layout says what each object of a file is.
enum class Layout : uint8_t {
  kEvents,     // Each is an event as Jepsen writes it.
  kRecords,    // Each is a whole operation.
  kPairs,      // Each is a call or a return, and the two make a record.
  kPorcupine,  // Each is an event of Porcupine, and two make a record.
};

// A Part is an object within a record.
enum class Part : uint8_t { kRecord, kInput, kOutput, kOther };

struct DocumentedName {
  Role role = Role::kUnknown;
  int rank = 0;  // If several fields of an object have names for one role, the lowest rank gets it.
};

// Returns the role that the normalized `name` has in this part of an object.
DocumentedName LookUpName(std::string_view name, Part part, Layout layout);
// Returns the part that an object with this normalized name is, if it stands in a record.
Part PartNamed(std::string_view name);

// Returns the role that a field's name suggests, or kUnknown. It is never a key or a scope, because a wrong one hides
// violations.
Role SuggestRole(std::string_view name);
// Returns the nanoseconds of the unit with which a name such as "latency_ms" ends, or 0 if it ends with none.
double UnitInName(std::string_view name);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_NAMES_H_
