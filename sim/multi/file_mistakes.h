// An operator removes, truncates or replaces any file or directory of a stopped process.
#ifndef LOCKSTEP_SIM_MULTI_FILE_MISTAKES_H_
#define LOCKSTEP_SIM_MULTI_FILE_MISTAKES_H_

#include <optional>

#include "runtime/memory/memory_files.h"
#include "sim/multi/context.h"
#include "sim/multi/host.h"
#include "sim/process/damage.h"

namespace lockstep::sim::multi {

// Applies `fault` to the disk of `host`. A fault that copies files takes them from `source`. Returns nothing, and
// changes nothing, if the process could not tell the result from an older or another disk. Recovery tries those.
std::optional<Damage> DrawDamage(Context& context, Fault fault, Host& host, const runtime::MemoryDisk* source);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_FILE_MISTAKES_H_
