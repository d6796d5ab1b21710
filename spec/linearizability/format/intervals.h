// Reads records of whole operations, each with its begin and end time, as Porcupine's users keep them:
//
//     {"ClientId": 0, "Input": {"op": "write", "value": 1}, "Call": 0, "Output": {}, "Return": 10}
//
// Each record becomes two events, which are delivered in time order. Intervals are closed: operations whose times touch
// overlap. interval_record.h interprets the fields of one record.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVALS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVALS_H_

#include "absl/status/status.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Reads a sequence or an array of records. Sets *has_ties, if given, when a sequential client begins an operation at
// the time at which its previous one ended, so that ReadOptions::ties matters. Adds its other assumptions and doubts to
// *notes, if given. Errors: InvalidArgument with the position in `source`.
absl::Status ReadIntervals(const Source& source, EventTaker& taker, const ReadOptions& options = {},
                           bool* has_ties = nullptr, HistoryFile* notes = nullptr);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_INTERVALS_H_
