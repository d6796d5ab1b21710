// A FieldMap holds what --map says about a file's own names for fields, outcomes and functions.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::linearizability::format {

// Returns the option that gives these entries, as a shell must get it.
std::string MapOption(std::string_view entries);

// FORMATS.md describes each role. An object has at most one value for each role before kKey.
enum class Role : uint8_t {
  kCall,
  kReturn,
  kTime,
  kDuration,
  kOp,
  kPhase,
  kValue,
  kInput,
  kOutput,
  kOld,
  kNew,
  kPrevious,
  kKey,
  kClient,
  kScope,
  kPair,
  kIfAbsent,
  kOutcome,
  kError,
  kSuccess,
  kSwapped,
  kFound,
  kTimeout,
  kGuards,
  kElse,
  kBranch,
  kRev,
  kRecords,
  kSkip,
  kIgnore,
  kUnknown,
};

// Returns the role's name in a map, or an empty string for kUnknown.
std::string_view Name(Role role);

struct FieldMap {
  struct Path {
    Role role;
    std::string path;  // The path may begin with the name of a function and a dot.
  };
  struct Meaning {
    std::string name;   // This is "ok" or "read", for example.
    std::string text;   // In this pattern, `*` stands for any characters.
    std::string field;  // If this path is not empty, the meaning holds only for that field.
  };

  // Adds entries of the form NAME=TEXT, separated by commas. Errors: InvalidArgument.
  absl::Status Add(std::string_view entries);
  // Adds the argument of --map, which is such entries or the name of a file of them.
  // Errors: InvalidArgument, with the line if it is in a file; those of Source::Open.
  absl::Status AddArgument(const std::string& argument);

  bool Has(Role role) const;
  bool HasOutcome(std::string_view name) const;

  std::vector<Path> paths;
  std::vector<Meaning> outcomes, functions;
  std::vector<Meaning> units;        // The text of each is the unit of its field.
  std::optional<std::string> nil;    // This value, an integer, a text or "", stands for an absent one.
  std::optional<double> scale;       // This factor converts a duration to the unit of the start.
  std::vector<std::string> options;  // The command line applies these, such as "--initial=0".
  std::string lines;                 // This holds everything that was added, in the syntax of a file.
};

// Returns the entry of `meanings` for `text` in the field `path` of `function`, or null. An exact text is preferred to
// a pattern, a longer pattern to a shorter one, and then an entry for that field to a general one.
const FieldMap::Meaning* FindMeaning(const std::vector<FieldMap::Meaning>& meanings, std::string_view function,
                                     std::string_view path, std::string_view text);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_
