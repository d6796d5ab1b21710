#include "extras/programs/impossible_faults.h"

#include <algorithm>

#include "sim/choices.h"
#include "sim/disturbance.h"

namespace lockstep::sim::app {

std::vector<Fault> ImpossibleFaults(bool has_store, bool has_operator) {
  if (has_store && has_operator) return {};
  std::vector<Fault> faults = {Fault::kWipe,          Fault::kMembership,    Fault::kLostFile, Fault::kEngineSwitch,
                               Fault::kVersionChange, Fault::kTruncatedFile, Fault::kRestore,  Fault::kForceNewCluster,
                               Fault::kOlderCopy,     Fault::kForeignCopy};
  if (!has_store) faults.push_back(Fault::kStatFailure);
  return faults;
}

void ReplaceDisturbances(const std::vector<Fault>& impossible, Scenario& scenario) {
  const auto is_impossible = [&impossible](Fault fault) { return std::ranges::contains(impossible, fault); };
  std::vector<Fault> kinds = FaultsOf(scenario.stack);
  // The drift of a clock lasts for a whole run.
  std::erase_if(kinds, [&](Fault fault) { return is_impossible(fault) || fault == Fault::kClockDrift; });
  Choices choices = Choices::Seeded(~scenario.seed);
  for (uint32_t& number : scenario.disturbances) {
    // Each disturbance draws, so a shrinker that removes one does not change the others.
    const Fault kind = kinds[choices.Below(kinds.size())];
    if (number == 0) continue;
    if (const auto drawn = static_cast<Fault>(number - 1); !is_impossible(drawn) || scenario.fault_ppm[drawn] == 0)
      continue;
    number = static_cast<uint32_t>(kind) + 1;
    const Disturbance disturbance{.kind = kind, .trigger = TriggerOf(kind, scenario.stack)};
    for (const Fault fault : kinds) {
      if (disturbance.Includes(fault)) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
    }
  }
}

}  // namespace lockstep::sim::app
