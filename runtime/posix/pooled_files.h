// PooledFiles is a subdirectory whose background work runs on a shared WorkerPool, and whose files share a FileCache.
//
// It has no thread and no descriptor, and creates its directory only when the first file or directory in it is created.
// Until then it behaves like an empty directory. A process can therefore have thousands of them.
//
// The blocking calls are thread-safe. The object must be destroyed on the loop's thread.
#ifndef LOCKSTEP_RUNTIME_POSIX_POOLED_FILES_H_
#define LOCKSTEP_RUNTIME_POSIX_POOLED_FILES_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/file_cache.h"
#include "runtime/posix/worker_pool.h"

namespace lockstep::runtime {

class PooledFiles final : public Files {
 public:
  // `directory` is relative to the root of the cache's Files, which is a PosixFiles. The other arguments outlive this
  // object.
  PooledFiles(EventLoop& loop, WorkerPool& pool, FileCache& cache, std::string directory);
  // Drops the background work that has not started, and all completion callbacks. The destructor does not wait for work
  // that is running. If such work uses this object, first wait for its completion or stop the pool.
  ~PooledFiles() override;

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status MakeDirectory(const std::string& directory) override;
  absl::Status SyncDirectory(const std::string& directory) override;
  std::string PlaceOf(const std::string& path) const override { return cache_.files().PlaceOf(InBase(path)); }
  uint64_t FreeBytes() override;
  void RunInBackground(std::function<absl::Status()> work, Completion done) override;

 private:
  std::string InBase(const std::string& path) const;
  absl::Status CreateRoot();

  EventLoop& loop_;
  WorkerPool& pool_;
  FileCache& cache_;
  const std::string directory_;
  const std::shared_ptr<WorkerPool::Queue> queue_ = std::make_shared<WorkerPool::Queue>();
  std::atomic<bool> has_root_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_POOLED_FILES_H_
