// A Survey goes through all objects of a file, and finds everything that has no meaning: fields, functions, outcomes
// and units of time. It also finds fields that contradict each other. It writes all that as a map for the user to
// complete.
//
// The map lists the values of each unknown field too, so that a role and the meanings of its values take one edit. Each
// open question is a line that begins with `?`. A map's reader skips such lines, so an unedited map settles nothing.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SURVEY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SURVEY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "spec/linearizability/format/field_names.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

struct Survey {
  // An Entry describes all fields with one path.
  struct Entry {
    struct Value {
      bool has_meaning = false;
      bool is_open = false;  // If true, a verdict needs a meaning for it.
    };
    std::string path, name;
    std::set<Role> roles;  // These are the roles that it has in any object.
    bool is_mapped = false;
    bool is_open = false;  // If true, it has no role in some object.
    std::vector<std::string> examples;
    std::map<std::string, Value> values;  // This has the patterns of its values, unless they are too many.
    bool has_more_values = false;
    bool has_numbers = false, has_flags = false;
    std::set<std::string> writers;  // These functions have a value in the field, although they return nothing.
    std::set<double> units;         // Each is the unit of a time or a duration in nanoseconds, or 0 if none is stated.
    bool needs_unit = false;
  };

  Layout layout = Layout::kEvents;
  std::vector<Entry> entries;  // The entries are in the order of their first appearance.
  std::vector<std::string> contradictions;
  bool lacks_start = false, lacks_function = false;
};

// Errors: InvalidArgument with the position, if the objects of the file cannot be read.
absl::StatusOr<Survey> SurveyFile(const Source& source, const ReadOptions& options);

// Returns what keeps the file from a verdict, in one line, or an empty string.
std::string OpenQuestions(const Survey& survey);
// Returns a file for --map, which has the map of `options` and the survey's findings.
std::string WriteMap(const Survey& survey, const ReadOptions& options);

// Errors: Unknown if the survey has open questions; the message is those, a newline, and the map. Those of SurveyFile.
absl::Status RefuseUnknowns(const Source& source, const ReadOptions& options);
inline bool IsRefusalOfUnknowns(const absl::Status& status) { return absl::IsUnknown(status); }

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SURVEY_H_
