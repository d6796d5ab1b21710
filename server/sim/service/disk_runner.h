// This file runs scenarios whose servers keep their state in RocksDB on their simulated disks. Simulations of the
// key-value service (server/sim/service) use kvsm/disk for that, and simulations of whole nodes (sim/full) use
// DiskTables.
//
// This header is separate from run.h, so that only the programs that need RocksDB link it.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_DISK_RUNNER_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_DISK_RUNNER_H_

#include "sim/run.h"

namespace lockstep::sim {

// Runs a scenario as Run does, but uses RocksDB if the scenario sets `disk_engine`.
RunResult RunWithDiskEngine(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                            const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_DISK_RUNNER_H_
