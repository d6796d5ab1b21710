#include "extras/programs/loop_files.h"

#include <utility>
#include <vector>

#include "extras/programs/kernel.h"
#include "runtime/lifetime.h"
#include "runtime/posix/loop_thread.h"
#include "runtime/posix/worker.h"
#include "sim/process/directories.h"

namespace lockstep::sim::app {
namespace {

// ThreadFaults has the faults of the process's disk. If the process dies at an operation, the calling thread ends
// there, so that the program never hears of a write that its disk lacks.
class ThreadFaults final : public runtime::DiskFaults {
 public:
  explicit ThreadFaults(Kernel& kernel) : kernel_(kernel), actor_(kernel.actor()), faults_(*actor_.process) {}

  absl::Status OnWrite(const std::string& path, uint64_t offset, size_t size) override {
    return IfAlive(faults_.OnWrite(path, offset, size));
  }
  absl::Status OnSync(const std::string& path) override { return IfAlive(faults_.OnSync(path)); }
  absl::Status OnNames(const std::string& path) override { return IfAlive(faults_.OnNames(path)); }
  absl::Status OnRead(const std::string& path, uint64_t offset, std::span<char> bytes) override {
    return IfAlive(faults_.OnRead(path, offset, bytes));
  }
  void SetAwaited(bool is_awaited) override { faults_.SetAwaited(is_awaited); }
  uint64_t capacity_bytes() override {
    return kernel_.true_micros() < actor_.full_until_micros ? 0 : faults_.capacity_bytes();
  }
  int64_t DelayMicros() override { return faults_.DelayMicros(); }
  int64_t SyncMicros() override { return faults_.SyncMicros(); }
  void Block(int64_t micros) override { faults_.Block(micros); }

 private:
  absl::Status IfAlive(absl::Status status) {
    if (actor_.process->is_dead()) kernel_.Park(nullptr, runtime::threading::kWaitMax);
    return status;
  }

  Kernel& kernel_;
  const Actor& actor_;
  runtime::DiskFaults& faults_;
};

class LoopFiles final : public runtime::Files {
 public:
  LoopFiles(Kernel& kernel, const runtime::EventLoop& loop, const std::string& root)
      : kernel_(kernel),
        loop_(loop),
        faults_(kernel),
        below_(OpenSubdirectory(*kernel.actor().life.disk, loop.simulated()->scheduler(), faults_, root)) {}
  ~LoopFiles() override { lifetime_.End(); }

  absl::StatusOr<std::unique_ptr<runtime::File>> Open(const std::string& path, runtime::OpenMode mode) override {
    return below_->Open(path, mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override { return below_->Rename(from, to); }
  absl::Status Remove(const std::string& path) override { return below_->Remove(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    return below_->List(directory);
  }
  absl::Status MakeDirectory(const std::string& directory) override { return below_->MakeDirectory(directory); }
  absl::Status SyncDirectory(const std::string& directory) override { return below_->SyncDirectory(directory); }
  std::string PlaceOf(const std::string& path) const override { return below_->PlaceOf(path); }
  uint64_t FreeBytes() override { return below_->FreeBytes(); }
  void RunInBackground(std::function<absl::Status()> work, runtime::Completion done) override {
    worker_.Add([this, work = std::move(work), done = std::move(done)] {
      const runtime::LoopThread::Helping helping(loop_);
      kernel_.Park(nullptr, std::chrono::microseconds(faults_.DelayMicros()));
      loop_.simulated()->Post(lifetime_.Guard([status = work(), done] { done(status); }));
    });
  }

 private:
  Kernel& kernel_;
  const runtime::EventLoop& loop_;
  ThreadFaults faults_;
  const std::unique_ptr<runtime::Files> below_;
  runtime::Lifetime lifetime_;
  runtime::Worker worker_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<runtime::Files>> OpenLoopFiles(Kernel& kernel, const runtime::EventLoop& loop,
                                                              const std::string& path) {
  const std::string root = FullPath(path);
  const runtime::MemoryDisk& disk = *kernel.actor().life.disk;
  if (disk.Exists(root)) return absl::FailedPreconditionError(path + ": is no directory");
  std::unique_ptr<runtime::Files> files = std::make_unique<LoopFiles>(kernel, loop, root);
  if (absl::Status status = files->MakeDirectory(""); !status.ok()) return status;
  return files;
}

}  // namespace lockstep::sim::app
