// Some faults need the key-value store or its operator, which a deployment may lack.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_IMPOSSIBLE_FAULTS_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_IMPOSSIBLE_FAULTS_H_

#include <vector>

#include "sim/faults.h"
#include "sim/scenario.h"

namespace lockstep::sim::app {

std::vector<Fault> ImpossibleFaults(bool has_store, bool has_operator);

// Draws another kind for each disturbance of `scenario` whose kind is `impossible`.
void ReplaceDisturbances(const std::vector<Fault>& impossible, Scenario& scenario);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_IMPOSSIBLE_FAULTS_H_
