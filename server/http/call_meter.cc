#include "server/http/call_meter.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep::server {

void CallMeter::Begin(HttpService& service, const std::string& method, const RpcMetadata& metadata) {
  auto& [name, counted] = *service.counters.methods.try_emplace(method).first;
  service_ = &service;
  counted_ = &counted;
  method_ = name;
  metadata_ = &metadata;
  ++counted.begun;
  begun_micros_ = sampled_micros_ = service.clock.ReadMonotonic().micros;
  position_ = service.counters.open.size();
  service.counters.open.push_back(this);
}

void CallMeter::OnRequest() {
  if (counted_ != nullptr) ++counted_->received_messages;
  is_waiting_ = false;
}

void CallMeter::OnResponse() {
  if (counted_ != nullptr) ++counted_->sent_messages;
}

void CallMeter::OnRefused(const RpcStatus& status) {
  if (service_ != nullptr) service_->counters.Count(status);
}

void CallMeter::Finish(RpcCode code) {
  if (counted_ == nullptr || is_finished_) return;
  Sample(service_->clock.ReadMonotonic().micros);
  is_finished_ = true;
  ++counted_->ended[static_cast<size_t>(code)];
  counted_->took.Add(micros());
}

void CallMeter::Close(const RpcStatus& status) {
  Finish(status.code);
  if (position_ != kUntracked && service_->counters.on_closed) service_->counters.on_closed(*this, status);
  // A client ends a lasting call by cancelling it, or with its deadline.
  if (position_ == kUntracked && !status.ok() && status.code != RpcCode::kCancelled &&
      status.code != RpcCode::kDeadlineExceeded)
    OnRefused(status);
  Untrack();
}

void CallMeter::Untrack() {
  if (position_ == kUntracked) return;
  std::vector<CallMeter*>& open = service_->counters.open;
  open[position_] = open.back();
  open.back()->position_ = position_;
  open.pop_back();
  position_ = kUntracked;
}

void CallMeter::Sample(int64_t now_micros) {
  if (now_micros <= sampled_micros_) return;
  phase_micros_[static_cast<size_t>(phase())] += now_micros - std::exchange(sampled_micros_, now_micros);
}

CallPhase CallMeter::phase() const {
  if (is_finished_) return CallPhase::kSending;
  if (is_waiting_) return CallPhase::kWaiting;
  return is_executing_ ? CallPhase::kApplying : service_->counters.bottleneck;
}

CallPhase CallMeter::longest_phase() const {
  return static_cast<CallPhase>(std::ranges::max_element(phase_micros_) - phase_micros_.begin());
}

}  // namespace lockstep::server
