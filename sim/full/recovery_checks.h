// These functions check the procedures by which an embedding program recovers or migrates its data. Each runs
// production nodes on copies of the disks (solo_node.h), interrupts the procedure once by a power loss, and repeats it.
// `seed` seeds their random choices. Each returns a description of the violation, or an empty string.
#ifndef LOCKSTEP_SIM_FULL_RECOVERY_CHECKS_H_
#define LOCKSTEP_SIM_FULL_RECOVERY_CHECKS_H_

#include <cstdint>
#include <string>

#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/record.h"
#include "sim/full/application.h"

namespace lockstep::sim {

// Checks that `backup`, which a node of `cluster` has written, restores to a working cluster whose state is the one
// that the nodes had at `index`. A restore that would lose data or confuse two clusters must be refused.
std::string CheckRestore(Application& application, runtime::MemoryDisk backup, runtime::ClusterId cluster, Index index,
                         uint32_t version, uint64_t seed);

// Checks that a node whose state is on `disk` can become a new single-node cluster (GroupOptions::former). Its state
// must then equal that of an in-memory state machine that goes through the same procedure, starting from a snapshot of
// the state on `disk`. survivor.h checks the in-memory case against the log.
std::string CheckDurableTakeover(Application& application, const runtime::MemoryDisk& disk,
                                 const runtime::LogIdentity& identity, uint32_t version, uint64_t seed);

// Checks the migration of a state machine that first runs without sessions and is later wrapped in a SessionMachine.
// The wrapped state machine must be refused by the existing data directory and by the existing cluster. Restoring a
// backup must migrate the state to it.
std::string CheckAddingSessions(uint64_t seed);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_RECOVERY_CHECKS_H_
