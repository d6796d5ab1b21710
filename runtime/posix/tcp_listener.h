// TcpListener accepts connections, and passes each one to the caller after its handshake.
//
// When file descriptors run low, new connections wait in the kernel's backlog until some are closed. Otherwise clients
// could take the last descriptor and leave none for the Raft log.
#ifndef LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_
#define LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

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
  struct Handshake {
    std::unique_ptr<TcpConnection> connection;
    int64_t begun_micros = 0;
  };

  void AcceptAll();
  void StartHandshake(int fd);
  void OnHandshakeDone(uint64_t number, const absl::Status& status);
  void GiveTurn();
  void CloseStaleHandshakes();
  void Pause(const std::string& why);
  void Resume();

  EventLoop& loop_;
  const int fd_;
  const std::string address_;
  const std::shared_ptr<TlsContext> tls_;
  const TcpOptions& options_;
  const Network::Accept accept_;
  std::map<uint64_t, Handshake> handshaking_;
  uint64_t next_number_ = 1;
  uint32_t reported_waiting_ = 0;  // TcpOptions::paused has been told of this many connections in the backlog.
  Timer pause_;                    // This timer is set while accepting is paused.
  Timer sweep_;
  // These handshakes can advance. A step takes milliseconds, so each is a task of its own, or hundreds of them would
  // keep the loop from its heartbeats. The oldest goes first, so that some clients finish before all of them give up.
  std::set<uint64_t> runnable_;
  Timer turn_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TCP_LISTENER_H_
