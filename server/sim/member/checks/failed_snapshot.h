// This file checks that a member admits a snapshot that has failed, in its answer to a defragmentation and in /health.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FAILED_SNAPSHOT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FAILED_SNAPSHOT_H_

#include "server/sim/member/clients/api.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/context.h"
#include "server/sim/member/host.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::member {

// Appends steps that defragment `host` while it cannot write a snapshot, and again once it can. The arguments outlive
// the steps. Requires: the faults have ended, and `host` uses the memory engine.
void PlanFailedSnapshot(Context& context, Api& api, Workload& workload, const Host& host, StepQueue& steps);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FAILED_SNAPSHOT_H_
