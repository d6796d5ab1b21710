// An operator keeps one minority after another down, or its disks full, while the clients go on, and restarts the other
// members at any moment, with either storage engine. The operator never waits for a member to catch up.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OUTAGES_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OUTAGES_H_

#include <functional>

#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::member {

// Appends the outages to `steps`. `plan_service` appends the steps that show that a member of the majority serves. The
// other arguments outlive the steps. Requires: the faults have ended, and the membership does not change.
void PlanOutages(Context& context, Fleet& fleet, StepQueue& steps,
                 const std::function<void(const Host&)>& plan_service);

// Appends an outage of one member, during which `plan_write` has the others write until it needs a snapshot. It returns
// when no entry can be committed without it. Requires: the same as PlanOutages, and no further steps are appended until
// `steps` is idle.
void PlanLaggard(Context& context, Fleet& fleet, StepQueue& steps, const std::function<void(const Host&)>& plan_write);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OUTAGES_H_
