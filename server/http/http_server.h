// HttpServer: gRPC and plain HTTP for clients, on as many addresses as one likes.
//
//     network --> HttpConnection --> Http2Session --> Http2Call --> service        (gRPC)
//                               `--> Http1Session --> pages                        (curl, Prometheus)
//
// Methods, pages and limits come with the HttpService; sockets and TLS with the Network.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_SERVER_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_SERVER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "server/http/http_connection.h"
#include "server/http/http_options.h"

namespace lockstep::server {

class HttpServer {
 public:
  // Everything outlives this object. `trouble` hears why a connection ended, if that was nobody's wish; may be empty.
  explicit HttpServer(HttpService& service, std::function<void(const absl::Status&)> trouble = nullptr);
  // Closes what is open.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Begins to listen; returns the address, with the port that was chosen. `encrypted`: the network lets nobody speak in
  // the clear. Errors: those of the address.
  absl::StatusOr<std::string> Listen(runtime::Network& network, const std::string& address, bool encrypted = false);
  // Serves a connection that was accepted elsewhere.
  void Accept(std::unique_ptr<runtime::Connection> connection, runtime::PortKind port = runtime::PortKind::kNetwork);

  // Closes connections that nobody has used for `idle_micros`: others need them more.
  void LeaveIdle(int64_t idle_micros);
  // Takes no more connections or calls, and tells the clients.
  void Shutdown();
  size_t connections() const { return connections_.size(); }
  const runtime::MemoryBudget& memory() const { return *memory_; }
  // Returns the number of connections whose calls are held back in their clients.
  size_t limited_connections() const { return turns_.limited(); }

 private:
  void SendSoon(uint64_t number);
  void SendSome();
  void KeepAlive();
  // Closes a connection if there is no room for another.
  void MakeRoomForConnection();

  HttpService& service_;
  const std::function<void(const absl::Status&)> trouble_;
  runtime::Lifetime lifetime_;
  const std::shared_ptr<runtime::MemoryBudget> memory_;
  runtime::ConnectionTurns turns_;
  std::vector<char> space_;  // Where bytes arrive: they are taken at once, so all connections share it.
  std::vector<std::unique_ptr<runtime::Listener>> listeners_;
  std::map<uint64_t, std::unique_ptr<HttpConnection>> connections_;
  uint64_t next_number_ = 1;
  bool shutdown_ = false;
  std::deque<uint64_t> to_send_;
  runtime::Timer send_timer_;
  runtime::Timer keepalive_timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_SERVER_H_
