// These functions read the Linux control groups that limit this process.
#ifndef LOCKSTEP_CLI_CGROUPS_H_
#define LOCKSTEP_CLI_CGROUPS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::cli {

struct Cgroup {
  std::string directory;  // The directory may be missing, because a container has its own group mounted as the root.
  bool is_v2 = false;
};

// Returns this process's cgroups for `controller` and all of their ancestors, under cgroups of either version. `root`
// is a prefix for /proc and /sys.
std::vector<Cgroup> CgroupsOf(std::string_view controller, const std::string& root);

// Returns the first number in a file, or nullopt if the file is missing or starts with none (such as "max" or "-1").
std::optional<uint64_t> NumberIn(const std::string& path);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CGROUPS_H_
