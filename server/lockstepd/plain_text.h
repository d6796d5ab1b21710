// Converts a text file from the encodings and line ends in which editors save it.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_PLAIN_TEXT_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_PLAIN_TEXT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::server {

// Returns `bytes` as UTF-8 with LF line ends and without byte order marks. The input may be UTF-8, UTF-16 or UTF-32.
// Errors: InvalidArgument, with the line, if it is cut off, is invalid UTF-16 or UTF-32, or has a control character.
absl::StatusOr<std::string> ToPlainText(std::string_view bytes);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_PLAIN_TEXT_H_
