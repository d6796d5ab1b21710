// Lockstep::disk stores the state of your state machine in RocksDB, so it can be larger than memory. It needs
// Lockstep::node and RocksDB.
//
// Keep the state in `DiskTables`, and return them from `StateMachine::durable`.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_DISK_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_DISK_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "runtime/rocks/disk_tables.h"

namespace lockstep {

using runtime::DiskRows;
using runtime::DiskTable;
using runtime::DiskTables;
using runtime::DiskTablesOptions;
using runtime::DurableMachine;
using runtime::MakeFilesInMemory;
using DurableNote = runtime::Note;

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_DISK_H_
