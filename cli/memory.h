// MemoryAllowed determines how much memory a subcommand may use on this computer.
#ifndef LOCKSTEP_CLI_MEMORY_H_
#define LOCKSTEP_CLI_MEMORY_H_

#include <cstdint>

namespace lockstep::cli {

// Returns half of the remaining bytes under the tightest known limit (available memory, cgroup limit or address space
// limit), but at most `wanted`.
uint64_t MemoryAllowed(uint64_t wanted);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_MEMORY_H_
