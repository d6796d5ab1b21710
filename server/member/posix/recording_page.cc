#include "server/member/posix/recording_page.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "traces/format.h"
#include "traces/frame.h"
#include "traces/recording_reader.h"

namespace lockstep::server {
namespace {

// Returns true for the names of recording files. No other files are served.
bool IsRecordingName(std::string_view name) {
  const size_t dot = name.find('.');
  return dot != std::string_view::npos && dot > 0 && name.substr(dot) == traces::kRecordingSuffix &&
         std::all_of(name.begin(), name.begin() + static_cast<ptrdiff_t>(dot),
                     [](char c) { return c >= '0' && c <= '9'; });
}

// Requires: `name` is that of a recording file.
uint64_t NumberOf(const std::string& name) {
  uint64_t number = 0;
  return absl::SimpleAtoi(name.substr(0, name.find('.')), &number) ? number : 0;
}

std::optional<uint64_t> FirstSaltedFile(const std::string& directory) {
  uint64_t number = 0;
  if (std::ifstream(directory + "/" + kSaltedName) >> number) return number;
  return std::nullopt;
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

std::optional<std::string> SaltedFileUpdate(const std::string& directory, bool has_salt) {
  if (!has_salt) {
    std::error_code failed;
    const uintmax_t bytes = std::filesystem::file_size(directory + "/" + kSaltedName, failed);
    if (bytes == 0 || failed == std::errc::no_such_file_or_directory) return std::nullopt;
    return "";
  }
  if (FirstSaltedFile(directory).has_value()) return std::nullopt;
  // Each start begins a new file.
  const auto files = ListRecording(directory);
  return absl::StrCat(files.ok() ? NumberOf(files->back().name) + 1 : 1, "\n");
}

bool RecordingPage::MayHaveAnswers(const std::string& path, bool is_new_download) {
  // A record of a recording has one field, so its first byte is that field's tag.
  constexpr char kAnswersTag = traces::proto::Record::kAnswersFieldNumber << 3 | 2;
  if (std::exchange(scanned_path_, path) != path || is_new_download) scanned_bytes_ = traces::FirstLine().size();
  std::ifstream file(path, std::ios::binary);
  if (!file.seekg(static_cast<std::streamoff>(scanned_bytes_))) return true;
  for (std::array<char, traces::kFrameHeaderBytes> head{}; file.read(head.data(), head.size());) {
    const auto bytes = LoadLittle<uint32_t>(head.data());
    const int tag = file.peek();
    if (tag == kAnswersTag || bytes > traces::kRecordBytesMax) return true;
    if (tag == std::ifstream::traits_type::eof()) break;
    scanned_bytes_ += head.size() + bytes;
    file.ignore(bytes);
  }
  return file.bad();
}

HttpResponse RecordingPage::Serve(const std::string& directory, const HttpRequest& request) {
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
  // This comes after the read, because the file may be growing.
  if (NumberOf(name) < FirstSaltedFile(directory).value_or(UINT64_MAX) &&
      MayHaveAnswers(directory + "/" + name, /*is_new_download=*/from == 0)) {
    return {
        .status = 403,
        .body =
            name +
            " may hold unsalted hashes of keys and values. Save the recording from the data directory. "
            "What a member records with --record-answers-salt from 0.5.0 on is served here; select it with --since.\n"};
  }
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

}  // namespace lockstep::server
