#include "server/etcd/service/leaderless.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/common/patience.h"

namespace lockstep::server {
namespace {

// etcd ends its streams after as many.
constexpr int64_t kLeaderlessTimeouts = 3;

}  // namespace

RpcMethod Leaderless::Guard(const RpcMethod& method) {
  if (const auto* const unary = std::get_if<RpcUnary>(&method)) {
    return RpcUnary([this, inner = *unary](std::string_view request, std::shared_ptr<RpcCall> call) {
      if (!call->metadata().has_leader || context_.has_leader()) return inner(request, std::move(call));
      Hold(inner, request, std::move(call));
    });
  }
  return RpcBegin(
      [this, inner = std::get<RpcBegin>(method)](std::shared_ptr<RpcCall> call) -> std::unique_ptr<RpcStream> {
        if (!call->metadata().has_leader) return inner(std::move(call));
        if (is_cut_off()) {
          Refuse(*call, kvsm::Error::kNoLeader);
          return nullptr;
        }
        streams_.Add(call, context_.clock.ReadMonotonic().micros);
        return inner(std::move(call));
      });
}

void Leaderless::Hold(const RpcUnary& method, std::string_view request, std::shared_ptr<RpcCall> call) {
  const int64_t micros = call->metadata().timeout_micros.value_or(INT64_MAX) - 2 * interval_micros();
  if (has_given_up_ || micros <= 0) return Refuse(*call, kvsm::Error::kNoLeader);
  const int64_t now = context_.clock.ReadMonotonic().micros;
  auto start = [method, request = std::string(request), call] {
    if (!call->ended()) method(request, call);
  };
  held_.push_back({std::move(call), now + std::min(micros, INT64_MAX / 2), std::move(start)});
  OnRoleChanged();
}

void Leaderless::OnRoleChanged() {
  if (!context_.has_leader()) {
    if (!has_given_up_ && !timer_.is_set()) timer_.Set(interval_micros(), [this] { Poll(); });
    return;
  }
  timer_.Stop();
  leaderless_micros_ = 0;
  has_given_up_ = false;
  // Each call gets its own task, so that the event loop can spread them over its turns.
  for (Held& held : std::exchange(held_, {})) context_.scheduler.RunAfter(0, std::move(held.start));
}

void Leaderless::Poll() {
  if (context_.has_leader()) return OnRoleChanged();
  leaderless_micros_ += interval_micros();
  has_given_up_ =
      leaderless_micros_ > kLeaderlessTimeouts * context_.TimeoutMicros() +
                               Patience::kLatenciesPerRequest * context_.consensus->headway().latency_micros;
  if (!has_given_up_) timer_.Set(interval_micros(), [this] { Poll(); });
  const int64_t now = context_.clock.ReadMonotonic().micros;
  for (Held& held : std::exchange(held_, {})) {
    if (has_given_up_ || now >= held.until_micros) Refuse(*held.call, kvsm::Error::kNoLeader);
    if (!held.call->ended()) held_.push_back(std::move(held));
  }
  if (has_given_up_) streams_.FinishUpTo(INT64_MAX, StatusOf(kvsm::Error::kNoLeader));
}

}  // namespace lockstep::server
