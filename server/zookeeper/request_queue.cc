#include "server/zookeeper/request_queue.h"

#include <utility>

#include "kvsm/znodes/request.h"

namespace lockstep::zookeeper {
namespace {

using znodes::OpCode;

size_t QueuedBytes(const QueuedRequest& request) { return sizeof(request) + request.body.size(); }

// Returns true if later writes must not be submitted ahead of `request`. That applies to a login, which changes
// the identities that later writes carry, and to an unimplemented request, which closes the connection. It
// also applies to a sync request that still waits for this member to catch up: the reads behind it wait too, and
// would wrongly see a later write that was applied in the meantime.
bool BlocksLaterWrites(const QueuedRequest& request, int64_t last_fresh_sync) {
  return request.op == OpCode::kAuth || (request.op == OpCode::kSync && request.number > last_fresh_sync) ||
         request.op == OpCode::kSasl || request.refusal == znodes::Error::kUnimplemented;
}

}  // namespace

bool QueuedRequest::is_write() const { return refusal == znodes::Error::kOk && znodes::IsWrite(op); }

void RequestQueue::Push(QueuedRequest request) {
  bytes_ += QueuedBytes(request);
  requests_.push_back(std::move(request));
}

void RequestQueue::Pop() {
  if (submitted_ > 0) {
    --submitted_;
    if (!front().is_write()) --passed_reads_;
    passed_bytes_ -= front().response_bytes.value_or(0);
  }
  bytes_ -= QueuedBytes(front());
  requests_.pop_front();
}

void RequestQueue::SubmitWrites(int64_t last_fresh_sync, Submit submit, Window window) {
  size_t passed_bytes = 0;
  for (size_t next = submitted_; next < requests_.size() && !is_closing_; ++next) {
    QueuedRequest& request = requests_[next];
    if (!request.is_write()) {
      // A write may be submitted ahead of a queued read only if an earlier write is in flight. As soon as that earlier
      // write is applied, the connection answers it and runs the reads queued behind it. So the read still runs before
      // the later write is applied.
      const bool is_passable = submitted_ > 0 && window.may_pass_reads && !BlocksLaterWrites(request, last_fresh_sync);
      if (!is_passable || passed_reads_ + next - submitted_ >= kPassedReadsMax) return;
      if (!request.response_bytes.has_value()) request.response_bytes = window.estimate(request);
      passed_bytes += *request.response_bytes;
      if (passed_bytes_ + passed_bytes > kPassedBytesMax) return;
      continue;
    }
    request.turn = window.admit(request, request.body.size() + passed_bytes);
    if (request.turn == nullptr) return;
    request.number = ++last_write_number_;
    request.batch = submit(request);
    passed_bytes_ += std::exchange(passed_bytes, 0);
    passed_reads_ += next - submitted_;
    submitted_ = next + 1;
    is_closing_ = request.op == OpCode::kCloseSession;
  }
}

void RequestQueue::Resubmit(int64_t last_lost_batch, Submit submit) {
  if (submitted_ == 0 || front().batch > last_lost_batch) return;
  for (size_t i = 0; i < submitted_; ++i) {
    if (requests_[i].is_write()) requests_[i].batch = submit(requests_[i]);
  }
}

}  // namespace lockstep::zookeeper
