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

// Checks that a node whose state machine stores its state on `disk` can be forced to become a new single-node
// cluster (GroupOptions::former). As a reference, an in-memory state machine is loaded from a snapshot of that
// state, and is forced into a new cluster in the same way. The two must end in equal states. A separate check
// (survivor.h) verifies that an in-memory state machine ends in the state that its Raft log implies.
std::string CheckDurableTakeover(Application& application, const runtime::MemoryDisk& disk,
                                 const runtime::LogIdentity& identity, uint32_t version, uint64_t seed);

// Checks the migration of a state machine that first runs without sessions and is later wrapped in a
// SessionMachine. A node with the wrapped state machine must fail to start on the existing data directory, and
// must be refused by the existing cluster. Restoring a backup must carry the old state over into the wrapped
// state machine.
std::string CheckAddingSessions(uint64_t seed);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_RECOVERY_CHECKS_H_
