#include "cli/memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>

#include "cli/cgroups.h"

namespace lockstep::cli {
namespace {

// Returns the number that follows the word `name` in a file.
std::optional<uint64_t> NumberAfter(const std::string& path, const std::string& name) {
  std::ifstream file(path);
  uint64_t number = 0;
  for (std::string word; file >> word;) {
    if (word == name && file >> number) return number;
  }
  return std::nullopt;
}

// Returns what is left of one cgroup's limit. Inactive file pages count as free, because the kernel reclaims them.
uint64_t LeftInGroup(const Cgroup& group) {
  const auto& [directory, is_v2] = group;
  const std::optional<uint64_t> limit = NumberIn(directory + (is_v2 ? "/memory.max" : "/memory.limit_in_bytes"));
  if (!limit) return UINT64_MAX;
  uint64_t used = NumberIn(directory + (is_v2 ? "/memory.current" : "/memory.usage_in_bytes")).value_or(0);
  used -= std::min(
      used, NumberAfter(directory + "/memory.stat", is_v2 ? "inactive_file" : "total_inactive_file").value_or(0));
  return *limit - std::min(*limit, used);
}

}  // namespace

uint64_t CgroupMemoryLeft(const std::string& root) {
  uint64_t left = UINT64_MAX;
  for (const Cgroup& group : CgroupsOf("memory", root)) left = std::min(left, LeftInGroup(group));
  return left;
}

uint64_t MemoryAllowed(uint64_t wanted) {
  uint64_t left = CgroupMemoryLeft();
  if (const auto kilobytes = NumberAfter("/proc/meminfo", "MemAvailable:")) left = std::min(left, *kilobytes << 10);
  rlimit space = {};
  if (getrlimit(RLIMIT_AS, &space) == 0 && space.rlim_cur != RLIM_INFINITY) {
    // The first number in statm is the size of the address space in pages.
    const uint64_t used = NumberIn("/proc/self/statm").value_or(0) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    left = std::min<uint64_t>(left, space.rlim_cur - std::min<uint64_t>(space.rlim_cur, used));
  }
  return std::min(wanted, left / 2);
}

}  // namespace lockstep::cli
