// An Answer is what an engine says about one component of a history.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_ANSWER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_ANSWER_H_

#include <cstdint>

#include "spec/linearizability/certificate.h"

namespace lockstep::linearizability {

enum class Decision : uint8_t {
  kLinearizable,
  kNotLinearizable,
  kInapplicable,  // this engine does not handle such a history
  kExhausted,     // the budget ended first
};

struct Answer {
  Decision decision = Decision::kInapplicable;
  Order order;              // kLinearizable, if asked for
  Conflict conflict;        // kNotLinearizable, if the engine knows a small one; need
                            // not be minimal
  Position event = kNever;  // kNotLinearizable: the history up to this event is
                            // already impossible, where known; kExhausted: the
                            // event that was reached
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_ANSWER_H_
