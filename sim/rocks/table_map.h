// This file stores the simulator's built-in map of registers in DiskTables.
#ifndef LOCKSTEP_SIM_ROCKS_TABLE_MAP_H_
#define LOCKSTEP_SIM_ROCKS_TABLE_MAP_H_

#include <memory>

#include "runtime/machine/state_machine.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

// Returns a durable state machine with the commands, queries and snapshots of runtime::MapMachine. Throws ProcessExit
// if its tables do not open.
std::unique_ptr<runtime::StateMachine> OpenTableMap(const ServerDisk& disk);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_TABLE_MAP_H_
