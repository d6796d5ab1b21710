// Connecting establishes a connection to one of a host's addresses (Happy Eyeballs, RFC 8305).
//
// The addresses are tried in order. The next attempt starts as soon as one fails, or in parallel after 250 ms without a
// response. The first socket to connect is used, and the others are closed.
#ifndef LOCKSTEP_RUNTIME_POSIX_CONNECTING_H_
#define LOCKSTEP_RUNTIME_POSIX_CONNECTING_H_

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/socket_address.h"

namespace lockstep::runtime {

class Connecting {
 public:
  struct Connected {
    int fd = -1;  // The receiver of the callback owns this socket.
    SocketAddress address;
  };
  using Done = std::function<void(const absl::StatusOr<Connected>&)>;
  // `done` is called once, after the constructor has returned. It may destroy this object.
  Connecting(EventLoop& loop, std::vector<SocketAddress> addresses, Done done);
  // Cancels the attempts in progress.
  ~Connecting();
  Connecting(const Connecting&) = delete;
  Connecting& operator=(const Connecting&) = delete;

  // Returns true if a host has answered that nothing listens at its address.
  bool has_found_no_listener() const { return has_found_no_listener_; }

 private:
  void TryNext();
  void OnReady(int fd);
  void Close(int fd);
  void Refused(const SocketAddress& address, int error, const char* what);
  void Finish(const absl::StatusOr<Connected>& result);

  EventLoop& loop_;
  const std::vector<SocketAddress> addresses_;
  Done done_;
  size_t next_ = 0;
  std::map<int, SocketAddress> trying_;  // Maps the socket of each attempt in progress to its address.
  std::string refusals_;
  bool has_found_no_listener_ = false;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_CONNECTING_H_
