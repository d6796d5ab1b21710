// Session does what a ZooKeeper client library does: it connects, pings, detects a silent server, resumes its session
// on another member, and restores its logins and watches there. When its session has ended, it opens a new one.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_SESSION_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_SESSION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/clock.h"
#include "server/zookeeper/sim/connection.h"
#include "server/zookeeper/sim/context.h"

namespace lockstep::sim::zk {

class Session {
 public:
  // Each callback may be null.
  struct Callbacks {
    // Runs on each new connection. Requests sent on the previous one will not be answered.
    std::function<void()> connected;
    std::function<void(const Event&)> event;
  };

  // If `follows_clusters` is set, the client also tries to resume its session on clusters other than the one that
  // created it. `context` outlives this object.
  Session(Context& context, uint32_t client, bool follows_clusters, Callbacks callbacks);

  // Makes the first session as long as the server allows, and the client as patient as ZooKeeper's own.
  void AskForLongestTimeout();

  // Send, LogIn and Close require is_connected(). `done` may be null.
  void Send(const znodes::Request& request, Connection::Done done);
  void LogIn(const Login& login);
  // Sends closeSession. Nothing more is sent on this connection.
  void Close();

  // Closes the sending half of the connection. The session is resumed once the server has closed the other half.
  void HalfClose();
  // Drops the connection, and resumes the session on a random member.
  void Reconnect();
  // Reconnects without closing the old connection, which sends `draw()` meanwhile. It must not be called from a
  // callback.
  void ReconnectCarelessly(std::function<znodes::Request()> draw);
  // Sends nothing for the given time, as a client does during a long pause.
  void FallSilent(int64_t micros);
  // Stops sending permanently. The connection stays open.
  void Stop() { silent_until_micros_ = INT64_MAX; }
  // Stops once the open requests are answered or the connection ends. Requires: is_connected().
  void Drain();
  // Returns true if the client never gives up on an established connection.
  bool is_patient() const { return is_patient_; }

  // Returns true if requests can be sent.
  bool is_connected() const;
  size_t open_requests() const { return connection_->open_requests(); }
  znodes::SessionId id() const { return handshake_.session; }
  const Handshake& handshake() const { return handshake_; }
  // Returns the znode history of the cluster that last accepted the session, or null if there is no session.
  const Ledger* ledger() const { return ledger_; }
  int64_t timeout_micros() const { return timeout_micros_; }
  // Returns the time until which the session cannot expire.
  int64_t safe_until_micros() const;

 private:
  void Tick();
  void Connect();
  void OnAnswered(const Target& target, const Handshake& response);
  // Closes the connection, and saves the state that is needed to resume the session on the next connection.
  void Disconnect();
  void RememberProgress();
  void Forget();

  Context& context_;
  World& world_;
  const uint32_t client_;
  const bool follows_clusters_;
  const Callbacks callbacks_;
  runtime::Timer timer_;
  int64_t silent_until_micros_ = 0;
  std::vector<Login> logins_;

  // These fields describe the session.
  Handshake handshake_;
  const Ledger* ledger_ = nullptr;
  uint32_t server_ = 0;
  int64_t timeout_micros_ = 0;
  int64_t silence_micros_ = 0;  // The client gives up on a server that has been silent for this long.
  bool is_patient_ = false;
  int64_t safe_until_micros_ = 0;
  WatchTable watches_;

  // These fields describe the connection. The next Connect destroys a closed connection.
  std::unique_ptr<Connection> connection_;
  std::unique_ptr<Connection> abandoned_;  // A forgotten thread still reads through this earlier connection.
  runtime::Timer late_timer_{context_.tasks};
  bool has_restored_watches_ = false;
  bool is_closing_ = false;
  bool is_draining_ = false;
  int64_t sent_micros_ = 0;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_SESSION_H_
