// LinkProgress tells a slow connection from a dead one. It is the only measure of a link's speed, and assumes no rate.
//
// The owner calls Tick every `ping_micros`, and sends a ping whenever it is told to. The ping's echo confirms all bytes
// before it. While the ping waits behind data, the other side reports that bytes are arriving. A connection is dead
// once nothing has been heard for `silence_micros` and two measured round trips. Ticks are counted instead of time, so
// a pause of this process is not held against the other side.
#ifndef LOCKSTEP_RUNTIME_LINK_PROGRESS_H_
#define LOCKSTEP_RUNTIME_LINK_PROGRESS_H_

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"

namespace lockstep::runtime {

class LinkProgress {
 public:
  struct Options {
    int64_t ping_micros = 0;
    int64_t silence_micros = 0;
    // Connecting may take this long. The handshake then gets as long or `silence_micros`, and twice what connecting
    // took.
    int64_t connect_micros = 0;
  };
  explicit LinkProgress(const Options& options) : options_(options) {}

  // These report the stages of each connection, in this order. The attempt began `earlier_micros` before OnConnecting.
  void OnConnecting();
  void OnHandshakeSent(int64_t earlier_micros = 0);
  void OnUp();

  void OnSent(uint64_t bytes) { sent_bytes_ += bytes; }
  // Reports that the other side has sent something.
  void OnHeard() { silent_ticks_ = 0; }
  // Reports that the network has taken some of the waiting bytes.
  void OnDrained();
  // Reports the echo of a ping. Returns false if no ping was unanswered.
  bool OnEcho();

  // Returns DeadlineExceeded if the connection is dead. `unsent_bytes` is Connection::unsent_bytes.
  absl::Status Tick(size_t unsent_bytes);
  // Call this after Tick. Returns true if the owner must now send a ping.
  bool TakePing();

  // Returns the bytes that have been sent on all connections.
  uint64_t sent_bytes() const { return sent_bytes_; }
  uint64_t unconfirmed_bytes() const { return sent_bytes_ - confirmed_bytes_; }
  // Returns true if, at the last tick, a ping had waited behind data for longer than a round trip.
  bool is_backlogged() const { return is_backlogged_; }
  int64_t silent_micros() const { return silent_ticks_ * options_.ping_micros; }
  // Returns how long the last ping has been unanswered, or 0 if it has been answered.
  int64_t unanswered_micros() const { return is_pinged_ ? unanswered_ticks_ * options_.ping_micros : 0; }

  // This many unconfirmed bytes may delay a ping noticeably. A socket that refuses as many is limited by its link.
  static constexpr uint64_t kLoadBytes = 64 << 10;

 private:
  enum class Stage : uint8_t { kConnecting, kHandshaking, kUp };

  bool is_ping_behind_data() const { return pinged_bytes_ - confirmed_bytes_ >= kLoadBytes; }

  const Options options_;
  Stage stage_ = Stage::kConnecting;
  int64_t silent_ticks_ = 0;      // These have passed since the other side was heard, or the attempt began.
  int64_t unanswered_ticks_ = 0;  // These have passed since the last ping or handshake was sent.
  int64_t round_trip_ticks_ = 0;  // These had passed when the last answer came that no data had delayed.
  bool is_pinged_ = false;
  bool is_backlogged_ = false;
  bool is_socket_full_ = false;
  uint64_t sent_bytes_ = 0;
  uint64_t pinged_bytes_ = 0;     // This was `sent_bytes_` at the last ping.
  uint64_t confirmed_bytes_ = 0;  // This was `sent_bytes_` at the last ping that has been answered.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LINK_PROGRESS_H_
