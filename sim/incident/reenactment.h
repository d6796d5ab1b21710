// Reenact derives the lines of a scenario file from an excerpt, by running them in the simulator as it goes.
//
// A literal transcript would diverge: it lacks the messages that were in flight at the start, most log entries, and
// the last steps before each crash. So after each recorded step, the simulated server is compared with the recorded
// one, and what it lacks is supplied by legal events. While a server's steps are not recorded, it does whatever
// explains the messages that the others received from it.
#ifndef LOCKSTEP_SIM_INCIDENT_REENACTMENT_H_
#define LOCKSTEP_SIM_INCIDENT_REENACTMENT_H_

#include "absl/status/statusor.h"
#include "sim/incident/excerpt.h"
#include "sim/script/script.h"

namespace lockstep::sim {

// Returns a scenario in which every line takes effect. It ends early if it violates a property. The caller must check
// that its outcome is the recorded one. Returns the errors of SetupOf.
absl::StatusOr<Script> Reenact(const Cast& cast);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_REENACTMENT_H_
