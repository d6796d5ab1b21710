#include "cli/cgroups.h"

#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::cli {

std::vector<Cgroup> CgroupsOf(std::string_view controller, const std::string& root) {
  std::vector<Cgroup> groups;
  const std::string name(controller);
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string id, controllers, path;
       std::getline(file, id, ':') && std::getline(file, controllers, ':') && std::getline(file, path);) {
    const bool is_v2 = controllers.empty();
    if (!is_v2 && !absl::StrContains(absl::StrCat(",", controllers, ","), absl::StrCat(",", name, ","))) continue;
    const std::string mount = absl::StrCat(root, "/sys/fs/cgroup", is_v2 ? "" : "/" + name);
    for (size_t end = path.size(); end != std::string::npos; end = path.rfind('/')) {
      path.resize(end);
      groups.push_back({mount + path, is_v2});
    }
  }
  return groups;
}

std::optional<uint64_t> NumberIn(const std::string& path) {
  std::ifstream file(path);
  std::string word;
  uint64_t number = 0;
  return file >> word && absl::SimpleAtoi(word, &number) ? std::optional(number) : std::nullopt;
}

}  // namespace lockstep::cli
