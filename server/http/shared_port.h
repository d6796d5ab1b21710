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

namespace lockstep::runtime {

class SharedPortNetwork final : public Network {
 public:
  // Who answers the HTTP of a connection: that may depend on whom the other side has proved to be.
  using ChooseServer = std::function<HttpServer&(const Connection& connection)>;

  // Everything outlives this object and its listeners. `is_encrypted` says whether `below` uses TLS.
  SharedPortNetwork(Scheduler& scheduler, Network& below, HttpServer& http)
      : SharedPortNetwork(scheduler, below, /*is_encrypted=*/false,
                          [&http](const Connection&) -> HttpServer& { return http; }) {}
  SharedPortNetwork(Scheduler& scheduler, Network& below, bool is_encrypted, ChooseServer choose)
      : scheduler_(scheduler), below_(below), is_encrypted_(is_encrypted), choose_(std::move(choose)) {}

  std::unique_ptr<Connection> Connect(const std::string& address, ConnectionHandler& handler) override {
    return below_.Connect(address, handler);
  }
  absl::StatusOr<std::unique_ptr<Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  Scheduler& scheduler_;
  Network& below_;
  const bool is_encrypted_;
  const ChooseServer choose_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_HTTP_SHARED_PORT_H_
