// These functions find when the operation of a record began and ended. The unit of a time comes from the map, from the
// field's name or from the value's syntax, and never from its size.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TIMES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TIMES_H_

#include "absl/status/status.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Returns the nanoseconds of the unit that the map gives a time or a duration, or 0.
double MappedUnit(const Column& column, const FieldMap& map);
// Returns the nanoseconds of the unit of a time or a duration, or 0 if nothing states it.
double UnitOf(const Fields& fields, const Field& field, const FieldMap& map);

// Returns true if an end or a duration is a text without a digit, such as "-". It then needs a meaning.
bool IsWordForEnd(const Fields& fields, const Field& field);
// Returns true if the map gives the field's value the meaning `unknown`.
bool MeansNoResponse(const Fields& fields, const Field& field, const FieldMap& map);

// Clocks describes the times of all records of a file.
struct Clocks {
  void Add(const Fields& fields, const FieldMap& map);

  bool has_starts = false, has_ends = false;  // Durations count only if one of these is false.
  double unit = 0;                            // This is the first unit that a time states.
  bool mixes_units = false;                   // If true, all times are converted to nanoseconds.
};

// Returns true for the greatest values of the usual number types, which stand for an operation that never returned.
bool IsInfiniteTime(long double time);

struct IntervalRecord;

// Sets the times of `record`. If the operation never returned, also makes its outcome unknown.
// Errors: InvalidArgument with the position in `source`.
absl::Status ParseRecordTimes(const Source& source, const Fields& fields, const ReadOptions& options,
                              const Clocks& clocks, IntervalRecord* record);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TIMES_H_
