// SlowAttempt keeps an attempt to connect that has run out of time. The link may be cut, or only slow. New attempts
// soon notice the end of a cut, which TCP's backoff would hide, and this one succeeds on a slow link.
#ifndef LOCKSTEP_RUNTIME_PEERS_SLOW_ATTEMPT_H_
#define LOCKSTEP_RUNTIME_PEERS_SLOW_ATTEMPT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>

#include "runtime/clock.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class SlowAttempt final : private ConnectionHandler {
 public:
  // The function must give the connection a new handler. Connecting has taken at most `micros`.
  using Connected = std::function<void(std::unique_ptr<Connection> connection, int64_t micros)>;

  // `timeout_micros` is the time that an ordinary attempt gets. `scheduler` outlives this object.
  SlowAttempt(Scheduler& scheduler, int64_t timeout_micros, Connected connected)
      : timeout_micros_(timeout_micros), connected_(std::move(connected)), timer_(scheduler) {}

  // Takes over `connection`, which is still connecting, unless an older one is kept.
  void Offer(std::unique_ptr<Connection>& connection) {
    if (connection_ != nullptr) return;
    connection_ = std::move(connection);
    connection_->SetHandler(*this);
    timeouts_ = 1;
    Wait();
  }
  // Closes the connection that is kept, if any.
  void Drop() {
    timer_.Stop();
    connection_.reset();
  }

 private:
  static constexpr int64_t kTimeoutsMax = 16;

  void Wait() {
    if (timeouts_++ == kTimeoutsMax) return Drop();
    timer_.Set(timeout_micros_, [this] { Wait(); });
  }

  void OnConnected() override { connected_(std::move(connection_), timeouts_ * timeout_micros_); }
  // The connection has another handler before any bytes move.
  std::span<char> SpaceForBytes() override { return {}; }
  void OnBytes(size_t /*count*/) override {}
  void OnProgress() override {}
  void OnClosed(const absl::Status& /*why*/) override {
    timer_.Set(0, [this] { Drop(); });
  }

  const int64_t timeout_micros_;
  const Connected connected_;
  Timer timer_;
  std::unique_ptr<Connection> connection_;
  int64_t timeouts_ = 0;  // The attempt is younger than this many timeouts.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_SLOW_ATTEMPT_H_
