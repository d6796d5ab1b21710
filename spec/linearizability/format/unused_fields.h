// UnusedFields collects the input whose role is known, but which the check cannot use. Each kind becomes a caveat.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

struct UnusedField {
  enum class Place : uint8_t {
    kConflict,  // The field contradicts another one of its operation.
    kCode,      // The field is a result that may say whether a cas succeeded.
    kResult,    // The field is a result that the model cannot check.
    kArgument,  // The field is the argument of a function that takes none.
    kLogText,   // The field is free text in a log, and resembles an operation.
  };
  Place place = Place::kConflict;
  std::string_view function;
  std::string_view name;
};

// Returns true if --ignore-field or the map ignores the field, as NAME or as FUNCTION.NAME.
bool IsIgnoredField(const ReadOptions& options, std::string_view function, std::string_view name);

class UnusedFields {
 public:
  void Add(const UnusedField& field, uint32_t line);
  std::vector<Caveat> Caveats() const;

 private:
  std::map<std::string, Caveat> caveats_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_
