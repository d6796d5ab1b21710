#include "runtime/posix/sync_queue.h"

#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "core/check.h"
#include "runtime/lifetime.h"
#include "runtime/posix/worker.h"

namespace lockstep::runtime {

DirectBuffer::DirectBuffer() : data_(static_cast<char*>(std::aligned_alloc(kBlockBytes, kBytesMax))) {
  LOCKSTEP_CHECK(data_ != nullptr);
}

DirectBuffer::~DirectBuffer() { std::free(data_); }

size_t DirectBuffer::Fill(const Descriptor& file, uint64_t offset, const std::vector<SharedBytes>& parts) {
  if (!is_supported_ || file.direct_fd() < 0 || offset % kBlockBytes != 0) return 0;
  size_t bytes = 0;
  for (const SharedBytes& part : parts) bytes += part.size();
  if (bytes % kBlockBytes != 0 || bytes > kBytesMax) return 0;
  char* at = data_;
  for (const SharedBytes& part : parts) at = std::copy_n(part.data(), part.size(), at);
  return bytes;
}

namespace {

class ThreadQueue final : public SyncQueue {
 public:
  explicit ThreadQueue(EventLoop& loop) : loop_(loop) {}
  ~ThreadQueue() override { lifetime_.End(); }

  void WriteAndSync(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset,
                    std::vector<SharedBytes> parts, Completion done) override {
    worker_.Add([this, file = std::move(file), path, offset, parts = std::move(parts), done = std::move(done)] {
      absl::Status status = WriteDurably(*file, path, offset, parts);
      loop_.Post(lifetime_.Guard([status = std::move(status), done] { done(status); }));
    });
  }

  void Write(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset, const SharedBytes& bytes,
             Completion done) override {
    worker_.Add([this, file = std::move(file), path, offset, bytes, done = std::move(done)] {
      loop_.Post(lifetime_.Guard([status = WriteAll(*file, path, offset, bytes.view()), done] { done(status); }));
    });
  }

 private:
  absl::Status WriteDurably(const Descriptor& file, const std::string& path, uint64_t offset,
                            const std::vector<SharedBytes>& parts) {
    if (const size_t bytes = buffer_.Fill(file, offset, parts); bytes > 0) {
      const iovec piece{const_cast<char*>(buffer_.data()), bytes};
      const ssize_t count = file.calls().PWriteV2(file.direct_fd(), &piece, 1, static_cast<off_t>(offset), RWF_DSYNC);
      if (count == static_cast<ssize_t>(bytes)) return absl::OkStatus();
      if (count < 0 && IsUnsupported(errno)) {
        buffer_.GiveUp();
      } else if (count < 0 && errno != EINTR) {
        return ErrnoStatus(errno, path, "write and sync");
      }
    }
    absl::Status status = WriteParts(file, path, offset, parts);
    if (status.ok()) status = SyncData(file, path);
    return status;
  }

  EventLoop& loop_;
  Lifetime lifetime_;    // Only the loop's thread uses this member.
  DirectBuffer buffer_;  // Only the worker thread uses this member.
  Worker worker_;
};

}  // namespace

std::unique_ptr<SyncQueue> MakeThreadQueue(EventLoop& loop) { return std::make_unique<ThreadQueue>(loop); }

}  // namespace lockstep::runtime
