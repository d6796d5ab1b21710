// This file has the leader's side of RequestRouter: it serves the requests that other nodes have forwarded.
#include <string>
#include <string_view>
#include <utility>

#include "runtime/codec/hello.h"
#include "server/common/request_router.h"

namespace lockstep::server {

RpcStatus RequestRouter::RefusalOfRelease(NodeId peer) {
  return {RpcCode::kFailedPrecondition, "lockstep: " + runtime::DescribeUnsupportedRelease("node " + ToString(peer))};
}

// If this node cannot tell the outcome of a bound request, it does not reply. The source finds it in its own log.
void RequestRouter::Serve(const LeaderRequest& request, const PeerCalls::Source& source) {
  if (source.term == 0 && !(request.method.empty() && protocol_.KeepsOrder(request.kind))) {
    return Reply(source, {.status = RefusalOfRelease(source.node), .body = {}});
  }
  const bool accepts = source.term == 0 ? leads() : LeadsIn(source.term) && accepted_.Accept(source);
  if (!accepts) return Reply(source, {.not_leader = true, .status = {}, .body = {}});
  if (!request.method.empty()) {
    return protocol_.CallForwarded(request, [this, source](const RpcStatus& status, std::string_view response) {
      if (Is(status, RequestError::kLeaderFailed) || Is(status, RequestError::kStopped)) return;
      Reply(source, {.not_leader = Is(status, RequestError::kLeaderChanged),
                     .status = status,
                     .body = runtime::SharedBytes(std::string(response))});
    });
  }
  if (const auto refusal = protocol_.RefuseForwarded(request.kind)) return Reply(source, *refusal);
  const auto proposed = Propose(
      request, [this, source, kind = request.kind, bytes_max = request.reply_bytes_max](runtime::Answer answer) {
        --proposals_;
        if (answer.status.ok()) {
          return Reply(source, protocol_.AdmitReply(kind, runtime::SharedBytes(std::move(answer.reply)),
                                                    ReplyRoute::kToFollower, bytes_max));
        }
        if (source.term != 0 && absl::IsUnknown(answer.status)) return;
        Reply(source, {.not_leader = source.term != 0 || MayRetry(answer),
                       .status = options_.status_of(ErrorOf(answer)),
                       .body = {}});
      });
  if (proposed.ok()) return;
  const RequestError error = ErrorOf(proposed.status());
  Reply(source, {.not_leader = error != RequestError::kTooLarge, .status = options_.status_of(error), .body = {}});
}

void RequestRouter::Reply(const PeerCalls::Source& source, const LeaderReply& reply) {
  if (reply.not_leader) accepted_.Release(source);
  peers_.Reply(source, reply);
}

// Only the leader of the request's term knows whether it has accepted the request.
void RequestRouter::OnWithdrawal(const PeerCalls::Source& source) {
  if (LeadsIn(source.term) && accepted_.Withdraw(source)) Reply(source, {.not_leader = true, .status = {}, .body = {}});
}

}  // namespace lockstep::server
