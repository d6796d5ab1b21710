// Serves ZooKeeper's files from memory.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_MEMORY_FILE_SYSTEM_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_MEMORY_FILE_SYSTEM_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/zookeeper/files/recovery.h"

namespace lockstep::zookeeper::files {

// FileContents maps the path of each file to its content.
using FileContents = std::map<std::string, std::string>;

// `files` must outlive the result.
inline FileSystem MemoryFileSystem(const FileContents& files) {
  const auto list = [&files](const std::string& directory) -> absl::StatusOr<std::vector<std::string>> {
    std::set<std::string> names;
    const std::string prefix = directory + "/";
    for (const auto& [path, content] : files) {
      if (!path.starts_with(prefix)) continue;
      names.insert(path.substr(prefix.size(), path.find('/', prefix.size()) - prefix.size()));
    }
    if (names.empty()) return absl::NotFoundError(directory + ": there is no such directory");
    return std::vector(names.begin(), names.end());
  };
  return {list, [&files](const std::string& path) { return FileInput::Of(files.at(path)); }};
}

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_MEMORY_FILE_SYSTEM_H_
