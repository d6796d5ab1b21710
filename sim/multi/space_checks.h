// The checks that a quiet process has returned the space that it no longer needs. They measure the disk itself.
#ifndef LOCKSTEP_SIM_MULTI_SPACE_CHECKS_H_
#define LOCKSTEP_SIM_MULTI_SPACE_CHECKS_H_

#include <string>

#include "sim/multi/context.h"
#include "sim/multi/host.h"

namespace lockstep::sim::multi {

// Each of these returns an empty string if its condition holds, and otherwise what it has found. The host is running.

// The shared log is at most a constant factor larger than the entries that the replicas have, plus a few segments.
std::string FindOversizedLog(const Context& context, Host& host);
// No file or directory of a replica that is gone is left.
std::string FindLeftovers(const Context& context, Host& host);
// Object groups take almost no space on the data disk. Requires: all objects have been deleted.
std::string FindUnreturnedPacks(const Context& context, Host& host);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_SPACE_CHECKS_H_
