// ClientServers: where clients are served, and pages to whoever reads metrics: sockets, TLS and limits.
#ifndef LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_
#define LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/http/http_options.h"
#include "server/http/http_pages.h"
#include "server/http/http_server.h"
#include "server/member/environment.h"
#include "server/member/settings.h"
#include "server/rpc/rpc.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

class ClientServers {
 public:
  // Clients get `methods` and `pages`; at the metrics' addresses there is `page_service`. Everything outlives this
  // object.
  ClientServers(MemberEnvironment& env, const Settings& settings, const LogLines& log, SeldomLines& seldom,
                const RpcMethods& methods, HttpPages pages, HttpService& page_service);

  // Errors: those of the certificates and of the addresses.
  absl::Status Listen();
  // Takes no more clients or calls, and tells the clients.
  void Shutdown() { client_server_->Shutdown(); }
  // Ends all connections with their calls.
  void Close();

  // Returns where the server listens for an `address` of the settings. The two differ if its port is 0.
  const std::string& BoundAddress(const std::string& address) const { return bound_addresses_.at(address); }
  // Of clients, open now.
  size_t connections() const { return client_server_->connections(); }
  // Returns the use of the client port's BufferBudget.
  BufferStatistics buffer_statistics() const { return client_server_->buffer_statistics(); }
  // What clients can call, and what they have called.
  const HttpService& service() const { return client_service_; }
  const CertificateExpiry& certificate_expiry() const { return networks_.certificate_expiry; }
  // Those of whom no certificate was accepted.
  uint64_t refused() const { return refused_; }
  // How long no new client was accepted.
  int64_t accept_paused_micros() const { return accept_paused_micros_; }

 private:
  absl::Status ListenAt(const std::vector<Url>& urls, HttpServer& server);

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
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_CLIENT_SERVERS_H_
