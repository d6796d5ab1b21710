// The production Network: TCP, with TLS if a context is given.
#ifndef LOCKSTEP_RUNTIME_POSIX_TCP_NETWORK_H_
#define LOCKSTEP_RUNTIME_POSIX_TCP_NETWORK_H_

#include <memory>
#include <string>
#include <vector>

#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/name_lookup.h"
#include "runtime/posix/resolver.h"
#include "runtime/posix/tcp_options.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

class TcpConnection;

class TcpNetwork final : public Network {
 public:
  // `tls` null: in the clear. `names` null: this machine's. Connections and listeners end before this object does.
  TcpNetwork(EventLoop& loop, std::shared_ptr<TlsContext> tls, TcpOptions options = {},
             std::unique_ptr<NameLookup> names = nullptr);
  ~TcpNetwork() override;

  std::unique_ptr<Connection> Connect(const std::string& address, ConnectionHandler& handler) override;
  absl::StatusOr<std::unique_ptr<Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  // Connects to `address`, whose host is to be found at one of `found`.
  void Reach(TcpConnection& connection, const std::string& address, const std::vector<SocketAddress>& found);
  void RefreshCertificates();

  EventLoop& loop_;
  const std::shared_ptr<TlsContext> tls_;
  const TcpOptions options_;
  const std::string working_directory_;  // Relative paths of sockets stay relative to this directory.
  Lifetime lifetime_;
  const std::unique_ptr<NameLookup> names_;
  Resolver resolver_;
  Timer certificates_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TCP_NETWORK_H_
