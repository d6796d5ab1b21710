// MemoryAllowed determines how much memory a subcommand may use on this computer.
#ifndef LOCKSTEP_CLI_MEMORY_H_
#define LOCKSTEP_CLI_MEMORY_H_

#include <cstdint>
#include <string>

namespace lockstep::cli {

// Returns half of the remaining bytes under the tightest known limit (available memory, cgroup limit or address space
// limit), but at most `wanted`.
uint64_t MemoryAllowed(uint64_t wanted);

// Returns the fewest bytes that are left in this process's cgroup or in any ancestor, under cgroups of either version.
// Returns UINT64_MAX if there is no limit. `root` is a prefix for /proc and /sys.
uint64_t CgroupMemoryLeft(const std::string& root = "");

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_MEMORY_H_
