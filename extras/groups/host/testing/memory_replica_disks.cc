#include "extras/groups/host/testing/memory_replica_disks.h"

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

absl::Status RemoveBelow(MemoryFiles& files, const std::string& directory) {
  const auto subdirectories = files.ListDirectories(directory);
  if (!subdirectories.ok()) return subdirectories.status();
  absl::Status status;
  for (const std::string& name : *subdirectories) status.Update(RemoveBelow(files, absl::StrCat(directory, "/", name)));
  const auto names = files.List(directory);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) status.Update(files.Remove(absl::StrCat(directory, "/", name)));
  return status.ok() ? files.RemoveDirectory(directory) : status;
}

}  // namespace

class MemoryReplicaDisks::View final : public Files {
 public:
  View(MemoryReplicaDisks& owner, MemoryDisk& disk, std::string root)
      : owner_(owner), files_(disk, owner.scheduler_, owner.faults_), root_(std::move(root)) {}
  ~View() override { std::erase(owner_.holding_, this); }

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return files_.Open(PathOf(path), mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return files_.Rename(PathOf(from), PathOf(to));
  }
  absl::Status Remove(const std::string& path) override { return files_.Remove(PathOf(path)); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    return files_.List(PathOf(directory));
  }
  absl::Status MakeDirectory(const std::string& directory) override { return files_.MakeDirectory(PathOf(directory)); }
  absl::Status SyncDirectory(const std::string& directory) override { return files_.SyncDirectory(PathOf(directory)); }
  uint64_t FreeBytes() override { return files_.FreeBytes(); }
  void RunInBackground(std::function<absl::Status()> work, Completion done) override {
    if (!owner_.hanging_.contains(root_)) return files_.RunInBackground(std::move(work), std::move(done));
    if (held_.empty()) owner_.holding_.push_back(this);
    held_.emplace_back(std::move(work), std::move(done));
  }

  // Resubmits the background work that was blocked by Hang.
  void Release() {
    for (auto& [work, done] : std::exchange(held_, {})) RunInBackground(std::move(work), std::move(done));
  }

 private:
  std::string PathOf(const std::string& path) const { return path.empty() ? root_ : absl::StrCat(root_, "/", path); }

  MemoryReplicaDisks& owner_;
  MemoryFiles files_;
  const std::string root_;
  std::vector<std::pair<std::function<absl::Status()>, Completion>> held_;
};

std::unique_ptr<Files> MemoryReplicaDisks::OpenView(DiskRole disk, const std::string& directory) {
  return std::make_unique<View>(*this, DiskOf(disk), directory);
}

absl::StatusOr<std::vector<std::string>> MemoryReplicaDisks::ListDirectories(DiskRole disk,
                                                                             const std::string& directory) {
  if (!DiskOf(disk).IsDirectory(directory)) return std::vector<std::string>();
  return MemoryFiles(DiskOf(disk), scheduler_, faults_).ListDirectories(directory);
}

absl::Status MemoryReplicaDisks::RemoveTree(DiskRole disk, const std::string& directory) {
  MemoryFiles files(DiskOf(disk), scheduler_, faults_);
  if (DiskOf(disk).IsDirectory(directory)) {
    if (absl::Status status = RemoveBelow(files, directory); !status.ok()) return status;
  }
  const size_t slash = directory.rfind('/');
  const std::string parent = slash == std::string::npos ? "" : directory.substr(0, slash);
  return DiskOf(disk).IsDirectory(parent) ? files.SyncDirectory(parent) : absl::OkStatus();
}

void MemoryReplicaDisks::Resume(const std::string& directory) {
  hanging_.erase(directory);
  for (View* const view : std::exchange(holding_, {})) view->Release();
}

}  // namespace lockstep::runtime
