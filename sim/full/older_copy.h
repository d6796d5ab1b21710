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

// Checks that a node started from `copy`, an earlier state of a node other than `leader`, refuses to continue if
// it lacks committed entries that it has acknowledged. Returns what went wrong, or an empty string if the check
// passes.
std::string CheckOlderCopy(const State& leader, const State& copy);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_OLDER_COPY_H_
