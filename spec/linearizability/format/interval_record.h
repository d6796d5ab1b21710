// Interprets one record of the `intervals` format, whose field names differ from program to program.
//
// The parts of an operation are in an input and an output object, or in the record itself. FORMATS.md lists their
// names. field_roles.h decides what a field with another name may be.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/durations.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// These bits stand for the flags of a record, each of which has several spellings.
enum RecordFlag : uint8_t { kOkFlag = 1, kSwappedFlag = 2, kFoundFlag = 4 };

// RecordContext holds what only the whole file reveals about a record.
struct RecordContext {
  uint8_t false_if_missing = 0;      // These flags are false if the record omits them.
  std::optional<long double> never;  // A record that ends at this time with an empty output got no response.
  uint32_t line = 0;
  std::optional<double> scale;  // If set, no record has an end time, and this converts a duration to the start's unit.
  bool has_unused_result = false;  // If true, the function's result is only the zero that Go writes for every function.
  bool ok_is_general = false;      // If false, only conditional functions such as cas ever set the flag "ok".
  bool reads_nil_as_ok = false;    // If true, a read of an absent key has a true flag "ok", so a false one is an error.
  bool is_padded = true;  // If true, every function has the flag "swapped", though only a conditional one uses it.
};

struct IntervalRecord {
  Event invocation;
  Event completion;
  long double begin = 0;
  long double end = 0;  // `end` equals `begin` if the operation never returned.
  bool has_end = false;
  std::optional<Durations::Sample> duration;
  bool has_zero_result = false, has_nonzero_result = false;
  bool has_output_object = false;
  bool is_padded = false;  // If true, the record is a read and yet has the flag "swapped".
  bool reads_nil_as_ok = false;
  uint8_t true_flags = 0;
  uint8_t false_flags = 0;
  bool is_blank = false;  // If true, the record counts as a success, but neither says so nor has a nonzero result.
};

// RecordParts holds the index of each part of a record that --map or a usual name identifies, or Event::kAbsent.
struct RecordParts {
  uint32_t client, call, end, duration, function, key, argument, result, status, error, ok, swapped, found, old, fresh;
  std::string_view f;          // This is the function's name after translation by --map.
  std::vector<uint32_t> rest;  // These are the values of all other fields.
};

// Finds the parts of the object data[0], which need not be a complete record.
RecordParts PartsOfRecord(const Source& source, const ReadOptions& options, Data& data);

// Returns true if the object data[root] has a type that says "invoke".
bool LooksLikeInvocation(const Data& data, uint32_t root, const ReadOptions& options);

// Returns true if the object data[root] has a begin time, and is not an event.
bool LooksLikeIntervalRecord(const Data& data, uint32_t root = 0, const ReadOptions& options = {});

// Adds the fields of the object data[0], and a --map that reads it as a record, to `error`.
absl::Status WithRecordHint(const absl::Status& error, const Source& source, const ReadOptions& options, Data data);

// Parses the object data[0]. The events point into `data`, to which values may be appended. Ignored fields are reported
// to `reporter` unless it is null. Errors: InvalidArgument with the position in `source`.
absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
                                 IntervalRecord* record, const RecordContext& context = {});

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
