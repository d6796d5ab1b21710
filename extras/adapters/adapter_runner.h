// This header makes Runners of an adapter, for campaigns, recording, replay and shrinking.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_RUNNER_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_RUNNER_H_

#include <functional>
#include <memory>
#include <string>

#include "extras/adapters/adapter.h"
#include "sim/run.h"

namespace lockstep::sim::adapter {

// Returns a Runner for scenarios of Stack::kAdapter. A run with an observer begins in new processes.
Runner AdapterRunner(std::shared_ptr<Adapter> adapter);

// Returns the Runner of a campaign, whose choices must come from the scenario's seed. It keeps each failure that the
// campaign may report, and shows that very run when it gets the seed again with an observer.
//
// It repeats those failures, its first run and every 64th seed. A run that does not repeat counts as
// AdapterGoal::kRunDiffered, and its violation is marked. `on_difference` gets the first difference in a run that has
// no violation.
Runner ConfirmingRunner(std::shared_ptr<Adapter> adapter,
                        std::function<void(const std::string&)> on_difference = nullptr);

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_RUNNER_H_
