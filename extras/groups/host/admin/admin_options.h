// AdminOptions enables the administration of groups through the client port.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::runtime {

struct AdminOptions {
  // Only clients whose certificates have these common names may make administrative calls. If the list is empty,
  // administration is off.
  std::vector<std::string> administrators;
  // An administrator's backup NAME of a group is in the subdirectory NAME/GROUP of this directory. If the path is
  // empty, administrators can neither take nor restore backups on this process.
  std::string backup_directory;
  // If these functions are set, they are called before an administrator's backup `name` of `group` begins, and once it
  // is complete. A program whose groups refer to each other can thus keep their backups consistent. They run on a
  // thread that may block, and not for a backup at ReadLevel::kStale. An error fails the call, which the
  // administrator's client repeats after Unavailable.
  std::function<absl::Status(uint64_t group, const std::string& name)> before_backup = nullptr;
  std::function<absl::Status(uint64_t group, const std::string& name)> after_backup = nullptr;
  // The program needs the groups with these ids. Administrators are told if one is missing, even in a new cluster.
  std::set<uint64_t> needed_groups = {};
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_OPTIONS_H_
