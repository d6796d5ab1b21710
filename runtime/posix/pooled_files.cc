#include "runtime/posix/pooled_files.h"

#include <sys/statvfs.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/posix/folders.h"
#include "runtime/posix/loop_thread.h"

namespace lockstep::runtime {

PooledFiles::PooledFiles(EventLoop& loop, WorkerPool& pool, FileCache& cache, std::string directory)
    : loop_(loop), pool_(pool), cache_(cache), directory_(std::move(directory)) {}

PooledFiles::~PooledFiles() {
  lifetime_.End();
  pool_.Clear(*queue_);
}

std::string PooledFiles::InBase(const std::string& path) const {
  return absl::StrCat(directory_, directory_.empty() || path.empty() ? "" : "/", path);
}

absl::Status PooledFiles::CreateRoot() {
  if (has_root_) return absl::OkStatus();
  absl::Status status = MakeFolders(loop_.calls(), PlaceOf(""));
  // Sync every parent directory. Another thread, or a process that crashed, may have created one without syncing it.
  for (std::string parent = directory_; status.ok() && !parent.empty();) {
    const size_t slash = parent.rfind('/');
    parent.resize(slash == std::string::npos ? 0 : slash);
    status = cache_.files().SyncDirectory(parent);
  }
  if (status.ok()) has_root_ = true;
  return status;
}

absl::StatusOr<std::unique_ptr<File>> PooledFiles::Open(const std::string& path, OpenMode mode) {
  if (mode == OpenMode::kCreate) {
    if (absl::Status status = CreateRoot(); !status.ok()) return status;
  }
  return cache_.Open(InBase(path), mode);
}

absl::Status PooledFiles::Rename(const std::string& from, const std::string& to) {
  return cache_.Rename(InBase(from), InBase(to));
}

absl::Status PooledFiles::Remove(const std::string& path) { return cache_.Remove(InBase(path)); }

// List and MakeDirectory bypass PosixFiles, whose versions of them are not thread-safe.
absl::StatusOr<std::vector<std::string>> PooledFiles::List(const std::string& directory) {
  auto names = ListFiles(loop_.calls(), PlaceOf(directory));
  if (directory.empty() && !has_root_ && absl::IsNotFound(names.status())) return std::vector<std::string>();
  return names;
}

absl::Status PooledFiles::MakeDirectory(const std::string& directory) {
  if (absl::Status status = CreateRoot(); !status.ok()) return status;
  return MakeFolders(loop_.calls(), PlaceOf(directory));
}

absl::Status PooledFiles::SyncDirectory(const std::string& directory) {
  absl::Status status = cache_.files().SyncDirectory(InBase(directory));
  return directory.empty() && !has_root_ && absl::IsNotFound(status) ? absl::OkStatus() : status;
}

uint64_t PooledFiles::FreeBytes() {
  struct statvfs disk {};
  // Query the free space at the root directory, because this subdirectory may not exist yet. A file system that reports
  // a total size of 0 does not report its free space either, so it is treated as unlimited.
  if (statvfs(cache_.files().PlaceOf("").c_str(), &disk) != 0 || disk.f_blocks == 0) return UINT64_MAX;
  return uint64_t{disk.f_bavail} * disk.f_frsize;
}

void PooledFiles::RunInBackground(std::function<absl::Status()> work, Completion done) {
  // The job does not refer to this object, which may be destroyed first. It passes `done` back to the event loop,
  // so that `done` is destroyed on the loop's thread.
  pool_.Add(queue_,
            [&loop = loop_, alive = lifetime_.alive(), work = std::move(work), done = std::move(done)]() mutable {
              const LoopThread::Helping helping(loop);
              absl::Status status = work();
              work = nullptr;
              loop.Post([alive, status = std::move(status), done = std::exchange(done, nullptr)] {
                if (*alive) done(status);
              });
            });
}

}  // namespace lockstep::runtime
