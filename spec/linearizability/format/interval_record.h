// Interprets one record of the `intervals` format, whose fields have their roles (fields.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/record_times.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// These bits stand for the flags of a record, each of which has several spellings.
enum RecordFlag : uint8_t { kOkFlag = 1, kSwappedFlag = 2, kFoundFlag = 4 };

// RecordContext holds what only the whole file reveals about a record.
struct RecordContext {
  uint8_t false_if_missing = 0;      // These flags are false if the record omits them.
  std::optional<long double> never;  // A record that ends at this time with an empty output got no response.
  uint32_t line = 0;
  Clocks clocks;
  bool has_swapped_flags = false;  // If true, the flag "swapped" tells how the file's comparisons ended.
  bool has_unused_result = false;  // If true, the function's result is only the zero that Go writes for every function.
  bool has_nonzero_result = false;  // If true, some record of the function has a result that is not zero.
  bool ok_is_general = false;       // If false, only conditional functions such as cas ever set the flag "ok".
  bool reads_nil_as_ok = false;  // If true, a read of an absent key has a true flag "ok", so a false one is an error.
  bool silence_is_unknown = false;  // If true, a silent record of the function has an unknown outcome.
  bool old_is_optional = false;  // If true, only some writes have the field `old`, so even a zero may be a condition.
  bool is_padded = true;  // If true, every function has the flag "swapped", though only a conditional one uses it.
};

struct IntervalRecord {
  Event invocation;
  Event completion;
  long double begin = 0;
  long double end = 0;  // `end` equals `begin` if the operation never returned.
  bool has_zero_result = false, has_nonzero_result = false;
  bool has_output_object = false;
  bool is_padded = false;  // If true, the record is a read and yet has the flag "swapped".
  bool reads_nil_as_ok = false;
  uint8_t true_flags = 0;
  uint8_t false_flags = 0;
  bool is_blank = false;   // If true, the record counts as a success, but neither says so nor has a nonzero result.
  bool is_silent = false;  // If true, it is blank, and has no false flag either.
  bool is_acknowledged = false;  // If true, a status or a result such as "OK" or 1 says that it succeeded.
  bool has_old = false;
  bool has_whole_duration = false;  // If true, a time comes from a duration that is a whole number.
};

// Parses the record that has `fields`. The events point into `data`, to which values may be appended. Ignored fields
// are reported to `reporter` unless it is null. Errors: InvalidArgument with the position in `source`.
absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, const Fields& fields,
                                 EventTaker* reporter, IntervalRecord* record, const RecordContext& context);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
