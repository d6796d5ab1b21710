// Decodes text that is compressed with gzip, encoded in UTF-16 (as Windows tools write it), or has CR line endings.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_PACKED_TEXT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_PACKED_TEXT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::linearizability::format {

// Returns true if `bytes` appear to be gzip data, UTF-16 or UTF-32 text, or text with CR line endings.
bool IsPacked(std::string_view bytes);

// Undoes gzip, UTF-16 and CR line endings, and returns the text in UTF-8. Errors: InvalidArgument for truncated or
// corrupt input, and for UTF-32; ResourceExhausted for more than 16 GiB of text.
absl::StatusOr<std::string> Unpack(std::string_view bytes);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_PACKED_TEXT_H_
