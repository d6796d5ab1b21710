// This header runs one scenario on a cluster of AdapterNodes.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_CLUSTER_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_CLUSTER_H_

#include "extras/adapters/adapter.h"
#include "extras/adapters/node_processes.h"
#include "extras/adapters/transcript.h"
#include "sim/run.h"

namespace lockstep::sim::adapter {

struct RunSettings {
  Observer* observer = nullptr;
  Checks checks;
  NewProcesses new_processes = NewProcesses::kOnlyIfNeeded;
  // Each of these may be null.
  Transcript* transcript = nullptr;      // This gets all lines of the run.
  const Transcript* expected = nullptr;  // The run ends as soon as `transcript` differs from this.
  const Transcript* played = nullptr;    // The responses come from this, and not from processes.
};

// Runs `scenario`, without the faults that the adapter's greeting does not allow.
RunResult RunOnAdapter(Adapter& adapter, Scenario scenario, Choices& choices, const RunSettings& settings);

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_CLUSTER_H_
