#include "server/http/send_queue.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace lockstep::server {
namespace {

// Small writes share a block of about this size. A block is freed only when all of it has been read.
constexpr size_t kBlockBytes = 16 << 10;

}  // namespace

void SendQueue::Append(std::string_view bytes) {
  if (tail_.size() + bytes.size() > kBlockBytes) Seal(std::exchange(tail_, {}));
  tail_.append(bytes);
  size_ += bytes.size();
}

void SendQueue::Adopt(std::string bytes) {
  if (bytes.size() < kBlockBytes) return Append(bytes);
  size_ += bytes.size();
  Seal(std::exchange(tail_, {}));
  Seal(std::move(bytes));
}

void SendQueue::Seal(std::string block) {
  if (block.empty()) return;
  sealed_capacity_ += block.capacity();
  sealed_.push_back(std::move(block));
}

size_t SendQueue::Read(char* out, size_t size) {
  size_t count = 0;
  while (count < size && size_ > 0) {
    const std::string& block = sealed_.empty() ? tail_ : sealed_.front();
    const size_t part = std::min(size - count, block.size() - read_);
    std::memcpy(out + count, block.data() + read_, part);
    count += part;
    read_ += part;
    size_ -= part;
    if (read_ < block.size()) break;
    read_ = 0;
    if (sealed_.empty()) {
      std::string().swap(tail_);
    } else {
      sealed_capacity_ -= block.capacity();
      sealed_.pop_front();
    }
  }
  return count;
}

void SendQueue::Clear() {
  sealed_.clear();
  std::string().swap(tail_);
  read_ = size_ = sealed_capacity_ = 0;
}

}  // namespace lockstep::server
