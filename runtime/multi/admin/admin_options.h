// AdminOptions enables the administration of groups through the client port.
#ifndef LOCKSTEP_RUNTIME_MULTI_ADMIN_ADMIN_OPTIONS_H_
#define LOCKSTEP_RUNTIME_MULTI_ADMIN_ADMIN_OPTIONS_H_

#include <string>
#include <vector>

namespace lockstep::runtime {

struct AdminOptions {
  // Only clients whose certificates have these common names may make administrative calls. If the list is empty,
  // administration is off.
  std::vector<std::string> administrators;
  // An administrator's backup NAME of a group is in the subdirectory NAME/GROUP of this directory. If the path is
  // empty, administrators can neither take nor restore backups on this process.
  std::string backup_directory;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_ADMIN_ADMIN_OPTIONS_H_
