#include "runtime/posix/posix_files.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "runtime/descriptors/directory_handle.h"
#include "runtime/lifetime.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/io_uring_queue.h"
#include "runtime/posix/loop_thread.h"
#include "runtime/posix/worker.h"

namespace lockstep::runtime {
namespace {

// Whoever writes so much at a time has more, and syncs in the end. It goes to the disk at once, and never much of it:
// the log, which is synced all the time, waits for what is on its way.
constexpr size_t kLargeBytes = 256 << 10;
constexpr uint64_t kOnTheWayBytes = 4 << 20;

// The last close of a removed file frees its blocks, which takes long if they are many.
bool IsLargeAndRemoved(const Descriptor& file) {
  struct stat info {};
  return file.calls().FStat(file.fd(), &info) == 0 && info.st_nlink == 0 &&
         static_cast<size_t>(info.st_size) >= kLargeBytes;
}

// Shares `file`, and leaves it to `closer` if its last holder must not wait. On a network file system, any close may.
std::shared_ptr<const Descriptor> ShareDescriptor(std::unique_ptr<Descriptor> file, std::shared_ptr<Worker> closer) {
  return {file.release(), [closer = std::move(closer)](const Descriptor* released) {
            std::shared_ptr<const Descriptor> last(released);
            if (EventLoop::IsRunningHere() || IsLargeAndRemoved(*last)) closer->Add([last = std::move(last)] {});
          }};
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, std::shared_ptr<const Descriptor> file, SyncQueue& queue)
      : path_(std::move(path)), file_(std::move(file)), queue_(queue) {}

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override {
    return ReadAll(*file_, path_, offset, out);
  }
  absl::Status Write(uint64_t offset, std::string_view bytes) override {
    absl::Status status = WriteAll(*file_, path_, offset, bytes);
    if (status.ok() && bytes.size() >= kLargeBytes) {
      BeginToSync(*file_, offset, bytes.size());
      if (offset >= kOnTheWayBytes) AwaitSync(*file_, offset - kOnTheWayBytes, bytes.size());
    }
    return status;
  }
  absl::Status Preallocate(uint64_t bytes) override { return Reserve(*file_, path_, bytes); }
  absl::Status Sync() override { return SyncData(*file_, path_); }
  void LeaveCache() override { DropPages(*file_); }
  void WriteAndSync(uint64_t offset, std::vector<SharedBytes> parts, Completion done) override {
    queue_.WriteAndSync(file_, path_, offset, std::move(parts), std::move(done));
  }

  void WriteInBackground(uint64_t offset, const SharedBytes& bytes) override {
    queue_.Write(file_, path_, offset, bytes, [](const absl::Status&) {});
  }
  absl::StatusOr<uint64_t> Size() const override { return SizeOf(*file_, path_); }

 private:
  const std::string path_;
  std::shared_ptr<const Descriptor> file_;
  SyncQueue& queue_;
};

}  // namespace

class PosixFiles::Background {
 public:
  Background(EventLoop& loop, std::string root) : loop_(loop), root_(std::move(root)) {}
  ~Background() { lifetime_.End(); }

  const std::string& root() const { return root_.path(); }

  void Add(std::function<absl::Status()> work, Completion done) {
    worker_.Add([this, work = std::move(work), done = std::move(done)] {
      const LoopThread::Helping helping(loop_);
      loop_.Post(lifetime_.Guard([status = work(), done] { done(status); }));
    });
  }

 private:
  EventLoop& loop_;
  const DirectoryHandle root_;  // It outlives the worker, whose jobs open files.
  Lifetime lifetime_;  // Touched on the loop's thread alone.
  Worker worker_;
};

namespace {

// A file that grows past `ulimit -f` is an error to tell, unless the program has said what it shall be.
void SurviveFileSizeLimit() {
  // A thread that blocks the signal is safe already, and so are the threads that it starts.
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  if (sigismember(&blocked, SIGXFSZ) == 1) return;
  struct sigaction now {};
  if (sigaction(SIGXFSZ, nullptr, &now) == 0 && now.sa_handler == SIG_DFL) signal(SIGXFSZ, SIG_IGN);
}

}  // namespace

