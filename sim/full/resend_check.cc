#include "sim/full/resend_check.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "core/progress.h"

namespace lockstep::sim {
namespace {

// Any finite number shows a stuck transfer. This one leaves the core room to resend less often than it does.
constexpr uint32_t kRepliesPerChunkMax = 20;

bool SendsSnapshotTo(const State& state, NodeId follower) {
  const Peer* const peer = FindPeer(state.leading.peers, follower);
  return peer != nullptr && peer->progress.mode == ProgressMode::kSnapshot;
}

}  // namespace

void ResendCheck::OnStep(World& world, const Input& input, const State& state, const EffectSink& effects) {
  if (!world.checks.liveness || state.role != Role::kLeader) return;
  for (const Effect& effect : effects) {
    const auto* const send = std::get_if<effect::Send>(&effect);
    if (send != nullptr && std::holds_alternative<InstallSnapshot>(send->message.body))
      replies_.erase(send->message.dest);
  }
  const auto* const receive = std::get_if<input::Receive>(&input.event);
  if (receive == nullptr) return;
  const Message& reply = receive->message;
  if (!std::holds_alternative<HeartbeatReply>(reply.body) || reply.term != state.current_term) return;
  if (!SendsSnapshotTo(state, reply.source) || ++replies_[reply.source] <= kRepliesPerChunkMax) return;
  world.Fail("Liveness", state.id,
             absl::StrCat("has sent no chunk of its snapshot while node ", ToString(reply.source), " answered ",
                          kRepliesPerChunkMax, " heartbeats"));
}

}  // namespace lockstep::sim
