// This file passes a client's call through an AdmissionQueue.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ADMIT_CALL_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ADMIT_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "runtime/limits/admission_queue.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/options.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

inline runtime::AdmissionQueue MakeAdmissionQueue(const runtime::Clock& clock, runtime::Scheduler& scheduler,
                                                  const ServiceOptions& options) {
  return {clock, scheduler, options.poll_micros(),
          static_cast<int64_t>(options.Threshold(runtime::AdmissionQueue::kUsualWindow))};
}

// Describes `call`, whose request has `bytes`, to a queue.
inline runtime::AdmissionQueue::Request AdmissionRequestOf(const ServiceOptions& options, const RpcControl& call,
                                                           size_t bytes) {
  const RpcMetadata& metadata = call.metadata();
  return {.source = metadata.connection,
          .bytes = bytes,
          .timeout_micros = metadata.timeout_micros.value_or(2 * options.request_timeout_micros),
          .is_patient = !metadata.timeout_micros.has_value()};
}

// Calls `start` with the turn of `call`, now or later. If the call ends or expires first, `start` is destroyed instead.
template <typename Start>
void AdmitCall(runtime::AdmissionQueue& queue, const runtime::AdmissionQueue::Request& request,
               const std::shared_ptr<RpcControl>& call, Start start) {
  if (const runtime::AdmissionQueue::Turn turn = queue.TryEnter(request)) return start(turn);
  call->OnWait();
  queue.Wait(request, [call, start = std::move(start)](const runtime::AdmissionQueue::Turn& turn) mutable {
    if (turn == nullptr) {
      call->Finish(call->metadata().timeout_micros.has_value()
                       ? RpcStatus{RpcCode::kDeadlineExceeded, "context deadline exceeded"}
                       : StatusOf(kvsm::Error::kTimeout));
    }
    if (call->ended()) return false;
    call->OnWaitEnded(/*has_started=*/true);
    start(turn);
    return true;
  });
}

template <typename Start>
void AdmitCall(runtime::AdmissionQueue& queue, const ServiceOptions& options, const std::shared_ptr<RpcControl>& call,
               size_t bytes, Start start) {
  AdmitCall(queue, AdmissionRequestOf(options, *call, bytes), call, std::move(start));
}

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ADMIT_CALL_H_
