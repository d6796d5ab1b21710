// This file configures DiskTables for a simulated disk.
#ifndef LOCKSTEP_SIM_ROCKS_DISK_TABLES_OPTIONS_H_
#define LOCKSTEP_SIM_ROCKS_DISK_TABLES_OPTIONS_H_

#include "runtime/rocks/disk_tables.h"

namespace lockstep::sim {

struct ServerDisk;

// Returns options with a directory on `disk`, a simulated `environment`, small thresholds, and a `failed` callback that
// ends the simulated process. The caller adds the tables and the callbacks that load them, and changes nothing else.
runtime::DiskTablesOptions SimulatedTablesOptions(const ServerDisk& disk);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_DISK_TABLES_OPTIONS_H_
