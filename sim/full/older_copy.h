// This file checks that a node which is started from an older copy of its files is detected.
//
// The leader's rollback detector (runtime/group/bootstrap/rollback_detector.h) saves its state and restarts from it. On
// a separate network, it then meets the detector of the copy, which must refuse to continue if the copy lacks committed
// entries that its node has acknowledged. The run itself is not affected, because such a copy violates Raft's
// assumptions about disks until it is detected.
#ifndef LOCKSTEP_SIM_FULL_OLDER_COPY_H_
#define LOCKSTEP_SIM_FULL_OLDER_COPY_H_

#include <string>

#include "core/state.h"

namespace lockstep::sim {

// `copy` is an earlier state of another node. Returns a description of the violation, or an empty string.
std::string CheckOlderCopy(const State& leader, const State& copy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_OLDER_COPY_H_
