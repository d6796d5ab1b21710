// This file declares the verbs for simulated runs, which `lockstep` shares with the simulators of users' applications.
#ifndef LOCKSTEP_CLI_RUN_VERBS_H_
#define LOCKSTEP_CLI_RUN_VERBS_H_

#include <vector>

#include "cli/dispatch.h"
#include "cli/program.h"

namespace lockstep::cli {

std::vector<Verb> RunVerbs(const Program& program);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_RUN_VERBS_H_
