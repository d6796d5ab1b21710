// Visitors are short-lived simulated clients of a member's ZooKeeper port. Most send wrong passwords, zxids from
// the future, bad frames or four-letter words. The one started by Probe behaves normally, to check that a member
// serves a new session.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_VISITORS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_VISITORS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/zookeeper/sim/connection.h"
#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/request_generator.h"
#include "server/zookeeper/sim/session.h"
#include "server/zookeeper/sim/socket.h"

namespace lockstep::sim::zk {

class Visitors {
 public:
  // The arguments outlive this object.
  Visitors(Context& context, RequestGenerator& generator) : context_(context), generator_(generator) {}

  // Starts one short-lived client of a random kind, such as one that sends a bad frame. The client may try to
  // resume the session `other` with a wrong password.
  void Visit(const Session& other);
  // Starts a client that accepts read-only mode. It may log in with SASL, sends a few requests, and half-closes.
  void VisitAsGuest();
  // Tries to resume a session that the target's cluster has inherited from `parent`, with the password that it had
  // there, and then reads through a new session. If `parent` is null, the session comes from ZooKeeper.
  void ResumeInherited(const Target& target, const Ledger* parent);
  // Opens a session, writes, syncs, reads and closes it. Calls `done` once, with true if all of that was answered. If
  // `is_calm`, no fault is in effect: the session then sends generated requests too, and all must be answered.
  void Probe(const Target& target, bool is_calm, std::function<void(bool)> done);
  // Opens a session, pings for some lease periods and syncs, and then calls `done`. No fault may be in effect. The run
  // fails if the connection ends, or a ping waits for more than half of a lease period.
  void Ping(const Target& target, std::function<void()> done);

 private:
  void PingUntil(Connection& connection, int64_t end_micros, const std::function<void(const std::string&)>& end);
  Connection& Connect(const Target& target, const Handshake& request, std::function<void(Connection&)> established,
                      std::function<void()> closed);
  void SendBadFrame(Connection& connection);
  void LogInWithDigestMd5(Connection& connection, const Ledger& ledger);
  void LogInWithKerberos(Connection& connection, const Ledger& ledger);
  // Sends a SASL token, checks that the server answers with `expected`, and then calls `done`.
  void SendToken(Connection& connection, std::string_view token, std::optional<std::string> expected,
                 std::function<void()> done);
  // These two end a visit, after the last token of a correct login or with a token that must fail.
  void UseLogin(Connection& connection, const Ledger& ledger);
  void FailLogin(Connection& connection, const Ledger& ledger, std::string_view token);
  void SendAndHalfClose(Connection& connection, const Ledger& ledger);
  // Sends a request that the server must refuse, and then a read that it must not answer.
  static void SendRefused(Connection& connection, const znodes::Request& request);
  void SendWord(const Target& target);

  Context& context_;
  RequestGenerator& generator_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<Socket>> sockets_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_VISITORS_H_
