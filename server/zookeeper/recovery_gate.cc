#include "server/zookeeper/recovery_gate.h"

#include <string_view>

#include "kvsm/znodes/recovered_sessions.h"

namespace lockstep::zookeeper {

void RecoveryGate::Scan(const znodes::State* state) {
  former_.clear();
  with_nodes_.clear();
  if (state == nullptr) return barred_.clear();
  std::erase_if(barred_, [state](znodes::SessionId id) { return !state->FindSession(id).has_value(); });
  state->VisitSessions([&](const znodes::SessionRow& session) {
    if (!znodes::IsFormer(session)) return;
    former_.insert(session.id);
    state->VisitEphemerals(session.id, [&](std::string_view) { with_nodes_.insert(session.id); });
  });
}

void RecoveryGate::OnSessionEnded(znodes::SessionId session) {
  former_.erase(session);
  with_nodes_.erase(session);
  barred_.erase(session);
}

void RecoveryGate::BarAll(const znodes::State& state) {
  state.VisitSessions([this](const znodes::SessionRow& session) {
    if (!znodes::IsFormer(session)) Bar(session.id);
  });
}

std::optional<znodes::Open> FitStandIn(const znodes::State& state, int32_t timeout_millis_max) {
  const std::optional<znodes::SessionRow> stand_in = state.FindSession(znodes::kStandIn.id);
  if (!stand_in.has_value() || stand_in->timeout_millis == timeout_millis_max) return std::nullopt;
  if (stand_in->timeout_millis > timeout_millis_max && stand_in->owner != znodes::kRecoveryOwner) return std::nullopt;
  return znodes::Open{.session = stand_in->id, .password = stand_in->password, .timeout_millis = timeout_millis_max};
}

}  // namespace lockstep::zookeeper