absl::StatusOr<std::unique_ptr<PosixFiles>> PosixFiles::Make(EventLoop& loop, const std::string& root,
                                                             SyncMethod method) {
  SurviveFileSizeLimit();
  LOCKSTEP_RETURN_IF_ERROR(DirectoryHandle::CheckProc());
  LOCKSTEP_RETURN_IF_ERROR(MakeFolders(loop.calls(), root));
  std::unique_ptr<SyncQueue> queue;
  if (method != SyncMethod::kThread) {
    auto ring = MakeIoUringQueue(loop);
    if (ring.ok()) queue = *std::move(ring);
    if (!ring.ok() && method == SyncMethod::kIoUring) return ring.status();
  }
  if (queue == nullptr) queue = MakeThreadQueue(loop);
  return std::unique_ptr<PosixFiles>(new PosixFiles(loop, paths::AbsolutePath(root), std::move(queue)));
}

PosixFiles::PosixFiles(EventLoop& loop, std::string root, std::unique_ptr<SyncQueue> queue)
    : calls_(loop.calls()),
      queue_(std::move(queue)),
      closer_(std::make_shared<Worker>()),
      background_(std::make_unique<Background>(loop, std::move(root))) {
  KeepFolder(FullPath(""));
}

PosixFiles::~PosixFiles() = default;

std::string PosixFiles::FullPath(const std::string& path) const {
  return path.empty() ? background_->root() : absl::StrCat(background_->root(), "/", path);
}

void PosixFiles::KeepFolder(const std::string& full) {
  if (absl::Status status = KeepPrivate(calls_, full); !status.ok()) exposed_.push_back(std::move(status));
}

absl::StatusOr<std::unique_ptr<File>> PosixFiles::Open(const std::string& path, OpenMode mode) {
  int flags = O_RDONLY;
  if (mode == OpenMode::kReadWrite) flags = O_RDWR;
  if (mode == OpenMode::kCreate) flags = O_RDWR | O_CREAT | O_TRUNC;
  const std::string full = FullPath(path);
  auto file = OpenDescriptor(calls_, full, flags);
  if (!file.ok()) return file.status();
  // What cannot be kept so is behind its folder all the same.
  KeepPrivate(calls_, full).IgnoreError();
  return std::make_unique<PosixFile>(WithDirectoryNames(full), ShareDescriptor(*std::move(file), closer_), *queue_);
}

absl::Status PosixFiles::Rename(const std::string& from, const std::string& to) {
  const std::string path = FullPath(from);
  const std::string what = absl::StrCat("rename to ", to);
  return calls_.Rename(path.c_str(), FullPath(to).c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, path, what);
}

absl::Status PosixFiles::Remove(const std::string& path) {
  const std::string full = FullPath(path);
  return calls_.Unlink(full.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, full, "remove");
}

absl::StatusOr<std::vector<std::string>> PosixFiles::List(const std::string& directory) {
  const std::string full = FullPath(directory);
  auto names = ListFiles(calls_, full);
  if (!names.ok() || directory.empty()) return names;
  // Older ones were made for all to read.
  KeepFolder(full);
  for (const std::string& name : *names) KeepPrivate(calls_, absl::StrCat(full, "/", name)).IgnoreError();
  return names;
}

absl::Status PosixFiles::MakeDirectory(const std::string& directory) {
  const std::string full = FullPath(directory);
  absl::Status status = MakeFolders(calls_, full);
  if (status.ok()) KeepFolder(full);
  return status;
}

absl::Status PosixFiles::SyncDirectory(const std::string& directory) { return SyncFolder(calls_, FullPath(directory)); }

void PosixFiles::RunInBackground(std::function<absl::Status()> work, Completion done) {
  background_->Add(std::move(work), std::move(done));
}

}  // namespace lockstep::runtime
