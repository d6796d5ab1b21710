#include "server/etcd/service/dismissal.h"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::server {
namespace {

// Other calls stay: the leader answers the writes that this member forwards, and a read has a timeout.
constexpr auto kDismissedMethods = std::to_array<std::string_view>(
    {"/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/v3lockpb.Lock/Lock",
     "/v3electionpb.Election/Campaign", "/v3electionpb.Election/Observe"});

}  // namespace

Dismissal::Dismissal(ServiceContext& context)
    : context_(context),
      renewals_{ApplyStall(context.options.election_timeout_micros)},
      others_{ApplyStall(ApplyStall::kTimeoutsBeforeDismissal * context.options.election_timeout_micros)},
      timer_(context.scheduler) {}

RpcMethod Dismissal::Guard(std::string_view name, RpcMethod method) {
  if (!std::ranges::contains(kDismissedMethods, name)) return method;
  Line& line = name.ends_with("/LeaseKeepAlive") ? renewals_ : others_;
  if (const auto* const unary = std::get_if<RpcUnary>(&method)) {
    return RpcUnary([this, &line, inner = *unary](std::string_view request, std::shared_ptr<RpcCall> call) {
      Keep(line, call);
      inner(request, std::move(call));
    });
  }
  return RpcBegin([this, &line, inner = std::get<RpcBegin>(method)](std::shared_ptr<RpcCall> call) {
    Keep(line, call);
    return inner(std::move(call));
  });
}

void Dismissal::Keep(Line& line, const std::shared_ptr<RpcCall>& call) {
  line.calls.Add(call, context_.clock.ReadMonotonic().micros);
  if (!timer_.is_set()) PollLater();
}

void Dismissal::PollLater() {
  const int64_t interval = context_.options.poll_micros() / 2 + 1;
  timer_.Set(interval, [this, interval] {
    for (Line* const line : {&renewals_, &others_}) {
      if (context_.consensus != nullptr) line->stall.Poll(*context_.consensus, interval, context_.machine.pauses());
      if (!line->stall.is_stalled()) continue;
      // A new call may stay for a while. A client that knows no other member then renews its leases through this one,
      // and does not retry in a tight loop. etcd's clients would not resume a watch that ended with kNoLeader.
      line->calls.FinishUpTo(
          context_.clock.ReadMonotonic().micros - context_.options.election_timeout_micros,
          Explained(kvsm::Error::kUnhealthy, "this member cannot apply entries; use another member"));
    }
    if (renewals_.calls.HasOpen() || others_.calls.HasOpen()) PollLater();
  });
}

}  // namespace lockstep::server
