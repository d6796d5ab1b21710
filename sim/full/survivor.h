// Survivor: at any moment of a run all other servers could be gone for good. Would the one that is left bring back
// everything that its disk holds?
//
// A copy of its disk, as a loss of power would leave it, is made a cluster of one, by the same call as in production;
// the process ends once within that. Then a node starts on it, which must lead alone and apply every command that the
// disk held. What was acknowledged on that server is among them: DiskMatchesState sees to that. The run itself goes on
// untouched, and nothing is drawn from it. A state on disk becomes its snapshot first, as an operator would have it.
#ifndef LOCKSTEP_SIM_FULL_SURVIVOR_H_
#define LOCKSTEP_SIM_FULL_SURVIVOR_H_

#include <cstdint>
#include <string>

#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/record.h"
#include "sim/full/application.h"

namespace lockstep::sim {

// `disk` is a copy, and `application` opens the state on it; `number` decides where the process ends. Returns what
// is wrong; empty if nothing is.
std::string CheckSurvivor(runtime::MemoryDisk disk, const runtime::LogIdentity& identity, uint64_t number,
                          Application& application);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_SURVIVOR_H_
