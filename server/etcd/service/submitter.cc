#include "server/etcd/service/submitter.h"

#include <algorithm>
#include <utility>

#include "server/etcd/service/admit_call.h"
#include "server/etcd/service/errors.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

// What clients ask for, as they say it; the others are the services' own, or come by CallLeader.
bool IsClients(CommandKind kind) {
  return kind <= CommandKind::kLeaseRevoke || kind == CommandKind::kAlarm || kind == CommandKind::kChangeAuth;
}

// Only the replies to these commands can be large, since they hold keys and values.
bool MayReturnKeys(CommandKind kind) { return kvsm::PlainKind(kind) <= CommandKind::kTxn; }

CommandKind KindOf(const runtime::Command& command) {
  return kvsm::PlainKind(static_cast<CommandKind>(command.bytes.empty() ? 0 : command.bytes.front()));
}

// A batch of ZooKeeper requests has no tag, but may end with any bytes.
std::optional<CommandTag> TagOf(const runtime::Command& command) {
  return KindOf(command) == CommandKind::kZnodes ? std::nullopt : CommandTag::Of(command.bytes);
}

// Compactions take turns of their own. Behind its connection's writes, one would come too late to keep them from
// filling the quota.
constexpr uint64_t kSourceOfCompactions = UINT64_MAX;

// Leaves space for the fields around a forwarded reply.
constexpr uint64_t kForwardedBytesMax = Pieces::kUnfinishedBytesMax - 1024;

Pieces::Limits PiecesLimits(const ServiceOptions& options) {
  constexpr uint64_t kUnfinishedBytesMin = 256 << 20;  // Requests of any allowed size arrive in pieces too.
  return {options.Threshold(Pieces::kPieceBytes),
          std::clamp(3 * options.response_bytes_max, kUnfinishedBytesMin, Pieces::kUnfinishedBytesMax)};
}

void DeliverReply(const Submitter::KeepingDone& done, const RpcStatus& status, const runtime::SharedBytes& bytes) {
  if (!status.ok()) return done(status, {}, {});
  const auto reply = kvsm::DecodeReply(bytes.view());
  if (!reply.has_value()) return done({RpcCode::kInternal, "a reply that no machine gives"}, {}, {});
  done(StatusOf(reply->error), *reply, bytes);
}

Submitter::KeepingDone WithoutBytes(Submitter::Done done) {
  return [done = std::move(done)](const RpcStatus& status, const kvsm::Reply& reply, const runtime::SharedBytes&) {
    done(status, reply);
  };
}

}  // namespace

Submitter::Submitter(runtime::Clock& clock, runtime::Scheduler& scheduler, const runtime::LogClock& log_clock,
                     ResponseBudget& responses, const ServiceOptions& options)
    : scheduler_(scheduler),
      log_clock_(log_clock),
      responses_(responses),
      options_(options),
      admission_(MakeAdmissionQueue(clock, scheduler, options)),
      router_(clock, scheduler, *this,
              {.timeout_micros = options.request_timeout_micros,
               .limits = PiecesLimits(options),
               .batch_max = options.Threshold(RequestRouter::Options().batch_max),
               .status_of = EtcdStatusOf}) {
  admission_.ChargeTo(options.memory);
}

void Submitter::Submit(const kvsm::Asker& asker, CommandKind kind, std::string_view body, Done done) {
  SubmitAndKeep(asker, kind, body, WithoutBytes(std::move(done)));
}

void Submitter::SubmitAsLeader(Term term, const std::optional<CommandTag>& tag, CommandKind kind, std::string_view body,
                               Done done) {
  LeaderRequest request = MakeRequest({}, kind, body);
  request.own_term = term;
  if (tag.has_value()) tag->AppendTo(request.body);
  router_.Route(std::move(request), nullptr, std::bind_front(DeliverReply, WithoutBytes(std::move(done))));
}

void Submitter::SubmitAndKeep(const kvsm::Asker& asker, CommandKind kind, std::string_view body, KeepingDone done) {
  if (IsClients(kind) && body.size() > options_.request_bytes_max) {
    scheduler_.RunAfter(0, [done = std::move(done)] { done(StatusOf(Error::kRequestTooLarge), {}, {}); });
    return;
  }
  router_.Route(MakeRequest(asker, kind, body), nullptr, std::bind_front(DeliverReply, std::move(done)));
}

void Submitter::SubmitFor(const std::shared_ptr<RpcControl>& call, const kvsm::Asker& asker, CommandKind kind,
                          std::string_view body, KeepingDone done, size_t reply_bytes) {
  if (body.size() > options_.request_bytes_max) return call->Finish(StatusOf(Error::kRequestTooLarge));
  if (admission_.lacks_idle_latency() && consensus_ != nullptr)
    admission_.SetIdleLatency(consensus_->headway().latency_micros);
  runtime::AdmissionQueue::Request admission = AdmissionRequestOf(options_, *call, body.size() + reply_bytes);
  admission.logged_bytes = body.size();
  if (kind == CommandKind::kCompact) admission.source = kSourceOfCompactions;
  AdmitCall(admission_, admission, call,
            [this, call, request = MakeRequest(asker, kind, body),
             done = std::move(done)](const runtime::AdmissionQueue::Turn& turn) mutable {
              RouteAdmitted(call, turn, std::move(request), std::move(done));
            });
}

void Submitter::SubmitFor(const std::shared_ptr<RpcControl>& call, const kvsm::Asker& asker, CommandKind kind,
                          std::string_view body, Done done) {
  SubmitFor(call, asker, kind, body, WithoutBytes(std::move(done)));
}

