// These functions find the histories in the directories that etcd's and Jepsen's tests write.
#ifndef LOCKSTEP_CLI_CHECK_DIRECTORIES_H_
#define LOCKSTEP_CLI_CHECK_DIRECTORIES_H_

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::cli {

// Returns the files client-*/operations.json in `directory`.
std::vector<std::string> EtcdFilesIn(const std::filesystem::path& directory);

// Returns the directory of etcd's robustness report if `name` is such a directory, or a client-*/operations.json in
// one.
std::optional<std::string> EtcdReportOf(const std::string& name);

// Returns the history of each run in `name`, if that is the directory of a run of Jepsen, of a test, or the whole
// store.
std::vector<std::string> JepsenHistoriesIn(const std::string& name);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_DIRECTORIES_H_
