// These runners add RocksDB to those of node_runner.h, still without the key-value store.
#ifndef LOCKSTEP_SIM_TABLE_RUNNER_H_
#define LOCKSTEP_SIM_TABLE_RUNNER_H_

#include "sim/node_runner.h"

namespace lockstep::sim {

// Runs as RunNodes does. Every server keeps its state on disk, unless the scenario selects some of them.
RunResult RunDurableNodes(const ApplicationMaker& make, Scenario scenario, Choices& choices, Observer* observer,
                          const Checks& checks);

// Runs as RunCoreOrFull does, but whole nodes use DiskTables if the scenario sets `disk_engine`.
RunResult RunWithTables(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_TABLE_RUNNER_H_
