#include "server/etcd/service/range_stream.h"

#include <utility>
#include <vector>

#include "server/etcd/service/admit_call.h"
#include "server/etcd/service/request_checks.h"

namespace lockstep::server {
namespace {

using etcdserverpb::RangeRequest;
using kvsm::Error;

constexpr size_t kUnsentBytesMax = 1 << 20;

// Returns the reason why `request` cannot be streamed in key order, or null if it can.
const char* WhyNotStreamable(const RangeRequest& request) {
  // Another target sorts in ascending order even if no order is given.
  const bool is_by_key = request.sort_target() == RangeRequest::KEY && request.sort_order() != RangeRequest::DESCEND;
  if (!is_by_key) return "RangeStream does not support custom sort orders";
  const bool is_filtered = request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
                           request.min_create_revision() != 0 || request.max_create_revision() != 0;
  return is_filtered ? "RangeStream does not support revision filters" : nullptr;
}

}  // namespace

void RangeStream::OnMessage(std::string_view message) {
  if (std::exchange(has_request_, true) || !ParseRequest(message, request_, *call_)) return;
  if (const Error error = Check(request_); error != Error::kNone) return Refuse(*call_, error);
  if (const char* const why = WhyNotStreamable(request_)) return call_->Finish({RpcCode::kUnimplemented, why});
  const kvsm::Asker asker = context_.access.Of(*call_);
  const auto begin = [this, asker] { AwaitTurn([this, asker] { Begin(asker); }); };
  if (request_.serializable() && context_.reads.caught_up()) return begin();
  context_.reads.Await(
      lifetime_.Guard([this, begin](const RpcStatus& status) { status.ok() ? begin() : call_->Finish(status); }));
}

void RangeStream::OnProgress() {
  if (query_ != nullptr && turn_ == nullptr && !awaits_turn_) AwaitTurn([this] { ScheduleStep(); });
}

void RangeStream::OnEnded() {
  query_ = nullptr;
  reader_ = nullptr;
  turn_ = nullptr;
}

void RangeStream::AwaitTurn(std::function<void()> run) {
  if (call_->ended()) return;
  awaits_turn_ = true;
  AdmitCall(context_.responses.admission(), context_.options, call_, /*bytes=*/0,
            lifetime_.Guard([this, run = std::move(run)](const runtime::AdmissionQueue::Turn& turn) {
              awaits_turn_ = false;
              turn_ = turn;
              run();
            }));
}

void RangeStream::Begin(const kvsm::Asker& asked) {
  const kvsm::Asker asker = asked.kind == kvsm::Asker::Kind::kNobody ? context_.access.Of(*call_) : asked;
  query_ = std::make_unique<kvsm::Query>(context_.machine.state(), request_, asker, /*holds=*/true);
  reader_ = context_.quota.AddReader([this](const RpcStatus& why) {
    OnEnded();
    call_->Finish(why);
  });
  ScheduleStep();
}

void RangeStream::ScheduleStep() {
  if (query_ == nullptr || std::exchange(is_step_scheduled_, true)) return;
  context_.turns.Later(query_->machine(),
                       [this, alive = lifetime_.alive()](const kvsm::Slice& slice) { return *alive && Step(slice); });
}

bool RangeStream::Step(const kvsm::Slice& slice) {
  is_step_scheduled_ = false;
  runtime::AdmissionQueue::Turn turn = std::move(turn_);
  // Pause while too many bytes are unsent. OnProgress resumes the stream once the client has received some data.
  if (query_ == nullptr || call_->unsent_bytes() >= context_.options.Threshold(kUnsentBytesMax)) return false;
  const bool more = query_->Step(slice);
  if (query_->error() != Error::kNone) {
    Refuse(*call_, query_->error());
    return false;
  }
  kvsm::Encoded pairs = more ? query_->TakePart() : query_->TakeResponse();
  if (!more || pairs.size() > 0) Send(std::move(pairs), !more);
  if (!more) {
    OnEnded();
    call_->Finish({});
    return false;
  }
  turn_ = std::move(turn);
  is_step_scheduled_ = true;
  return true;
}

void RangeStream::Send(kvsm::Encoded pairs, bool is_last) {
  constexpr int kRangeResponse = 1;
  kvsm::Encoded range;
  if (is_last) range.End() += context_.Header(query_->revision());
  range.Append(std::move(pairs));
  kvsm::Encoded message;
  message.AppendField(kRangeResponse, std::move(range));
  Draft draft = context_.responses.DraftStreamed();
  draft.Append(std::move(message));
  call_->SendBare(std::move(draft));
}

}  // namespace lockstep::server
