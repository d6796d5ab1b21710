// OwnedSessions tracks the sessions that this server owns, which are those whose latest connection it accepted
// (kvsm/znodes/batch.h). It finds the sessions whose clients have been silent for their timeout. A session stays
// here after its connection has closed, until it ends or its client resumes it on another server.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_OWNED_SESSIONS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_OWNED_SESSIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/functional/function_ref.h"
#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/watch_table.h"

namespace lockstep::zookeeper {

class OwnedSessions {
 public:
  struct Session {
    int64_t epoch = 0;
    int64_t timeout_micros = 0;
    // Identifies the connection that last opened or resumed the session. That connection may have been closed.
    ConnectionId connection = 0;
    int64_t deadline_micros = 0;
    bool is_expiring = false;  // If true, this session's expiry has been proposed to the Raft log.
  };

  bool empty() const { return sessions_.empty(); }
  const std::map<znodes::SessionId, Session>& all() const { return sessions_; }
  // Returns null if this server does not own the session.
  const Session* Find(znodes::SessionId id) const;

  // Adds a session, or replaces its entry if a client has resumed it.
  void Set(znodes::SessionId id, const Session& session) { sessions_[id] = session; }
  void Remove(znodes::SessionId id) { sessions_.erase(id); }

  // Restarts a session's timeout at `now_micros`, if `connection` is the one that last opened or resumed it.
  void Touch(znodes::SessionId id, ConnectionId connection, int64_t now_micros);
  // Extends every session by the length of an interruption, in which its client may have been unable to reach the
  // cluster.
  void PostponeAll(int64_t micros);

  // ExpireDue visits at most this many sessions in one call, so that a mass expiry does not delay the renewal of the
  // server's lease.
  static constexpr size_t kExpiredPerCallMax = 1000;
  // Calls `expire` for each session whose deadline has passed, and again after `retry_micros` if the session remains.
  void ExpireDue(int64_t now_micros, int64_t retry_micros,
                 absl::FunctionRef<void(znodes::SessionId id, const Session& session)> expire);

 private:
  std::map<znodes::SessionId, Session> sessions_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_OWNED_SESSIONS_H_
