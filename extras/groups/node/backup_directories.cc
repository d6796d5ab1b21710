#include "extras/groups/node/backup_directories.h"

#include <filesystem>
#include <set>
#include <utility>

#include "runtime/posix/folders.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::runtime {
namespace {

bool IsEmptyOrInterrupted(const std::string& path) {
  std::set<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
    names.insert(at->path().filename());
  }
  if (names.erase("chunks.part") != 0) names.erase("backup");
  for (const char* name : {"backup.part", "kind", "kind.new"}) names.erase(name);
  return !error && names.empty();
}

}  // namespace

absl::StatusOr<AdminService::BackupPlace> BackupDirectories::Open(const std::string& path, bool writes) {
  const auto lock = std::make_shared<std::unique_ptr<Descriptor>>();
  if (writes) {
    if (path.empty()) return absl::InvalidArgumentError("the path of the backup directory is empty");
    auto locked = LockFolder(path, loop_.calls());
    if (!locked.ok()) return locked.status();
    *lock = *std::move(locked);
    if (!IsEmptyOrInterrupted(path))
      return absl::AlreadyExistsError(path + " is not an empty directory: choose a new one");
  } else if (std::error_code error; !std::filesystem::is_regular_file(std::filesystem::path(path) / "backup", error)) {
    return absl::NotFoundError(path + " has no file 'backup': name a directory that Backup has written");
  }
  auto opened = PosixFiles::Make(loop_, path, SyncMethod::kThread);
  if (!opened.ok()) return opened.status();
  const std::shared_ptr<Files> files = *std::move(opened);
  const auto close = [this, files, lock](const Answer& answer) {
    lock->reset();
    if (answer.reason == effect::Reason::kHalted || absl::IsUnknown(answer.status)) interrupted_.push_back(files);
  };
  return AdminService::BackupPlace{files.get(), close};
}

void BackupDirectories::RunAside(std::function<void()> work, std::function<void()> done) {
  // Both functions are moved, so that what they share is destroyed on the loop's thread.
  worker_.Add([&loop = loop_, work = std::move(work), done = std::move(done)]() mutable {
    std::exchange(work, nullptr)();
    loop.Post(std::exchange(done, nullptr));
  });
}

}  // namespace lockstep::runtime
