// OutputQueue holds the bytes that wait to be sent to one client: its own responses, and events that it shares with
// other clients. Each queue is charged an equal part of what it shares, so all charges add up to the memory in use.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_OUTPUT_QUEUE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_OUTPUT_QUEUE_H_

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>

namespace lockstep::zookeeper {

// SharedSpan names the bytes [begin, end) of a block that may still grow.
struct SharedSpan {
  size_t size() const { return end - begin; }
  std::string_view view() const { return std::string_view(*block).substr(begin, size()); }

  std::shared_ptr<const std::string> block;
  size_t begin = 0;
  size_t end = 0;
};

class OutputQueue {
 public:
  // A large response is cut into blocks of this size, so that it is freed while it is being sent. A string allocates
  // one byte more, and allocators round a size above 32 KiB up by a quarter.
  static constexpr size_t kOwnBlockBytes = (32 << 10) - 1;

  // Returns the buffer to which the connection appends its own output.
  std::string& tail() { return tail_; }
  // Appends a block of the connection's own output without copying it.
  void Append(std::string block);
  // Appends bytes that `holders` queues receive.
  void Share(const SharedSpan& span, size_t holders);

  size_t size() const { return span_bytes_ + tail_.size(); }
  bool has_spans() const { return !spans_.empty(); }
  // Returns this queue's part of the memory.
  size_t charged_bytes() const { return charged_bytes_ + tail_.size(); }
  // Divides the shared memory among those that still hold it. The last one pays for all of it.
  void Reapportion();

  // Turns the tail into spans.
  void SealTail();
  // Removes and returns up to `bytes_max` of the bytes in front of the tail.
  std::string TakeFromSpans(size_t bytes_max);
  void Clear();

 private:
  struct Queued {
    SharedSpan span;
    size_t charged_bytes = 0;
  };

  void PushOwn(std::string bytes);
  void Push(SharedSpan span);
  void SetCharge(Queued& queued, size_t bytes);

  std::list<Queued> spans_;
  size_t span_bytes_ = 0;
  size_t charged_bytes_ = 0;
  std::string tail_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_OUTPUT_QUEUE_H_
