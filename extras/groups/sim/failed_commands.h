// A run with a careless operator may end with a drill, which takes one more group through its life. Every
// command may fail at any of its steps. The group's id is fixed, as those of the file store are.
//
//     RemedyWorks    following the advice in the errors, and repeating the command, always leads to its success
//     SuccessIsReal  no command succeeds that has not done its job
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_FAILED_COMMANDS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_FAILED_COMMANDS_H_

#include <deque>
#include <functional>
#include <string>

#include "extras/groups/sim/admin_command.h"
#include "extras/groups/sim/site_host.h"
#include "sim/careless/site.h"

namespace lockstep::sim::multi {

struct DrillSite {
  careless::Site& site;
  Context& context;
  std::deque<SiteHost>& servers;
  std::deque<AdminCommand>& commands;  // A command must live until the end of the run.
  std::string kind;
  // These two functions write and read the same key in a group. A read fails with NotFound if the key is missing.
  std::function<void(GroupId, runtime::Completion)> write;
  std::function<void(GroupId, runtime::Completion)> read;
};

// Runs the simulation until the drill has ended. Requires: the faults have ended, and every server can start.
void DrillFailedCommands(const DrillSite& site);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_FAILED_COMMANDS_H_
