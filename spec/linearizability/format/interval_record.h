// Interprets one record of the `intervals` format, whose field names differ from program to program.
//
// Each field is handled in one of four ways: it is used, skipped as known to be irrelevant, reported as ignored,
// or refused. An unknown field is refused if the record lacks an argument, a result or an end time, and the
// field might hold it. FORMATS.md lists the known names.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

struct IntervalRecord {
  Event invocation;
  Event completion;
  long double begin = 0;
  long double end = 0;  // `end` equals `begin` if the operation never returned.
};

// Returns true if the object data[0] has an input and a begin time.
bool LooksLikeIntervalRecord(const Data& data);

// Parses the object data[0]. The events point into `data`, to which values may be appended. Ignored fields are reported
// to `reporter` unless it is null. Errors: InvalidArgument with the position in `source`.
absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
                                 IntervalRecord* record);

// Returns true if the datum is what Go writes for an unset field: null, false, 0, "", or a collection of such values.
bool IsZeroValue(const Data& data, uint32_t index);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVAL_RECORD_H_
