// Runs scenario files against a planted bug. A scenario that passes with the shipped code must fail with the bug.
#ifndef LOCKSTEP_TESTS_MUTANTS_SCENARIOS_H_
#define LOCKSTEP_TESTS_MUTANTS_SCENARIOS_H_

#include <string>

namespace lockstep::mutants {

// Runs traces/scenarios/NAME.scenario with the code that this program is linked with. Returns a description of the
// failure, or an empty string if the scenario passes. Exits if the file does not exist.
std::string WhatGoesWrong(const std::string& name);

}  // namespace lockstep::mutants

#endif  // LOCKSTEP_TESTS_MUTANTS_SCENARIOS_H_
