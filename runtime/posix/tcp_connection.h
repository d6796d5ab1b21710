// TcpConnection: a Connection over a socket, in the clear or with TLS.
#ifndef LOCKSTEP_RUNTIME_POSIX_TCP_CONNECTION_H_
#define LOCKSTEP_RUNTIME_POSIX_TCP_CONNECTION_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "runtime/posix/connecting.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

class TcpConnection final : public Connection {
 public:
  // Not connected yet: Begin does that. `handler` may be null until SetHandler.
  TcpConnection(EventLoop& loop, ConnectionHandler* handler, bool is_urgent = false)
      : loop_(loop), scheduler_(is_urgent ? loop.urgent() : loop), is_urgent_(is_urgent), handler_(handler) {}
  ~TcpConnection() override;

  // Tries `addresses`. `connected` takes what comes of it, to Begin or Fail; it does not hear once this object has
  // ended.
  void Connect(std::vector<SocketAddress> addresses, Connecting::Done connected);
  // Goes on with the connected socket `fd`, which is this object's from now on. With `tls` hands are shaken before
  // anything else; unless `may_be_plain` and the other side begins otherwise. `ready` hears when all that is done, in
  // place of the handler's OnConnected, or of why it cannot be; the latter may be the end of this object.
  using Ready = std::function<void(const absl::Status&)>;
  void Begin(int fd, std::unique_ptr<TlsSession> tls, Ready ready, bool may_be_plain = false);
  // Makes the handshake call `wants_turn` before each of its steps, and wait for TakeHandshakeTurn.
  void PaceHandshake(std::function<void()> wants_turn) { wants_turn_ = std::move(wants_turn); }
  void TakeHandshakeTurn();
  // Tells the handler, soon, that there will be no connection.
  void Fail(const absl::Status& why);

  void SetHandler(ConnectionHandler& handler) override { handler_ = &handler; }
  void Write(std::vector<SharedBytes> parts) override;
  size_t unsent_bytes() const override { return unsent_; }
  void SetReadPaused(bool paused) override;
  std::string peer_name() const override { return tls_ == nullptr ? "" : tls_->peer_name(); }
  absl::Status CheckHost(const std::string& address) const override;
  std::string peer_address() const override;
  std::string peer_subject() const override { return tls_ == nullptr ? "" : tls_->peer_subject(); }

  // Returns when the handshake has last advanced.
  int64_t shaken_micros() const { return shaken_micros_; }
  const Lifetime& lifetime() const { return lifetime_; }

 private:
  enum class Stage : uint8_t { kNone, kShaking, kUp, kEnded };

  void OnEvents(uint32_t events);
  void GoOn();
  bool FindOutWhetherPlain();
  void Read();
  void ReadSoon();
  void FlushSoon();
  void Flush();
  absl::Status WriteAll();
  void JoinSmallPieces();
  absl::StatusOr<size_t> WriteSome(bool* more);
  void Sent(size_t bytes);
  void WatchFor(bool writing);
  void UpdateWatch();
  void EndInput(const absl::Status& why);
  void End(const absl::Status& why);
  void CloseSocket();

  EventLoop& loop_;
  Scheduler& scheduler_;
  const bool is_urgent_;
  ConnectionHandler* handler_;
  Lifetime lifetime_;
  Stage stage_ = Stage::kNone;
  std::unique_ptr<Connecting> connecting_;
  int fd_ = -1;
  std::unique_ptr<TlsSession> tls_;
  bool may_be_plain_ = false;
  int64_t shaken_micros_ = 0;
  Ready ready_;
  std::function<void()> wants_turn_;
  std::deque<SharedBytes> out_;
  size_t sent_of_first_ = 0;
  size_t unsent_ = 0;
  bool read_paused_ = false;
  bool has_input_ended_ = false;
  bool read_scheduled_ = false;
  bool flush_scheduled_ = false;
  bool watching_write_ = false;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TCP_CONNECTION_H_
