#include "cli/check/directories.h"

#include <algorithm>
#include <system_error>
#include <utility>

namespace lockstep::cli {

namespace fs = std::filesystem;

std::vector<std::string> EtcdFilesIn(const fs::path& directory) {
  std::vector<std::string> files;
  std::error_code failed, ignored;
  for (fs::directory_iterator at(directory, failed), end; !failed && at != end; at.increment(failed)) {
    const fs::path file = at->path() / "operations.json";
    if (at->path().filename().string().starts_with("client-") && fs::exists(file, ignored))
      files.push_back(file.string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

std::optional<std::string> EtcdReportOf(const std::string& name) {
  if (!EtcdFilesIn(name).empty()) return name;
  std::error_code failed;
  const fs::path path = fs::absolute(name, failed).lexically_normal();
  if (path.filename() != "operations.json" || !path.parent_path().filename().string().starts_with("client-") ||
      !fs::exists(path, failed)) {
    return std::nullopt;
  }
  return (fs::path(name).parent_path() / "..").lexically_normal().string();
}

std::vector<std::string> JepsenHistoriesIn(const std::string& name) {
  constexpr int kDepthMax = 2;  // A store has a directory for each test, and that has one for each run.
  const auto find = [](const auto& self, const fs::path& directory, int depth) -> std::vector<std::string> {
    std::error_code failed, ignored;
    for (const char* file : {"history.edn", "history.edn.gz", "history.json", "history.txt", "jepsen.log"}) {
      if (fs::is_regular_file(directory / file, ignored)) return {(directory / file).string()};
    }
    // A run without a readable history is reported as an error.
    if (depth > 0 && fs::exists(directory / "test.jepsen", ignored)) return {directory.string()};
    std::vector<std::string> files;
    for (fs::directory_iterator at(directory, failed), end; depth < kDepthMax && !failed && at != end;
         at.increment(failed)) {
      if (at->is_symlink(ignored) || !at->is_directory(ignored)) continue;
      for (std::string& file : self(self, at->path(), depth + 1)) files.push_back(std::move(file));
    }
    std::ranges::sort(files);
    return files;
  };
  return find(find, name, 0);
}

}  // namespace lockstep::cli
