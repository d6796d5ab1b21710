// These functions encode the framed records of a trace file (format.h) into strings, for writers that use no stream.
#ifndef LOCKSTEP_TRACES_FRAME_H_
#define LOCKSTEP_TRACES_FRAME_H_

#include <string>

#include "absl/status/status.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// Returns the first line of a trace or recording file, which holds the format's magic string and version.
std::string FirstLine();

// Appends the framed `record` to *to. Errors: InvalidArgument if the record exceeds the readers' size limit, in which
// case nothing is appended.
absl::Status AppendFrame(const proto::Record& record, std::string* to);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_FRAME_H_
