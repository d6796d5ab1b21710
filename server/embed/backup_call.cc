#include "server/embed/backup_call.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>

#include "runtime/descriptors/standard_streams.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/file_calls.h"
#include "runtime/posix/folders.h"
#include "server/kv/backup_stream.h"

namespace lockstep::kv::internal {
namespace {

using runtime::SystemCalls;

class BackupFile {
 public:
  virtual ~BackupFile() = default;
  // Appends `bytes` to a temporary file. Once an append has failed, all later ones fail too.
  virtual absl::Status Append(std::string_view bytes) = 0;
  virtual absl::Status Commit() = 0;
  virtual void RemoveTemporary() = 0;
};

class SimulatedBackupFile final : public BackupFile {
 public:
  explicit SimulatedBackupFile(std::string path) : path_(std::move(path)) {}

  absl::Status Append(std::string_view bytes) override {
    temporary_ += bytes;
    return absl::OkStatus();
  }
  absl::Status Commit() override {
    Simulator::Current()->backups()[path_] = std::move(temporary_);
    return absl::OkStatus();
  }
  void RemoveTemporary() override { temporary_.clear(); }

 private:
  const std::string path_;
  std::string temporary_;
};

class RealBackupFile final : public BackupFile {
 public:
  explicit RealBackupFile(std::string path) : path_(std::move(path)), temporary_(path_ + ".part.XXXXXX") {}

  absl::Status Append(std::string_view bytes) override {
    if (status_.ok() && !file_.has_value()) {
      const int fd = runtime::AvoidStandardStreams([this] { return mkostemp(temporary_.data(), O_CLOEXEC); });
      if (fd < 0) return status_ = runtime::ErrnoStatus(errno, path_, "create the backup");
      file_.emplace(SystemCalls::Kernel(), fd);
    }
    if (status_.ok()) status_ = runtime::WriteAll(*file_, temporary_, size_, bytes);
    size_ += bytes.size();
    return status_;
  }

  absl::Status Commit() override {
    if (absl::Status status = runtime::SyncData(*file_, temporary_); !status.ok()) return status;
    if (std::rename(temporary_.c_str(), path_.c_str()) != 0)
      return runtime::ErrnoStatus(errno, path_, "store the backup");
    file_.reset();
    const std::filesystem::path directory = std::filesystem::path(path_).parent_path();
    return runtime::SyncFolder(SystemCalls::Kernel(), directory.empty() ? "." : directory.string());
  }

  void RemoveTemporary() override {
    if (file_.has_value()) unlink(temporary_.c_str());
    file_.reset();
  }

 private:
  const std::string path_;
  std::string temporary_;
  std::optional<runtime::Descriptor> file_;
  uint64_t size_ = 0;
  absl::Status status_;
};

std::shared_ptr<BackupFile> MakeBackupFile(const std::string& path) {
  if (Simulator::Current() != nullptr) return std::make_shared<SimulatedBackupFile>(path);
  return std::make_shared<RealBackupFile>(path);
}

}  // namespace

Future<BackupInfo> StartBackup(const std::shared_ptr<Dispatcher>& dispatcher, std::string path, Timeout timeout) {
  const auto file = MakeBackupFile(runtime::paths::AbsolutePath(path));
  const BackupWriter writer = [dispatcher, file](std::string bytes, std::function<void(const absl::Status&)> written) {
    dispatcher->file_thread().Post([dispatcher, file, bytes = std::move(bytes), written = std::move(written)] {
      dispatcher->Post([written, status = file->Append(bytes)](ClientCore&) { written(status); });
    });
  };
  return dispatcher->Call<BackupInfo>(
      timeout, {.label = Label("Backup", path), .must_deliver = true},
      [=](ClientCore& core, int64_t deadline, const Done<BackupInfo>& done) {
        core.caller.Spawn<BackupStream>(writer, deadline, [=](const Result<BackupInfo>& received) {
          dispatcher->file_thread().Post([=] {
            const absl::Status status = received.ok() ? file->Commit() : received.status();
            file->RemoveTemporary();
            status.ok() ? done(received) : done(Failure{status});
          });
        });
      });
}

}  // namespace lockstep::kv::internal
