// This function prints the results of `lockstep groups list` and `status`.
#ifndef LOCKSTEP_CLI_GROUP_REPORTS_H_
#define LOCKSTEP_CLI_GROUP_REPORTS_H_

#include <ostream>
#include <vector>

#include "extras/groups/host/admin/reports.h"

namespace lockstep::cli {

// Prints a line for each process or, if `with_replicas`, the details of each replica. Then prints a line for each
// group. Returns true if no group is missing and all are healthy, for which they need `voters` voters. If that is 0,
// they need three, or one on each process.
bool PrintGroupReports(const std::vector<runtime::ProcessReport>& processes, bool with_replicas, size_t voters,
                       std::ostream& out);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_GROUP_REPORTS_H_
