// A campaign of an application passes only if its calls have succeeded, and each Sometimes was reached, in some run.
#ifndef LOCKSTEP_CLI_CAMPAIGN_SITUATIONS_H_
#define LOCKSTEP_CLI_CAMPAIGN_SITUATIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "cli/coverage_table.h"
#include "sim/run.h"

namespace lockstep::cli {

// Returns the names of the application's Sometimes, or none for another stack.
std::vector<std::string> SituationsOf(const sim::Runner& run, sim::Stack stack);

// Returns true if the application has only scripted faults.
bool DisablesRandomFaults(const sim::Runner& run, sim::Stack stack);
// Lets the campaign of such an application be complete without the faults and promises that its script leaves out.
void ExpectOnlySituations(std::vector<CoverageSection>& coverage);

// Returns the names of the faults that cannot occur in the application's deployment.
std::vector<std::string> ImpossibleFaultsOf(const sim::Runner& run, sim::Stack stack);
// Returns true if the simulator runs servers of its own for the application.
bool HasOwnServers(const sim::Runner& run, sim::Stack stack);

// Adds a section with a row for each of `situations`, unless there are none.
void AddSituations(const std::vector<std::string>& situations, const sim::Counters& times, const sim::Counters& seeds,
                   std::vector<CoverageSection>& coverage);

// Returns why a campaign with this `coverage` and this many `calls` proves nothing, or an empty string.
std::string WhyVacuous(const std::vector<CoverageSection>& coverage, uint64_t calls);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_SITUATIONS_H_
