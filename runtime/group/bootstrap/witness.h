// This compatibility header provides Witness, the name that earlier releases used for RollbackDetector.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_

#include "runtime/group/bootstrap/rollback_detector.h"
#include "runtime/group/bootstrap/testimony.h"

namespace lockstep::runtime {

using Witness = RollbackDetector;

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_
