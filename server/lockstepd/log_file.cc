#include "server/lockstepd/log_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "nlohmann/json.hpp"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {
namespace {

constexpr int64_t kDaySeconds = 24 * 3600;
constexpr size_t kTimeLength = std::string_view("-2026-12-21T03-04-05.678").size();

int OpenToAppend(const std::string& path) {
  return open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR);
}

// Returns the timestamped path to which the log file is renamed if it is rotated at `now`.
std::string OldPath(const std::filesystem::path& path, const timespec& now, bool local_time) {
  tm parts{};
  local_time ? localtime_r(&now.tv_sec, &parts) : gmtime_r(&now.tv_sec, &parts);
  const std::string time =
      absl::StrFormat("-%04d-%02d-%02dT%02d-%02d-%02d.%03d", parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday,
                      parts.tm_hour, parts.tm_min, parts.tm_sec, static_cast<int>(now.tv_nsec / 1'000'000));
  return path.parent_path() / absl::StrCat(path.stem().string(), time, path.extension().string());
}

bool IsOldName(const std::string& name, const std::filesystem::path& path) {
  const std::string stem = path.stem().string();
  const std::string extension = path.extension().string();
  return name.size() == stem.size() + kTimeLength + extension.size() && name.starts_with(stem + "-") &&
         name.ends_with(extension) && name[stem.size() + std::strlen("-2026-12-21")] == 'T';
}

// A LogStream drops lines while its reader takes none, so that a stuck log collector does not stop the member.
class LogStream {
 public:
  explicit LogStream(int fd) : fd_(fd) {}

  void Write(std::string_view line) {
    constexpr int kPatienceMillis = 100;
    const std::lock_guard lock(mutex_);
    if (pollfd ready{fd_, POLLOUT, 0}; poll(&ready, 1, dropped_ == 0 ? kPatienceMillis : 0) == 0) {
      ++dropped_;
      return;
    }
    std::string text;
    if (dropped_ > 0) {
      text = LogLine(LogLevel::kWarn, time(nullptr) * 1000, "log lines were dropped, because nothing read them",
                     {{"lines", absl::StrCat(std::exchange(dropped_, 0))}}) +
             "\n";
    }
    text += line;
    // A write error is ignored, because there is nowhere left to report it.
    [[maybe_unused]] const ssize_t written = write(fd_, text.data(), text.size());
  }

 private:
  const int fd_;
  std::mutex mutex_;
  uint64_t dropped_ = 0;
};

}  // namespace

absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json) {
  try {
    const nlohmann::json values = nlohmann::json::parse(json);
    LogRotation rotation;
    rotation.bytes_max = values.value("maxsize", uint64_t{100}) << 20;
    rotation.days_max = values.value("maxage", int64_t{0});
    rotation.files_max = values.value("maxbackups", size_t{0});
    rotation.local_time = values.value("localtime", false);
    if (values.value("compress", false)) {
      return absl::InvalidArgumentError("compression of rotated files is not supported: remove 'compress'");
    }
    if (rotation.bytes_max == 0) rotation.bytes_max = uint64_t{100} << 20;
    return rotation;
  } catch (const nlohmann::json::exception& error) {
    return absl::InvalidArgumentError(absl::StrCat("invalid JSON: ", error.what()));
  }
}

bool IsLogFile(std::string_view output) {
  return output != "default" && output != "stderr" && output != "stdout" && output != "systemd/journal";
}

absl::StatusOr<std::unique_ptr<LogFile>> LogFile::Open(const std::string& path, std::optional<LogRotation> rotation) {
  const int fd = OpenToAppend(path);
  if (fd < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("--log-outputs: ", path, " cannot be opened: ", std::strerror(errno)));
  }
  struct stat info {};
  fstat(fd, &info);
  return std::unique_ptr<LogFile>(new LogFile(path, rotation, fd, static_cast<uint64_t>(info.st_size)));
}

LogFile::LogFile(std::string path, std::optional<LogRotation> rotation, int fd, uint64_t bytes)
    : path_(std::move(path)), rotation_(rotation), fd_(fd), bytes_(bytes) {}

LogFile::~LogFile() { close(fd_); }

absl::StatusOr<LogOutput> OpenLogOutputs(const std::vector<std::string>& outputs,
                                         const std::optional<LogRotation>& rotation) {
  std::vector<std::shared_ptr<LogStream>> streams;
  std::vector<std::shared_ptr<LogFile>> files;
  for (const std::string& output : outputs) {
    if (!IsLogFile(output)) {
      streams.push_back(std::make_shared<LogStream>(output == "stdout" ? STDOUT_FILENO : STDERR_FILENO));
      continue;
    }
    auto file = LogFile::Open(output, rotation);
    if (!file.ok()) return file.status();
    files.push_back(*std::move(file));
  }
  return [streams, files](std::string_view line) {
    for (const auto& stream : streams) stream->Write(line);
    for (const auto& file : files) file->Write(line);
  };
}

void LogFile::Write(std::string_view line) {
  const std::lock_guard lock(mutex_);
  if (rotation_.has_value() && bytes_ > 0 && bytes_ + line.size() > rotation_->bytes_max) Rotate();
  if (write(fd_, line.data(), line.size()) > 0) bytes_ += line.size();
}

void LogFile::Rotate() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (rename(path_.c_str(), OldPath(path_, now, rotation_->local_time).c_str()) != 0) return;
  const int fd = OpenToAppend(path_);
  if (fd < 0) return;
  close(std::exchange(fd_, fd));
  bytes_ = 0;
  RemoveOld();
}

void LogFile::RemoveOld() const {
  const std::filesystem::path path(path_);
  const std::string directory = path.has_parent_path() ? path.parent_path().string() : ".";
  std::error_code error;
  std::set<std::string, std::greater<>> old;  // The names differ only in the time, so the newest sorts first.
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    if (IsOldName(at->path().filename().string(), path)) old.insert(at->path().string());
  }
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  size_t kept = 0;
  for (const std::string& name : old) {
    struct stat info {};
    const bool is_old = rotation_->days_max > 0 && stat(name.c_str(), &info) == 0 &&
                        (now.tv_sec - info.st_mtim.tv_sec) / kDaySeconds >= rotation_->days_max;
    const bool is_one_too_many = rotation_->files_max > 0 && kept >= rotation_->files_max;
    if (is_old || is_one_too_many) {
      std::filesystem::remove(name, error);
    } else {
      ++kept;
    }
  }
}

}  // namespace lockstep::server
