// This file configures the key-value store's disk engine (kvsm/disk) for a simulated disk.
#ifndef LOCKSTEP_SIM_ROCKS_DISK_ENGINE_OPTIONS_H_
#define LOCKSTEP_SIM_ROCKS_DISK_ENGINE_OPTIONS_H_

#include <cstdint>

#include "kvsm/disk/disk_options.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

// Returns options with a simulated `environment`, small thresholds, and a `failed` callback that throws ProcessExit.
// The caller sets `folder` to a path on the disk. `variant` is any number, and selects among the thresholds.
//
// Call this once per process, and use copies of the result for all of its databases.
kvsm::DiskOptions SimulatedDiskOptions(const ServerDisk& disk, uint64_t variant);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_DISK_ENGINE_OPTIONS_H_
