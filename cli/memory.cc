#include "cli/memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>

namespace lockstep::cli {
namespace {

// Returns the first number in a file, or nullopt if the file is missing or holds no number (such as "max").
std::optional<uint64_t> NumberIn(const std::string& name) {
  std::ifstream file(name);
  uint64_t number = 0;
  return file >> number ? std::optional(number) : std::nullopt;
}

// Returns the value of the line `name: N kB` in /proc/meminfo, in bytes.
std::optional<uint64_t> MemoryLine(const std::string& name) {
  std::ifstream file("/proc/meminfo");
  std::string word;
  uint64_t kilobytes = 0;
  while (file >> word) {
    if (word == name + ":" && file >> kilobytes) return kilobytes << 10;
  }
  return std::nullopt;
}

// Returns the directory of this process's cgroup.
std::string ControlGroup() {
  std::ifstream file("/proc/self/cgroup");
  std::string line;
  while (std::getline(file, line)) {
    if (line.starts_with("0::")) return "/sys/fs/cgroup" + line.substr(3);
  }
  return "/sys/fs/cgroup";
}

}  // namespace

uint64_t MemoryAllowed(uint64_t wanted) {
  uint64_t left = MemoryLine("MemAvailable").value_or(2 * wanted);
  const std::string group = ControlGroup();
  if (const auto most = NumberIn(group + "/memory.max"); most.has_value()) {
    const uint64_t used = NumberIn(group + "/memory.current").value_or(0);
    left = std::min(left, *most - std::min(*most, used));
  }
  rlimit space = {};
  if (getrlimit(RLIMIT_AS, &space) == 0 && space.rlim_cur != RLIM_INFINITY) {
    // The first number in statm is the size of the address space in pages.
    const uint64_t used = NumberIn("/proc/self/statm").value_or(0) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    left = std::min<uint64_t>(left, space.rlim_cur - std::min<uint64_t>(space.rlim_cur, used));
  }
  return std::min(wanted, left / 2);
}

}  // namespace lockstep::cli
