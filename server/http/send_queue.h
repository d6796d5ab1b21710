// SendQueue holds the bytes of a response until the transport takes them, and frees them as it does.
#ifndef LOCKSTEP_SERVER_HTTP_SEND_QUEUE_H_
#define LOCKSTEP_SERVER_HTTP_SEND_QUEUE_H_

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

namespace lockstep::server {

class SendQueue {
 public:
  // Appends a copy of `bytes`.
  void Append(std::string_view bytes);
  // Appends `bytes`, without a copy if they are large.
  void Adopt(std::string bytes);
  // Moves up to `size` bytes to `out`, and returns how many it moved.
  size_t Read(char* out, size_t size);
  void Clear();

  // Returns the number of bytes that have not been read.
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Returns the number of bytes of memory that the queue has allocated.
  size_t capacity() const { return sealed_capacity_ + (tail_.empty() ? 0 : tail_.capacity()); }

 private:
  void Seal(std::string block);

  // The queue's bytes are the blocks in `sealed_` followed by `tail_`. Most responses fit into `tail_`, so the list
  // usually allocates nothing.
  std::list<std::string> sealed_;
  std::string tail_;
  size_t read_ = 0;  // This many bytes of the first block have been read.
  size_t size_ = 0;
  size_t sealed_capacity_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_SEND_QUEUE_H_
