// ClientServers runs the HTTP servers for the client and metrics addresses, with their sockets, TLS and limits.
// It also opens the sockets for ZooKeeper's clients.
#ifndef LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_
#define LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/network.h"
#include "runtime/web_access.h"
#include "server/http/http_options.h"
#include "server/http/http_pages.h"
#include "server/http/http_server.h"
#include "server/member/environment.h"
#include "server/member/settings.h"
#include "server/rpc/rpc.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns who may call the HTTP ports of a member. The cluster may know it by one of `peer_addresses`.
runtime::WebAccess WebAccessOf(const Settings& settings, const std::map<NodeId, std::string>& peer_addresses);

class ClientServers {
 public:
  using ZooKeeperAccept = std::function<void(std::unique_ptr<runtime::Connection> connection, bool is_on_secure_port)>;

  // The client addresses serve the RPCs in `methods` and the plain HTTP endpoints in `pages`. The metrics
  // addresses have a separate HTTP server, which passes every request to `page_service`. Its WebAccess applies to
  // all ports. All references must outlive this object.
  ClientServers(MemberEnvironment& env, const Settings& settings, const LogLines& log, SeldomLines& seldom,
                std::shared_ptr<runtime::MemoryBudget> memory, const RpcMethods& methods, HttpPages pages,
                HttpService& page_service);

  // Listens on the client and metrics addresses. Fails if a certificate cannot be loaded or an address cannot be
  // bound.
  absl::Status Listen();
  // Listens on the addresses of Settings::zookeeper until Close, and passes their connections to `accept`.
  // `admin` serves the requests to its AdminServer's URLs.
  // Requires: Listen has succeeded. Fails if an address cannot be bound.
  absl::Status ListenForZooKeeper(const ZooKeeperAccept& accept, HttpPages admin);
  // Stops accepting connections and calls, and notifies the connected clients.
  void Shutdown() { client_server_->Shutdown(); }
  // Closes all connections and ends their calls.
  void Close();

  // Returns the address actually bound for `address` from the settings. The two differ if the configured port is 0.
  const std::string& BoundAddress(const std::string& address) const { return bound_addresses_.at(address); }
  // The next two methods return the bound "host:port" of the plain and of the TLS port for ZooKeeper's clients, or ""
  // if that port is not open.
  std::string zookeeper_address() const { return zookeeper_ == nullptr ? "" : zookeeper_->address(); }
  std::string secure_zookeeper_address() const {
    return secure_zookeeper_ == nullptr ? "" : secure_zookeeper_->address();
  }
  // Returns the number of open client connections.
  size_t connections() const { return client_server_->connections(); }
  size_t limited_connections() const { return client_server_->limited_connections(); }
  // Returns the client service, with its methods and call counters.
  const HttpService& service() const { return client_service_; }
  HttpService& service() { return client_service_; }
  const CertificateExpiry& certificate_expiry() const { return networks_.certificate_expiry; }
  // Returns the number of clients whose certificate was refused.
  uint64_t refused() const { return refused_; }
  // Returns the total time for which accepting new clients was paused.
  int64_t accept_paused_micros() const { return accept_paused_micros_; }

 private:
  absl::Status ListenAt(const std::vector<Url>& urls, HttpServer& server);
  absl::StatusOr<std::unique_ptr<runtime::Listener>> ListenForZooKeeperAt(const std::string& address, bool is_secure,
                                                                          const ZooKeeperAccept& accept);

  MemberEnvironment& env_;
  const Settings& settings_;
  const LogLines& log_;
  SeldomLines& seldom_;
  HttpService client_service_;
  HttpService& page_service_;
  uint64_t refused_ = 0;
  int64_t accept_paused_micros_ = 0;
  ClientNetworks networks_;
  std::map<std::string, std::string> bound_addresses_;
  std::unique_ptr<HttpServer> client_server_;
  std::unique_ptr<HttpServer> page_server_;
  std::optional<HttpService> admin_service_;
  std::unique_ptr<HttpServer> admin_server_;
  std::unique_ptr<runtime::Listener> zookeeper_;
  std::unique_ptr<runtime::Listener> secure_zookeeper_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_
