// Runs in which servers keep their state in RocksDB on their simulated disks: the service stack in kvsm/disk, and
// the full stack in DiskTables.
//
// It is apart from run.h, so that only programs that want it link RocksDB.
#ifndef LOCKSTEP_SIM_DISK_RUNNER_H_
#define LOCKSTEP_SIM_DISK_RUNNER_H_

#include "sim/run.h"

namespace lockstep::sim {

// As Run. Where the scenario says `disk_engine`, it is so.
RunResult RunWithDiskEngine(const Scenario& scenario, Choices& choices, Observer* observer = nullptr,
                            const Checks& checks = {});

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_DISK_RUNNER_H_
