// RunWithFault simulates a quiet cluster that suffers one long fault, several, or none.
#ifndef LOCKSTEP_TESTS_SIM_RECORDING_FAULTED_RUN_H_
#define LOCKSTEP_TESTS_SIM_RECORDING_FAULTED_RUN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/incident/trouble.h"
#include "sim/links.h"
#include "sim/observer.h"
#include "sim/scenario.h"

namespace lockstep::sim {

inline constexpr int64_t kTimeout = 1'000'000;

struct LongFault {
  std::optional<TroubleKind> kind;
  uint32_t server = 0;
  ServerSet peers = 0;  // A lost link leads to these servers.
  int64_t from = 0;
  int64_t until = 0;
  int64_t cycle = 0;         // A throttled server runs for one in this many fault intervals.
  bool is_blackout = false;  // All servers are down, and not only `server`.
};

Scenario QuietScenario(uint64_t seed);
// These return the evidence of a violation, or an empty string.
std::string RunWithFault(const Scenario& scenario, const LongFault& fault, Observer& observer);
std::string RunWithFaults(const Scenario& scenario, const std::vector<LongFault>& faults, Observer& observer);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_TESTS_SIM_RECORDING_FAULTED_RUN_H_
