// Connection is a client's connection to a ZooKeeper port. A Judge checks everything that arrives on it.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONNECTION_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONNECTION_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "kvsm/znodes/request.h"
#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/judge.h"
#include "server/zookeeper/sim/socket.h"
#include "server/zookeeper/sim/wire.h"

namespace lockstep::sim::zk {

class Connection {
 public:
  // Each callback may be null, and may call Close. None may destroy the connection.
  struct Callbacks {
    std::function<void(const Handshake& response)> answered;
    std::function<void(const Event&)> event;
    std::function<void()> closed;  // The server or the network has closed the connection.
  };
  // A Done callback receives the response to a request. It is not called if the connection closes first.
  using Done = std::function<void(const Response&)>;

  // The connection's source address is in the IP range of `client`. `context` outlives the connection.
  Connection(Context& context, uint32_t client, const Target& target, const Handshake& request, Callbacks callbacks);

  // Send and SendBadFrame require is_established(). `done` may be null.
  void Send(const znodes::Request& request, Done done);
  void SendBadFrame(int32_t xid, std::string bytes, bool is_fatal);
  // Closes the sending half. Nothing may be sent afterwards.
  void HalfClose();
  void LogIn(const Login& login);
  // Logs in if the members serve no anonymous clients.
  void LogInIfRequired();
  void Close();
  // Leaves the connection open, and reports nothing more to its owner. The judge goes on.
  void Abandon();

  bool is_open() const { return socket_.is_open(); }
  bool is_established() const { return is_open() && has_session_; }
  size_t open_requests() const { return callbacks_of_requests_.size(); }
  // Returns when the last frame arrived, or when the connection was opened.
  int64_t heard_micros() const { return heard_micros_; }
  const Judge& judge() const { return judge_; }

 private:
  void OnSocketChanged();
  void OnFrame(std::string_view frame);
  void Log(const std::string& text) const;

  Context& context_;
  const uint32_t server_;
  const std::string address_;
  Callbacks callbacks_;
  Judge judge_;
  Socket socket_;
  bool has_session_ = false;
  bool is_closed_ = false;
  int32_t last_xid_ = 0;
  int64_t heard_micros_;
  std::deque<Done> callbacks_of_requests_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONNECTION_H_
