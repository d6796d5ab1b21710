// TcpListener accepts connections, and passes each one to the caller after its handshake.
//
// When file descriptors run low, new connections wait in the kernel's backlog until some are closed. Otherwise clients
// could take the last descriptor and leave none for the Raft log.
#ifndef LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_
#define LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/tcp_connection.h"
#include "runtime/posix/tcp_options.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

class TcpListener final : public Listener {
 public:
  // Takes ownership of the listening socket `fd`. `options` must outlive this object.
  TcpListener(EventLoop& loop, int fd, std::string address, std::shared_ptr<TlsContext> tls, const TcpOptions& options,
              Network::Accept accept);
  ~TcpListener() override;
  std::string address() const override { return address_; }

 private:
  void AcceptAll();
  void StartHandshake(int fd);
  void OnHandshakeDone(uint64_t number, const absl::Status& status);
  void Pause(const std::string& why);
  void Resume();

  EventLoop& loop_;
  const int fd_;
  const std::string address_;
  const std::shared_ptr<TlsContext> tls_;
  const TcpOptions& options_;
  const Network::Accept accept_;
  Lifetime lifetime_;
  std::map<uint64_t, std::unique_ptr<TcpConnection>> handshaking_;
  uint64_t next_number_ = 1;
  Timer pause_;  // This timer is set while accepting is paused.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_
