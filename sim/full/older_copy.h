// This file checks that a node which is started from an older copy of its files is detected.
//
// The check saves the state of the leader's rollback detector (runtime/group/bootstrap/rollback_detector.h), and
// restarts the detector from it. On a separate network, that detector then connects to the detector of a node that
// runs on the older copy. That node must refuse to continue if it lacks committed entries that it has acknowledged.
// The node never joins the simulated cluster, because a rolled-back disk violates Raft's assumptions until the
// rollback is detected.
#ifndef LOCKSTEP_SIM_FULL_OLDER_COPY_H_
#define LOCKSTEP_SIM_FULL_OLDER_COPY_H_

#include <string>

#include "core/state.h"

namespace lockstep::sim {

// `copy` is an earlier state of another node. Returns a description of the violation, or an empty string.
std::string CheckOlderCopy(const State& leader, const State& copy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_OLDER_COPY_H_
