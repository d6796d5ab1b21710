// Checks of the procedures by which an embedding program recovers or migrates its data. Each runs production nodes on
// copies (solo_node.h), interrupts the procedure once by a power loss, and repeats it. `seed` varies the circumstances.
// Each returns what is wrong, or an empty string.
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

// Checks that a node whose state is on `disk` becomes a cluster of its own (GroupOptions::former), with the same state
// as a machine in memory reaches from that state's snapshot. survivor.h checks the latter against the log.
std::string CheckDurableTakeover(Application& application, const runtime::MemoryDisk& disk,
                                 const runtime::LogIdentity& identity, uint32_t version, uint64_t seed);

// Checks the life of a machine that is later wrapped in a SessionMachine. Its data directory and its cluster must
// refuse the wrapped machine, and a backup must carry its state over.
std::string CheckAddingSessions(uint64_t seed);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_RECOVERY_CHECKS_H_
