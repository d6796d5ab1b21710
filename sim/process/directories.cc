#include "sim/process/directories.h"

#include <optional>
#include <utility>

#include "core/check.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::sim {
namespace {

using runtime::MemoryDisk;

class Subdirectory final : public runtime::Files {
 public:
  Subdirectory(MemoryDisk& disk, runtime::Scheduler& scheduler, runtime::DiskFaults& faults, std::string root,
               Completions completions)
      : files_(disk, scheduler, faults), root_(std::move(root)) {
    if (completions == Completions::kDelayed) completions_.emplace(disk, scheduler, faults);
  }

  absl::StatusOr<std::unique_ptr<runtime::File>> Open(const std::string& path, runtime::OpenMode mode) override {
    return files_.Open(Full(path), mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return files_.Rename(Full(from), Full(to));
  }
  absl::Status Remove(const std::string& path) override { return files_.Remove(Full(path)); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    return files_.List(Full(directory));
  }
  absl::Status MakeDirectory(const std::string& directory) override { return files_.MakeDirectory(Full(directory)); }
  absl::Status SyncDirectory(const std::string& directory) override { return files_.SyncDirectory(Full(directory)); }
  std::string PlaceOf(const std::string& path) const override { return files_.PlaceOf(Full(path)); }
  uint64_t FreeBytes() override { return files_.FreeBytes(); }
  void RunInBackground(std::function<absl::Status()> work, runtime::Completion done) override {
    if (!completions_.has_value()) return files_.RunInBackground(std::move(work), std::move(done));
    files_.RunInBackground(std::move(work), [this, done = std::move(done)](const absl::Status& status) {
      completions_->RunInBackground([status] { return status; }, done);
    });
  }

 private:
  std::string Full(const std::string& path) const { return path.empty() ? root_ : root_ + "/" + path; }

  runtime::MemoryFiles files_;
  const std::string root_;
  // If this is set, completion callbacks pass through its background queue, which delays them but keeps their order.
  std::optional<runtime::MemoryFiles> completions_;
};

// OperatorView accesses a disk without injected faults.
struct OperatorView {
  explicit OperatorView(MemoryDisk& disk) : files(disk, clock, faults) {}

  runtime::MemoryClock clock;
  runtime::DiskFaults faults;
  runtime::MemoryFiles files;
};

}  // namespace

std::unique_ptr<runtime::Files> OpenSubdirectory(MemoryDisk& disk, runtime::Scheduler& scheduler,
                                                 runtime::DiskFaults& faults, std::string root,
                                                 Completions completions) {
  return std::make_unique<Subdirectory>(disk, scheduler, faults, std::move(root), completions);
}

std::vector<std::string> FilesAt(const MemoryDisk& disk, const std::string& path) {
  const std::string prefix = path + "/";
  std::vector<std::string> paths = disk.Paths();
  std::erase_if(paths, [&](const std::string& file) { return file != path && !file.starts_with(prefix); });
  return paths;
}

absl::Status RemoveTree(runtime::MemoryFiles& files, const MemoryDisk& disk, const std::string& path) {
  if (!disk.IsDirectory(path)) return disk.Exists(path) ? files.Remove(path) : absl::OkStatus();
  const std::string prefix = path + "/";
  for (const auto& names : {files.List(path), files.ListDirectories(path)}) {
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {
      if (absl::Status status = RemoveTree(files, disk, prefix + name); !status.ok()) return status;
    }
  }
  return files.RemoveDirectory(path);
}

void SyncAll(MemoryDisk& disk) {
  disk.Crash([] { return true; });
}

void Erase(MemoryDisk& disk, const std::string& path) {
  OperatorView view(disk);
  LOCKSTEP_CHECK(RemoveTree(view.files, disk, path).ok());
  SyncAll(disk);
}

void Copy(const MemoryDisk& from, MemoryDisk& to, const std::string& path) {
  SyncAll(to);
  OperatorView view(to);
  for (const std::string& file : FilesAt(from, path)) {
    LOCKSTEP_CHECK(view.files.MakeDirectory(file.substr(0, file.rfind('/'))).ok());
    to.SetContent(file, from.Content(file));
  }
}

void Rot(MemoryDisk& disk, const std::string& path, size_t first, size_t stride) {
  for (size_t at = first; at < disk.Content(path).size(); at += stride) disk.Damage(path, at, 1);
}

}  // namespace lockstep::sim
