// This file keeps a name or a value from adding a line to the output.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_ONE_LINE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_ONE_LINE_H_

#include <string>

#include "absl/strings/str_replace.h"

namespace lockstep::linearizability {

// Returns `text` with its newlines escaped.
inline std::string OneLine(const std::string& text) { return absl::StrReplaceAll(text, {{"\n", "\\n"}}); }

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_ONE_LINE_H_
