#include "cli/cpus.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <thread>

#include "cli/cgroups.h"

namespace lockstep::cli {
namespace {

uint64_t CpusInAffinityMask() {
  cpu_set_t mask;
  // The call fails on a machine with more CPUs than a mask has bits.
  if (sched_getaffinity(0, sizeof mask, &mask) != 0) return std::thread::hardware_concurrency();
  return CPU_COUNT(&mask);
}

// Returns the CPU limit of one cgroup, or UINT64_MAX if it has none.
uint64_t CpusOfGroup(const Cgroup& group) {
  uint64_t quota = 0;
  uint64_t period = 0;
  if (group.is_v2) {
    // Without a limit, the first word is "max", and neither number is read.
    std::ifstream(group.directory + "/cpu.max") >> quota >> period;
  } else {
    quota = NumberIn(group.directory + "/cpu.cfs_quota_us").value_or(0);
    period = NumberIn(group.directory + "/cpu.cfs_period_us").value_or(0);
  }
  return quota == 0 || period == 0 ? UINT64_MAX : (quota - 1) / period + 1;
}

}  // namespace

uint32_t CpusAllowed(const std::string& root) {
  uint64_t cpus = std::max<uint64_t>(1, CpusInAffinityMask());
  for (const Cgroup& group : CgroupsOf("cpu", root)) cpus = std::min(cpus, CpusOfGroup(group));
  return static_cast<uint32_t>(cpus);
}

}  // namespace lockstep::cli
