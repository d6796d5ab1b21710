#include "runtime/link_progress.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {

void LinkProgress::OnConnecting() {
  stage_ = Stage::kConnecting;
  silent_ticks_ = unanswered_ticks_ = 0;
  is_pinged_ = is_backlogged_ = is_socket_full_ = false;
  pinged_bytes_ = confirmed_bytes_ = sent_bytes_;
}

void LinkProgress::OnHandshakeSent(int64_t earlier_micros) {
  stage_ = Stage::kHandshaking;
  round_trip_ticks_ = std::exchange(unanswered_ticks_, 0);
  if (earlier_micros != 0) round_trip_ticks_ += earlier_micros / options_.ping_micros;
}

void LinkProgress::OnUp() {
  LOCKSTEP_CHECK(stage_ == Stage::kHandshaking);
  stage_ = Stage::kUp;
  silent_ticks_ = 0;
  round_trip_ticks_ = unanswered_ticks_;
}

// A socket that takes all bytes at once may only have buffered them.
void LinkProgress::OnDrained() {
  if (is_socket_full_) OnHeard();
}

bool LinkProgress::OnEcho() {
  if (!std::exchange(is_pinged_, false)) return false;
  if (!is_ping_behind_data()) round_trip_ticks_ = unanswered_ticks_;
  confirmed_bytes_ = pinged_bytes_;
  OnHeard();
  return true;
}

absl::Status LinkProgress::Tick(size_t unsent_bytes) {
  ++silent_ticks_;
  ++unanswered_ticks_;
  const int64_t travel_micros = 2 * round_trip_ticks_ * options_.ping_micros;
  if (stage_ != Stage::kUp) {
    const int64_t handshake_micros = std::max(options_.connect_micros, options_.silence_micros) + travel_micros;
    const int64_t micros_max = stage_ == Stage::kConnecting ? options_.connect_micros : handshake_micros;
    if (unanswered_ticks_ * options_.ping_micros < micros_max) return absl::OkStatus();
    return absl::DeadlineExceededError("no connection within the time allowed");
  }
  if (silent_micros() > options_.silence_micros + travel_micros) {
    return absl::DeadlineExceededError(absl::StrCat("no answer for ", silent_micros() / 1000, " ms"));
  }
  is_backlogged_ = is_ping_behind_data() && unanswered_ticks_ > round_trip_ticks_;
  is_socket_full_ = unsent_bytes >= kLoadBytes;
  return absl::OkStatus();
}

bool LinkProgress::TakePing() {
  if (stage_ != Stage::kUp || std::exchange(is_pinged_, true)) return false;
  unanswered_ticks_ = 0;
  pinged_bytes_ = sent_bytes_;
  return true;
}

}  // namespace lockstep::runtime
