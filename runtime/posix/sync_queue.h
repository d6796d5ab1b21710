// SyncQueue performs synced writes in order, without blocking the loop's thread.
//
// One implementation uses io_uring (io_uring_queue.h). The other uses a thread, for when io_uring is unavailable.
#ifndef LOCKSTEP_RUNTIME_POSIX_SYNC_QUEUE_H_
#define LOCKSTEP_RUNTIME_POSIX_SYNC_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/files.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/file_calls.h"

namespace lockstep::runtime {

// Performs synced writes in submission order, and runs each completion callback on the loop's thread.
class SyncQueue {
 public:
  virtual ~SyncQueue() = default;
  virtual void WriteAndSync(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset,
                            std::vector<SharedBytes> parts, Completion done) = 0;
  // Does the same, but need not sync.
  virtual void Write(std::shared_ptr<const Descriptor> file, const std::string& path, uint64_t offset,
                     const SharedBytes& bytes, Completion done) {
    WriteAndSync(std::move(file), path, offset, {bytes}, std::move(done));
  }
};

std::unique_ptr<SyncQueue> MakeThreadQueue(EventLoop& loop);

// DirectBuffer is a block-aligned buffer for direct I/O. Direct I/O bypasses the page cache, so a write and its sync
// take one request instead of two.
class DirectBuffer {
 public:
  static constexpr size_t kBytesMax = 256 << 10;
  static constexpr size_t kBlockBytes = 4096;

  DirectBuffer();
  ~DirectBuffer();
  DirectBuffer(const DirectBuffer&) = delete;
  DirectBuffer& operator=(const DirectBuffer&) = delete;

  // Copies `parts` into the buffer and returns their size if they can be written with direct I/O (O_DIRECT) at
  // `offset` of `file`. Otherwise returns 0.
  size_t Fill(const Descriptor& file, uint64_t offset, const std::vector<SharedBytes>& parts);
  // Disables direct writes. Call it if the kernel or the file system does not support them.
  void GiveUp() { is_supported_ = false; }
  const char* data() const { return data_; }

 private:
  char* const data_;
  bool is_supported_ = true;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_SYNC_QUEUE_H_
