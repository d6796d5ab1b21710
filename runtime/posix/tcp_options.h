// TcpOptions configures a network's sockets. The defaults suit connections between cluster members.
#ifndef LOCKSTEP_RUNTIME_POSIX_TCP_OPTIONS_H_
#define LOCKSTEP_RUNTIME_POSIX_TCP_OPTIONS_H_

#include <cstdint>
#include <functional>

#include "absl/status/status.h"

namespace lockstep::runtime {

struct TcpOptions {
  // TCP keepalive probes start after this much idle time. The connection is closed if they go unanswered.
  int keepalive_seconds = 1;
  // The connection is closed if sent data stays unacknowledged for this long. 0 selects TCP's default of about 15
  // minutes.
  int unacknowledged_seconds = 5;
  // A listener accepts no connection that would leave fewer free descriptors than this (open_files.h).
  uint32_t reserved_files = 50;
  // While accepting is paused, `paused` is called every kPauseMicros with the reason, and with the number of
  // connections that have begun to wait since the last call, as far as the kernel tells. The callback may be null.
  static constexpr int64_t kPauseMicros = 100'000;
  using Paused = std::function<void(const absl::Status& why, uint32_t arrived)>;
  Paused paused;
  // If true, the connections carry Raft's messages, and do not wait behind the event loop's backlog.
  bool is_urgent = false;
};

class SystemCalls;

// Applies `options` to the socket `fd`, and skips any option that the kernel does not support.
void SetOptions(SystemCalls& calls, int fd, const TcpOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TCP_OPTIONS_H_
