// This header checks whether an adapter follows the protocol, in a few short runs that each try one thing.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_CONFORMANCE_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_CONFORMANCE_H_

#include <functional>
#include <optional>
#include <string>

#include "extras/adapters/adapter.h"
#include "extras/adapters/kept_run.h"

namespace lockstep::sim::adapter {

struct ConformanceResult {
  enum class Outcome : uint8_t {
    kPassed,
    kSuspect,  // A run has violated a property or has not repeated, by the library's fault or the adapter's.
    kFailed,
  };

  std::string check;
  Outcome outcome = Outcome::kPassed;
  std::string problem;
  std::optional<KeptRun> run;  // This run shows the problem. Every suspect result has one.
};

// Runs the checks in order of difficulty, and passes each result to `show`. It stops at the first failure, and then
// returns false.
bool CheckConformance(Adapter& adapter, const std::function<void(const ConformanceResult&)>& show);

// Returns the error of a short run without faults, if the adapter breaks the protocol in it, crashes or hangs.
absl::Status CheckFirstRun(Adapter& adapter);

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_CONFORMANCE_H_
