// This file keeps the errors with which a process exits at once, and which its recorder would never write.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_LAST_WORDS_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_LAST_WORDS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/posix/system_calls.h"
#include "runtime/timing/recorded_notes.h"

namespace lockstep::server {

// Adds a file to the recording in `directory`. It holds the last few of `logged`, and says that the member has failed
// with the last one. Any thread may call it. Errors: I/O errors; NotFound if nothing has been recorded or logged.
absl::Status RecordLastWords(runtime::SystemCalls& calls, const runtime::Clock& clock, const std::string& directory,
                             const std::vector<runtime::LogNote>& logged);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_LAST_WORDS_H_
