// GroupRecordings holds one group's part of the shared recordings of processes, as temporary files that replay like
// the recordings of single members.
#ifndef LOCKSTEP_CLI_GROUP_RECORDINGS_H_
#define LOCKSTEP_CLI_GROUP_RECORDINGS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::cli {

class GroupRecordings {
 public:
  GroupRecordings() = default;
  // Removes the temporary files.
  ~GroupRecordings();
  GroupRecordings(const GroupRecordings&) = delete;
  GroupRecordings& operator=(const GroupRecordings&) = delete;

  // Extracts `group` from each shared recording in `paths`, and keeps the other paths as they are. `group` is 0 if the
  // user has named none. Damage, and processes without the group, are reported on standard error. Call it once.
  // Errors: InvalidArgument or NotFound, with the groups that there are; those of the files.
  absl::Status Extract(const std::vector<std::string>& paths, uint64_t group);

  const std::vector<std::string>& paths() const { return paths_; }

 private:
  std::string directory_;
  std::vector<std::string> paths_;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_GROUP_RECORDINGS_H_
