// These checks verify that an idle process has freed the space that it no longer needs. They measure the disk itself.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_SPACE_CHECKS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_SPACE_CHECKS_H_

#include <string>

#include "extras/groups/sim/context.h"
#include "extras/groups/sim/host.h"

namespace lockstep::sim::multi {

// Each check returns an empty string if it passes, and otherwise what it has found. The host must be running.

// Checks that the shared log is at most a constant factor larger than the replicas' entries, plus a few segments.
std::string FindOversizedLog(const Context& context, Host& host);
// Checks that no file or directory of a removed replica remains.
std::string FindLeftovers(const Context& context, Host& host);
// Checks that groups that store objects take almost no space on the data disk. Requires: all objects have been deleted.
std::string FindUnreturnedPacks(const Context& context, Host& host);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_SPACE_CHECKS_H_
