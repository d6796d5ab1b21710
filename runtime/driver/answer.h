// This header provides Answer, Outcome and ReadLevel, which outcome.h documents.
//
// The headers of the first release must not include this one. Their users may have using-directives for both `lockstep`
// and `lockstep::runtime`, and the name would be ambiguous with runtime::Answer.
#ifndef LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_
#define LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_

#include "runtime/driver/outcome.h"

namespace lockstep {

using Answer = RequestAnswer;

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_
