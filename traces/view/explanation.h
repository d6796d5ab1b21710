// This file explains a violation of a Raft property to a reader who knows neither its name nor its notation.
#ifndef LOCKSTEP_TRACES_VIEW_EXPLANATION_H_
#define LOCKSTEP_TRACES_VIEW_EXPLANATION_H_

#include <cstdint>
#include <string>

#include "traces/trace.pb.h"

namespace lockstep::traces::view {

struct Explanation {
  std::string text;
  uint64_t index = 0;  // This is the first log entry that the evidence names, or 0.
};

// Returns the evidence unchanged if the property is not one of Raft's.
Explanation Explain(const proto::Violation& violation);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_EXPLANATION_H_
