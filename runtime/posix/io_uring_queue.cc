#include "runtime/posix/io_uring_queue.h"

#include <liburing.h>
#include <limits.h>
#include <sys/epoll.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {
namespace {

// A job of any size goes through in as many writes as it takes, each after the one before; the last one has the sync
// linked to it. So there are never more requests than these.
constexpr unsigned kRingEntries = 2;
constexpr size_t kPiecesPerWriteMax = IOV_MAX;
constexpr int64_t kSubmitAgainMicros = 1'000;

class IoUringQueue final : public SyncQueue {
 public:
  // Requires: `ring` is set up.
  IoUringQueue(EventLoop& loop, io_uring ring) : loop_(loop), ring_(ring), plain_(MakeThreadQueue(loop)) {
    loop_.Watch(
        ring_.ring_fd, EPOLLIN, [this](uint32_t) { TakeCompletions(); }, /*is_urgent=*/true);
  }

  ~IoUringQueue() override {
    lifetime_.End();
    loop_.Unwatch(ring_.ring_fd);
    // The kernel reads our buffers until the requests under way have ended.
    while (under_way_ > 0) {
      io_uring_cqe* completion = nullptr;
      if (loop_.calls().UringWait(&ring_, &completion) != 0) continue;
      io_uring_cqe_seen(&ring_, completion);
      --under_way_;
    }
    io_uring_queue_exit(&ring_);
  }

  void WriteAndSync(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset,
                    std::vector<SharedBytes> parts, Completion done) override {
    jobs_.push_back({std::move(file), path, offset, std::move(parts), std::move(done)});
    if (jobs_.size() == 1) Begin();
  }

  void Write(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset, const SharedBytes& bytes,
             Completion done) override {
    jobs_.push_back({std::move(file), path, offset, {bytes}, std::move(done), /*syncs=*/false});
    if (jobs_.size() == 1) Begin();
  }

 private:
  struct Job {
    std::shared_ptr<const Descriptor> file;
    std::string path;
    uint64_t offset = 0;
    std::vector<SharedBytes> parts;
    Completion done;
    bool syncs = true;
  };
  enum Mark : uint64_t { kWrite, kSync };

  void Begin() {
    const Job& job = jobs_.front();
    pieces_.clear();
    next_piece_ = 0;
    next_offset_ = job.offset;
    is_direct_ = false;
    if (is_broken_ || !job.syncs) return DoPlainly();
    if (const size_t bytes = buffer_.Fill(*job.file, job.offset, job.parts); bytes > 0) {
      is_direct_ = true;
      pieces_.push_back({const_cast<char*>(buffer_.data()), bytes});
    } else {
      // The kernel does not change what it writes.
      for (const SharedBytes& part : job.parts) pieces_.push_back({const_cast<char*>(part.data()), part.size()});
    }
    Continue();
  }

  // The job's next write, and behind the last one the sync.
  void Continue() {
    const Job& job = jobs_.front();
    const size_t count = std::min(kPiecesPerWriteMax, pieces_.size() - next_piece_);
    expected_ = 0;
    for (size_t i = next_piece_; i < next_piece_ + count; ++i) expected_ += pieces_[i].iov_len;
    io_uring_sqe* write = Prepare();
    io_uring_prep_writev2(write, is_direct_ ? job.file->direct_fd() : job.file->fd(), pieces_.data() + next_piece_,
                          static_cast<unsigned>(count), next_offset_, is_direct_ ? RWF_DSYNC : 0);
    io_uring_sqe_set_data64(write, kWrite);
    next_piece_ += count;
    next_offset_ += expected_;
    if (next_piece_ == pieces_.size() && !is_direct_) {
      write->flags |= IOSQE_IO_LINK;
      io_uring_sqe* sync = Prepare();
      io_uring_prep_fsync(sync, job.file->fd(), IORING_FSYNC_DATASYNC);
      io_uring_sqe_set_data64(sync, kSync);
    }
    is_torn_ = false;
    written_ = 0;
    synced_ = 0;
    Submit();
  }

