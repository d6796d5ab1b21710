// SharedPortNetwork: a Network on whose listening ports plain HTTP is answered too.
//
// A node listens for its peers, who speak a protocol of their own. Whoever joins knows that address and nothing else,
// and asks there, by HTTP, who the members are. The first bytes tell the two apart: a connection that begins with "GET
// " or "HEAD" goes to the HTTP server, every other to whoever listens.
#ifndef LOCKSTEP_SERVER_HTTP_SHARED_PORT_H_
#define LOCKSTEP_SERVER_HTTP_SHARED_PORT_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/http/http_server.h"

namespace lockstep::server {

class SharedPortNetwork final : public runtime::Network {
 public:
  // Who answers the HTTP of a connection: that may depend on whom the other side has proved to be.
  using ChooseServer = std::function<HttpServer&(const runtime::Connection& connection)>;

  // Everything outlives this object and its listeners. `is_encrypted` says whether `below` uses TLS.
  SharedPortNetwork(runtime::Scheduler& scheduler, runtime::Network& below, HttpServer& http)
      : SharedPortNetwork(scheduler, below, /*is_encrypted=*/false,
                          [&http](const runtime::Connection&) -> HttpServer& { return http; }) {}
  SharedPortNetwork(runtime::Scheduler& scheduler, runtime::Network& below, bool is_encrypted, ChooseServer choose)
      : scheduler_(scheduler), below_(below), is_encrypted_(is_encrypted), choose_(std::move(choose)) {}

  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override {
    return below_.Connect(address, handler);
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  runtime::Scheduler& scheduler_;
  runtime::Network& below_;
  const bool is_encrypted_;
  const ChooseServer choose_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_SHARED_PORT_H_
