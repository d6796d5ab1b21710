#include "server/etcd/service/dismissal.h"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::runtime {
namespace {

// Other calls stay: the leader answers the writes that this member forwards, and a read has a timeout.
constexpr auto kDismissedMethods = std::to_array<std::string_view>(
    {"/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/v3lockpb.Lock/Lock",
     "/v3electionpb.Election/Campaign", "/v3electionpb.Election/Observe"});

}  // namespace

RpcMethod Dismissal::Guard(std::string_view name, RpcMethod method) {
  if (std::ranges::count(kDismissedMethods, name) == 0) return method;
  if (const auto* const unary = std::get_if<RpcUnary>(&method)) {
    return RpcUnary([this, inner = *unary](std::string_view request, std::shared_ptr<RpcCall> call) {
      Keep(call);
      inner(request, std::move(call));
    });
  }
  return RpcBegin([this, inner = std::get<RpcBegin>(method)](std::shared_ptr<RpcCall> call) {
    Keep(call);
    return inner(std::move(call));
  });
}

void Dismissal::Keep(const std::shared_ptr<RpcCall>& call) {
  calls_.Add(call, context_.clock.ReadMonotonic().micros);
  if (!timer_.is_set()) PollLater();
}

void Dismissal::PollLater() {
  const int64_t interval = context_.options.poll_micros() / 2 + 1;
  timer_.Set(interval, [this, interval] {
    if (context_.consensus != nullptr) stall_.Poll(*context_.consensus, interval, context_.keys().is_applying());
    if (stall_.is_stalled()) {
      // A new call may stay for a while. A client that knows no other member then renews its leases through this one,
      // and does not retry in a tight loop. etcd's clients would not resume a watch that ended with kNoLeader.
      calls_.FinishUpTo(context_.clock.ReadMonotonic().micros - context_.options.election_timeout_micros,
                        Explained(kvsm::Error::kUnhealthy, "this member cannot apply entries; use another member"));
    }
    if (calls_.HasOpen()) PollLater();
  });
}

}  // namespace lockstep::runtime
