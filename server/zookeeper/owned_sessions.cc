#include "server/zookeeper/owned_sessions.h"

#include <algorithm>

namespace lockstep::zookeeper {

const OwnedSessions::Session* OwnedSessions::Find(znodes::SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

void OwnedSessions::Touch(znodes::SessionId id, ConnectionId connection, int64_t now_micros) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end() || found->second.connection != connection) return;
  Session& session = found->second;
  session.deadline_micros = std::max(session.deadline_micros, now_micros + session.timeout_micros);
}

void OwnedSessions::PostponeAll(int64_t micros) {
  for (auto& [id, session] : sessions_) session.deadline_micros += micros;
}

void OwnedSessions::ExpireDue(int64_t now_micros, int64_t retry_micros,
                              absl::FunctionRef<void(znodes::SessionId id, const Session& session)> expire) {
  size_t expired = 0;
  for (auto& [id, session] : sessions_) {
    if (now_micros < session.deadline_micros) continue;
    if (++expired > kExpiredPerCallMax) return;
    expire(id, session);
    session.is_expiring = true;
    session.deadline_micros = now_micros + retry_micros;
  }
}

}  // namespace lockstep::zookeeper
