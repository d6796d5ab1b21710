// This file implements runtime::StorageEnvironment for the simulator.
#ifndef LOCKSTEP_SIM_ROCKS_SIMULATED_ENVIRONMENT_H_
#define LOCKSTEP_SIM_ROCKS_SIMULATED_ENVIRONMENT_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "runtime/rocks/state_files.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

// Some processes may keep only this many files open.
inline constexpr int kFewOpenFiles = 20;

// Returns the files, threads and clock of one simulated process. All databases of the process share the result.
std::shared_ptr<runtime::StorageEnvironment> MakeSimulatedEnvironment(const ServerDisk& disk);

// Returns storage engine thresholds, such as the size that triggers a flush, that are small enough for a short
// simulation to reach. `variant` is any number, and selects one of several sets of values.
runtime::StorageThresholds SimulatedThresholds(uint64_t variant);

// Throws ProcessExit. This is the `failed` callback of a simulated storage engine.
[[noreturn]] void ExitProcess(const absl::Status& why);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_SIMULATED_ENVIRONMENT_H_