  io_uring_sqe* Prepare() {
    io_uring_sqe* entry = io_uring_get_sqe(&ring_);
    LOCKSTEP_CHECK(entry != nullptr);  // All requests before have ended.
    ++prepared_;
    return entry;
  }

  void Submit() {
    const int submitted = loop_.calls().UringSubmit(&ring_);
    if (submitted > 0) {
      prepared_ -= static_cast<unsigned>(submitted);
      under_way_ += static_cast<unsigned>(submitted);
      if (prepared_ == 0) return;
      is_torn_ = true;  // The sync does not wait for the write.
    } else if (submitted < 0 && IsUnsupported(-submitted) && under_way_ == 0) {
      // A sandbox that lets rings be made and not used. What was prepared stays where it is, for nobody.
      is_broken_ = true;
      return DoPlainly();
    }
    // The kernel is short of memory, or interrupted: that passes.
    loop_.RunAfter(kSubmitAgainMicros, lifetime_.Guard([this] { Submit(); }));
  }

  void TakeCompletions() {
    io_uring_cqe* completion = nullptr;
    while (under_way_ > 0 && loop_.calls().UringPeek(&ring_, &completion) == 0) {
      (io_uring_cqe_get_data64(completion) == kSync ? synced_ : written_) = completion->res;
      io_uring_cqe_seen(&ring_, completion);
      if (--under_way_ == 0 && prepared_ == 0) return Ended();
    }
  }

  void Ended() {
    const bool is_written = written_ >= 0 && static_cast<uint64_t>(written_) == expected_;
    if (is_written && synced_ == 0 && !is_torn_) {
      return next_piece_ < pieces_.size() ? Continue() : Finish(absl::OkStatus());
    }
    const int error = written_ < 0 ? -written_ : synced_ < 0 ? -synced_ : 0;
    if (is_direct_ && IsUnsupported(error)) {
      buffer_.GiveUp();
      return Begin();
    }
    // What is behind a write that was short is cancelled.
    if (error == 0 || IsUnsupported(error) || error == EINTR || error == EAGAIN || error == ECANCELED) {
      return DoPlainly();
    }
    Finish(ErrnoStatus(error, jobs_.front().path, "write and sync"));
  }

  // A write that was short, or that this kernel has not: all of it again by plain calls, which tell why it cannot be
  // done. They may take long, so a thread makes them.
  void DoPlainly() {
    const Job& job = jobs_.front();
    const Completion finish = [this](const absl::Status& status) { Finish(status); };
    if (!job.syncs) return plain_->Write(job.file, job.path, job.offset, job.parts.front(), finish);
    plain_->WriteAndSync(job.file, job.path, job.offset, job.parts, finish);
  }

  void Finish(const absl::Status& status) {
    const Completion done = std::move(jobs_.front().done);
    jobs_.pop_front();
    if (!jobs_.empty()) Begin();
    done(status);
  }

  EventLoop& loop_;
  io_uring ring_;
  Lifetime lifetime_;
  std::deque<Job> jobs_;  // The first one is under way.

  // Of the job under way.
  DirectBuffer buffer_;
  std::vector<iovec> pieces_;
  size_t next_piece_ = 0;
  uint64_t next_offset_ = 0;
  bool is_direct_ = false;

  // Of its requests: how many the kernel does not have yet, how many it has, and what it said of them.
  unsigned prepared_ = 0;
  unsigned under_way_ = 0;
  bool is_torn_ = false;
  uint64_t expected_ = 0;
  int written_ = 0;
  int synced_ = 0;

  bool is_broken_ = false;            // The ring is of no use after all.
  std::unique_ptr<SyncQueue> plain_;  // Last: it ends first.
};

}  // namespace

absl::StatusOr<std::unique_ptr<SyncQueue>> MakeIoUringQueue(EventLoop& loop) {
  io_uring ring{};
  if (const int result = loop.calls().UringInit(kRingEntries, &ring); result != 0) {
    return absl::UnavailableError(
        absl::StrCat("the kernel offers no io_uring: ", std::generic_category().message(-result)));
  }
  return std::make_unique<IoUringQueue>(loop, ring);
}

}  // namespace lockstep::runtime
