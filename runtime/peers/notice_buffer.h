// NoticeBuffer delays non-urgent Raft messages (notices) to one peer so that they piggyback on other traffic, which
// saves both sides a system call and a wake-up.
//
// A notice is a Raft message that no commit waits for: an AppendEntries without entries, which announces a new commit
// index, or an acknowledgement that repeats the previous one. The buffer holds at most one notice. It drops the notice
// if the next message supersedes it. Otherwise it sends the notice just before the next frame, or when the delay ends.
// Raft tolerates the delay and loss of any message, so this cannot affect safety.
#ifndef LOCKSTEP_RUNTIME_PEERS_NOTICE_BUFFER_H_
#define LOCKSTEP_RUNTIME_PEERS_NOTICE_BUFFER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "runtime/clock.h"
#include "runtime/payload.h"

namespace lockstep::runtime {

class NoticeBuffer {
 public:
  using Send = std::function<void(const Envelope&)>;

  // `send` transmits a delayed message. `scheduler` outlives this object. The destructor drops any delayed message.
  NoticeBuffer(Scheduler& scheduler, int64_t delay_micros, Send send)
      : delay_micros_(delay_micros), send_(std::move(send)), timer_(scheduler) {}

  // Call this for every message to the peer. Returns true if it has moved the message into the buffer. Otherwise the
  // buffer is now empty, and the caller must send the message at once.
  bool Hold(Envelope& envelope);
  // Sends the delayed message, if there is one. Call it before sending any other frame, to preserve the order.
  void Flush();

 private:
  struct Acknowledgement {
    uint64_t group = 0;
    Term term = 0;
    Index match_index = 0;
    friend bool operator==(const Acknowledgement&, const Acknowledgement&) = default;
  };

  // Returns true if the message may be delayed: it is an empty AppendEntries or repeats the last acknowledgement.
  // Records each acknowledgement for that comparison.
  bool Classify(const Envelope& envelope);

  const int64_t delay_micros_;
  const Send send_;
  std::optional<Envelope> held_;
  Acknowledgement last_acknowledgement_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_NOTICE_BUFFER_H_
