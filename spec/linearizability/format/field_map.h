// A FieldMap holds what --map says about a file's own names for fields, outcomes and functions. Fields finds the parts
// of one record, by those names or by the usual ones, and keeps track of what is left.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"

namespace lockstep::linearizability::format {

using Names = std::initializer_list<std::string_view>;

// Returns the name in lower case without separators: "clientid" for ClientId, client_id and client-id.
std::string Normalized(std::string_view name);
bool IsOneOf(std::string_view word, Names names);
// Returns the text of a scalar, without quotes. An object is "{}" or "{...}". Lists and nil have no text.
std::string Spelling(const Datum& datum);
// Returns true if the datum is what Go writes for an unset field: null, false, 0, "", or a collection of such values.
bool IsZeroValue(const Data& data, uint32_t index);

struct FieldMap {
  // Adds entries of the form NAME=TEXT, separated by commas. Errors: InvalidArgument.
  absl::Status Add(std::string_view entries);
  // Return the outcome or the function that the map gives for a datum, or else the datum's own text.
  std::string_view OutcomeOf(const Datum& datum) const;
  std::string_view FunctionOf(const Datum& datum) const;
  // Returns the outcome that the map gives for `kind`, or else for the longest pattern that matches `text`, in which
  // `*` stands for any characters. Returns an empty string if there is none.
  std::string_view MeaningOf(std::string_view kind, std::string_view text) const;

  using Entries = std::vector<std::pair<std::string, std::string>>;
  Entries paths;  // Each entry has a role, such as "key", and the dotted path of its field.
  Entries outcomes, functions;
  // If set, each operation is two objects with the same value in the field `pair`, and the field `phase` tells them
  // apart.
  std::string pair, phase;
  std::optional<std::string> nil;  // This value, an integer or "", stands for an absent one.
  std::optional<double> scale;     // This factor converts a duration to the unit of the start.
};

class Fields {
 public:
  static constexpr uint32_t kAbsent = UINT32_MAX;
  using Objects = std::initializer_list<uint32_t>;  // An index that is absent or not an object has no fields.
  struct Field {
    std::string name;  // The name is normalized.
    uint32_t key;
    uint32_t object;
    bool is_taken = false;
    bool is_on_path =
        false;  // A path of the map leads through this object, which may still be the input or the output.
  };

  // The paths of `map` begin at data[root]. Fields named in `ignored` are not taken under an alternative spelling.
  Fields(const Data& data, uint32_t root, const FieldMap& map, const std::vector<std::string>& ignored);

  // Returns the value of the field that the map gives for `role`. If it gives none, takes the first of `names` in the
  // first of `objects` that has one. The first name is the standard spelling. For the roles "input", "output" and
  // "container", the result may be an object through which a path of the map leads.
  uint32_t Take(std::string_view role, Objects objects, Names names);
  // Works like Take, but allows a suffix such as "_time" or "_ns", and passes over fields that cannot hold a time.
  uint32_t TakeTime(std::string_view role, uint32_t object, Names names);
  bool IsMapped(std::string_view role) const;
  // Returns the object in which the path of `role` ends. Requires: IsMapped(role).
  uint32_t ObjectOf(std::string_view role) const;
  // Returns the fields that were not taken, of all objects that were searched.
  std::vector<Field> Left() const;
  const std::vector<Field>& all() const { return fields_; }

 private:
  struct Mapped {
    std::string_view role;
    uint32_t object, value;
  };

  void Enter(uint32_t object);
  bool IsIgnored(const Field& field) const;

  const Data& data_;
  const std::vector<std::string>& ignored_;
  std::vector<Field> fields_;
  std::vector<Mapped> mapped_;
};

// Returns the path of the object that has the field name data[key], with a final dot, or "" if that is data[0].
std::string ParentPath(const Data& data, uint32_t key);

// Returns the dotted path and the index of the first few dozen values in the object data[root].
std::vector<std::pair<std::string, uint32_t>> FieldPaths(const Data& data, uint32_t root);

// Adds the fields of data[0] and a proposal for --map to `error`. Each role has the index of its value, or kAbsent.
absl::Status WithMapHint(const absl::Status& error, const Data& data,
                         const std::vector<std::pair<const char*, uint32_t>>& roles);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_MAP_H_
