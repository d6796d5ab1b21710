// This file keeps files and sockets away from the descriptors 0, 1 and 2. If a program has closed its standard error,
// the next file would get that number, and every log line would overwrite it.
#ifndef LOCKSTEP_RUNTIME_DESCRIPTORS_STANDARD_STREAMS_H_
#define LOCKSTEP_RUNTIME_DESCRIPTORS_STANDARD_STREAMS_H_

#include "absl/functional/function_ref.h"

namespace lockstep::runtime {

// Opens /dev/null in place of each standard stream that is closed.
void FillStandardStreams();

// Returns the descriptor that `open` creates, or a duplicate of it above 2. Returns -1 and sets errno on failure.
int AvoidStandardStreams(absl::FunctionRef<int()> open);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DESCRIPTORS_STANDARD_STREAMS_H_
