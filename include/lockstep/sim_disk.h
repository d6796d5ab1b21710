// Lockstep::sim_disk runs a state machine on DiskTables in the simulator, with RocksDB on the simulated disks. It needs
// Lockstep::sim and Lockstep::disk.
//
// Override `ModelledApplication::MakeDurableMachine`, and open the tables with `SimulatedTablesOptions`.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_SIM_DISK_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_SIM_DISK_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "sim/rocks/disk_tables_options.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_SIM_DISK_H_
