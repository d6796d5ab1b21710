// Decides which unused fields of a file cast doubt on its verdict.
//
// Any field may be a key, an outcome or a result, unless there is a reason why it is not: its name is one of a time,
// a server or a request's id; it has the same value in every operation; or the user has declared it irrelevant.
// A field that is spared for its name may still be a key; see possible_keys.h.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

struct UnusedField {
  enum class Place : uint8_t {
    kRequest,
    kResponse,
    kRecord,    // The field belongs to a whole operation.
    kResult,    // The field is known to be a result, which the model cannot check.
    kArgument,  // The field is the argument of a function that takes none.
    kError,     // The field is an error whose meaning is unknown.
    kLogText,   // The field is free text in a log, and resembles an operation.
  };
  Place place = Place::kRecord;
  std::string_view function;
  std::string_view name;
  Datum value;
  bool has_key = false;  // If true, the operation's key is known.
};

// Returns true if --ignore-field names the field, as NAME or as FUNCTION.NAME.
bool IsIgnoredField(const ReadOptions& options, std::string_view function, std::string_view name);

// Bookkeeping says what a field's name suggests, if that is no part of an operation.
enum class Bookkeeping : uint8_t {
  kNone,
  kMeasure,  // The field is a time, a duration or a count of attempts.
  kSerial,   // The field numbers the requests.
  kClient,
  kOther,  // The field is a server or a remark, for example.
};
Bookkeeping BookkeepingOf(std::string_view name);
inline bool IsBookkeeping(std::string_view name) { return BookkeepingOf(name) != Bookkeeping::kNone; }

class UnusedFields {
 public:
  void Add(const UnusedField& field, uint32_t line);
  std::vector<Caveat> Caveats(size_t operations) const;

 private:
  struct Seen {
    Caveat caveat;
    std::string first_value;
    size_t operations = 0;
    bool is_label = true;  // If true, the field has always had the same value, which does not look like an outcome.
  };
  std::map<std::string, Seen> seen_;
  absl::flat_hash_set<int64_t> ids_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_UNUSED_FIELDS_H_
