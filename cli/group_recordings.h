// A process that hosts many Raft groups writes one shared recording for all of them. GroupRecordings extracts one
// group from such recordings into temporary files, which replay like the recordings of single members.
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
  // user has not named a group. Damage, and processes without the group, are reported on standard error. Call it once.
  // Errors: InvalidArgument or NotFound, with a list of the available groups; any error from accessing the files.
  absl::Status Extract(const std::vector<std::string>& paths, uint64_t group);

  const std::vector<std::string>& paths() const { return paths_; }
  // Returns true if a shared recording has damage that a crash does not explain.
  bool is_corrupt() const { return is_corrupt_; }

 private:
  std::string directory_;
  std::vector<std::string> paths_;
  bool is_corrupt_ = false;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_GROUP_RECORDINGS_H_