LeaderRequest Submitter::MakeRequest(const kvsm::Asker& asker, CommandKind kind, std::string_view body) const {
  LeaderRequest request{.body = std::string(body)};
  request.reply_bytes_max = std::min<uint64_t>(responses_.limit(), kForwardedBytesMax);
  request.keeps_order = KeepsOrder(static_cast<uint32_t>(kind));
  kvsm::AddAsker(asker, kind, request.body);
  request.kind = static_cast<uint32_t>(kind);
  return request;
}

void Submitter::RouteAdmitted(const std::shared_ptr<RpcControl>& call, const runtime::AdmissionQueue::Turn& turn,
                              LeaderRequest request, KeepingDone done) {
  auto routed = [call, turn, done = std::move(done)](const RpcStatus& status, const runtime::SharedBytes& bytes) {
    turn->Finish(/*is_delivered=*/status.ok() && !call->ended());
    DeliverReply(done, status, bytes);
  };
  router_.Route(std::move(request), nullptr, std::move(routed), call.get());
}

void Submitter::CallLeader(const kvsm::Asker& asker, std::string method, std::string_view request, CallDone done) {
  if (request.size() > options_.request_bytes_max) {
    scheduler_.RunAfter(0, [done = std::move(done)] { done(StatusOf(Error::kRequestTooLarge), ""); });
    return;
  }
  router_.Route(
      {.method = std::move(method), .body = std::string(request), .user = asker.user, .user_since = asker.since},
      [this, asker](const LeaderRequest& call, CallDone call_done) {
        local_call_(asker, call.method, call.body, std::move(call_done));
      },
      [done = std::move(done)](const RpcStatus& status, const runtime::SharedBytes& response) {
        done(status, response.view());
      });
}

// A write that the snapshot covers, and whose reply was lost, waits until its timeout. It must not hold up later ones.
void Submitter::OnRestored() {
  router_.OnRestored();
  admission_.ReleasePlaces();
}

bool Submitter::MayAwait(const runtime::Command& command) const {
  return router_.MayAwait(command.term, TagOf(command));
}

void Submitter::OnApplied(const runtime::Command& command, std::string& reply) {
  if (const std::optional<CommandTag> tag = TagOf(command); router_.Awaits(tag)) {
    // Copying a long reply would hold up the event loop.
    const bool takes = MayReturnKeys(KindOf(command)) && reply.size() > options_.Threshold(Pieces::kPieceBytes);
    const runtime::SharedBytes own(takes ? std::exchange(reply, {}) : std::string(reply));
    if (takes) kvsm::EncodeReply(Error::kResponseOmitted, kvsm::DecodeReply(own.view())->revision, reply);
    router_.OnOwnApplied(*tag, own);
  }
  router_.OnApplied(command.term);
}

runtime::SharedBytes Submitter::EncodeCommand(const LeaderRequest& request) {
  return runtime::SharedBytes(kvsm::EncodeCommand(static_cast<CommandKind>(request.kind),
                                                  log_clock_.Millis(consensus_->state()), request.body));
}

// Counts the reply against the budget. If it was omitted or is too large, the status says what the command did.
LeaderReply Submitter::AdmitReply(uint32_t raw_kind, runtime::SharedBytes bytes, RequestRouter::ReplyRoute route,
                                  uint64_t bytes_max) {
  if (route == RequestRouter::ReplyRoute::kLocal) bytes_max = responses_.limit();
  if (route == RequestRouter::ReplyRoute::kFromLeader) bytes_max = responses_.WriteRoom();
  if (route == RequestRouter::ReplyRoute::kToFollower && bytes_max == 0) bytes_max = kForwardedBytesMax;
  const auto kind = static_cast<CommandKind>(raw_kind);
  const auto reply = MayReturnKeys(kind) ? kvsm::DecodeReply(bytes.view()) : std::nullopt;
  if (reply.has_value() && (reply->error == Error::kResponseOmitted || reply->body.size() > bytes_max)) {
    return {.status = responses_.Omitted(kind, *reply, std::min<size_t>(bytes_max, responses_.limit())), .body = {}};
  }
  return {.status = {}, .body = responses_.Count(std::move(bytes))};
}

// The ZooKeeper server takes an overtaken batch for lost, and sends it again.
bool Submitter::KeepsOrder(uint32_t kind) const { return static_cast<CommandKind>(kind) == CommandKind::kZnodes; }

std::optional<LeaderReply> Submitter::RefuseForwarded(uint32_t kind) {
  const RpcStatus refusal = forwarded_check_ ? forwarded_check_(static_cast<CommandKind>(kind)) : RpcStatus();
  if (refusal.ok()) return std::nullopt;
  // A leader that is new, or whose disk is slow, may not have applied the entry that allows the command yet, so the
  // follower retries.
  const bool is_current = consensus_ != nullptr && log_clock_.is_running(consensus_->state()) &&
                          consensus_->state().applied_index == consensus_->state().commit_index;
  return LeaderReply{.not_leader = !is_current, .status = refusal, .body = {}};
}

void Submitter::CallForwarded(const LeaderRequest& request, CallDone done) {
  kvsm::Asker asker;
  if (!request.user.empty()) asker = {kvsm::Asker::Kind::kUser, request.user, request.user_since};
  local_call_(asker, request.method, request.body, std::move(done));
}

void Submitter::FinishCall(std::string_view method, const runtime::SharedBytes& bytes, CallDone done) {
  const auto finish = [&](const RpcStatus& status, const kvsm::Reply& reply, const runtime::SharedBytes&) {
    status.ok() ? finish_(method, reply, std::move(done)) : done(status, "");
  };
  DeliverReply(finish, {}, bytes);
}

}  // namespace lockstep::server
