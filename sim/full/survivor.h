// This file checks that a single surviving server can recover everything on its disk if all others are lost.
//
// The check copies the disk as a power loss would leave it, and turns the copy into a single-node cluster with the
// production code, crashing once during that procedure. A node then starts on the copy. It must become the leader and
// apply every command that the disk held, which includes all that the server has acknowledged (DiskMatchesState). A
// durable state machine is first saved as a snapshot, as an operator would do. The check does not affect the simulation
// run, and consumes none of its random choices.
#ifndef LOCKSTEP_SIM_FULL_SURVIVOR_H_
#define LOCKSTEP_SIM_FULL_SURVIVOR_H_

#include <cstdint>
#include <string>

#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/record.h"
#include "sim/full/application.h"

namespace lockstep::sim {

// `disk` is a copy, on which `application` opens the state. `number` selects the point of the crash. Returns a
// description of the violation, or an empty string.
std::string CheckSurvivor(runtime::MemoryDisk disk, const runtime::LogIdentity& identity, uint64_t number,
                          Application& application);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_SURVIVOR_H_
