#include "server/member/posix/recording_page.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "traces/recording_reader.h"

namespace lockstep::runtime {
namespace {

// Returns true for the names of recording files. No other files are served.
bool IsRecordingName(std::string_view name) {
  const size_t dot = name.find('.');
  return dot != std::string_view::npos && dot > 0 && name.substr(dot) == traces::kRecordingSuffix &&
         std::all_of(name.begin(), name.begin() + static_cast<ptrdiff_t>(dot),
                     [](char c) { return c >= '0' && c <= '9'; });
}

}  // namespace

absl::StatusOr<std::vector<RecordingFile>> ListRecording(const std::string& directory) {
  std::vector<RecordingFile> files;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end; at.increment(failed)) {
    struct stat status {};
    const std::string name = at->path().filename().string();
    if (!IsRecordingName(name) || stat(at->path().c_str(), &status) != 0) continue;
    files.push_back({name, static_cast<uint64_t>(status.st_size), status.st_mtime});
  }
  std::sort(files.begin(), files.end(), [](const auto& one, const auto& other) { return one.name < other.name; });
  if (!files.empty()) return files;
  return absl::NotFoundError(absl::StrCat("there is no recording in ", directory));
}

HttpResponse ServeRecording(const std::string& directory, const HttpRequest& request) {
  const std::string_view path = request.path;
  if (path == kRecordingPath) {
    const auto files = ListRecording(directory);
    if (!files.ok()) return {.status = 404, .body = "no recording: see --recording-bytes\n"};
    HttpResponse response;
    for (const RecordingFile& file : *files) {
      absl::StrAppend(&response.body, file.name, " ", file.bytes, " ", file.changed_seconds, "\n");
    }
    return response;
  }
  const std::string name(path.substr(std::string_view(kRecordingPath).size() + 1));
  uint64_t from = 0;
  const bool is_known = IsRecordingName(name) &&
                        (request.query.empty() ||
                         (request.query.starts_with("from=") && absl::SimpleAtoi(request.query.substr(5), &from)));
  std::ifstream file;
  if (is_known) file.open(directory + "/" + name, std::ios::binary);
  if (!is_known || !file.is_open()) return {.status = 404, .body = "no such file of the recording\n"};
  HttpResponse response{.content_type = "application/octet-stream"};
  response.body.resize(kRecordingPieceBytes);
  file.seekg(static_cast<std::streamoff>(from));
  file.read(response.body.data(), static_cast<std::streamsize>(response.body.size()));
  response.body.resize(static_cast<size_t>(std::max<std::streamsize>(0, file.gcount())));
  return response;
}

absl::StatusOr<std::vector<RecordingFile>> ParseRecordingList(const std::string& text) {
  std::vector<RecordingFile> files;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    RecordingFile file;
    if (!(words >> file.name >> file.bytes >> file.changed_seconds) || !IsRecordingName(file.name)) {
      return absl::InvalidArgumentError(absl::StrCat("expected the files of a recording, found \"", line, "\""));
    }
    files.push_back(std::move(file));
  }
  return files;
}

}  // namespace lockstep::runtime
