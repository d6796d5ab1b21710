#include "runtime/posix/connecting.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/posix/system_calls.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kNextAttemptMicros = 250'000;  // This is the Connection Attempt Delay of RFC 8305, section 5.

}  // namespace

Connecting::Connecting(EventLoop& loop, std::vector<SocketAddress> addresses, Done done)
    : loop_(loop), addresses_(std::move(addresses)), done_(std::move(done)), timer_(loop) {
  timer_.Set(0, [this] { TryNext(); });
}

Connecting::~Connecting() {
  while (!trying_.empty()) Close(trying_.begin()->first);
}

void Connecting::Close(int fd) {
  loop_.Unwatch(fd);
  loop_.calls().Close(fd);
  trying_.erase(fd);
}

void Connecting::Refused(const SocketAddress& address, int error, const char* what) {
  if (error == ECONNREFUSED || error == ENOENT) has_found_no_listener_ = true;
  absl::StrAppend(&refusals_, refusals_.empty() ? "" : "; ", ToText(address), ": cannot ", what, ": ",
                  std::strerror(error));
}

void Connecting::TryNext() {
  SystemCalls& calls = loop_.calls();
  while (next_ < addresses_.size()) {
    const SocketAddress& address = addresses_[next_++];
    const int fd = calls.Socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
      Refused(address, errno, "open a socket");
      continue;
    }
    if (calls.Connect(fd, address.plain(), address.size) != 0 && errno != EINPROGRESS) {
      Refused(address, errno, "connect");
      calls.Close(fd);
      continue;
    }
    trying_.emplace(fd, address);
    loop_.Watch(
        fd, EPOLLOUT, [this, fd](uint32_t) { OnReady(fd); }, /*is_urgent=*/true);
    if (next_ < addresses_.size()) timer_.Set(kNextAttemptMicros, [this] { TryNext(); });
    return;
  }
  if (trying_.empty()) Finish(absl::UnavailableError(refusals_));
}

void Connecting::OnReady(int fd) {
  int error = 0;
  socklen_t size = sizeof error;
  if (loop_.calls().GetSockOpt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  const SocketAddress address = trying_.at(fd);
  if (error != 0) {
    Refused(address, error, "connect");
    Close(fd);
    return TryNext();
  }
  loop_.Unwatch(fd);
  trying_.erase(fd);
  Finish(Connected{fd, address});
}

void Connecting::Finish(const absl::StatusOr<Connected>& result) {
  timer_.Stop();
  while (!trying_.empty()) Close(trying_.begin()->first);
  const Done done = std::move(done_);
  done(result);
}

}  // namespace lockstep::runtime
