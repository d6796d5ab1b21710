// These functions encode record frames into strings, for writers that do not use a stream. See format.h.
#ifndef LOCKSTEP_TRACES_FRAME_H_
#define LOCKSTEP_TRACES_FRAME_H_

#include <string>

#include "absl/status/status.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// Returns the first line of a record file.
std::string FirstLine();

// Appends the framed `record` to *to. Errors: InvalidArgument if the record exceeds the readers' size limit, in which
// case nothing is appended.
absl::Status AppendFrame(const proto::Record& record, std::string* to);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_FRAME_H_
