#include "server/etcd/service/admission_queue.h"

#include <algorithm>
#include <utility>

#include "server/etcd/service/errors.h"

namespace lockstep::runtime {
namespace {

// A write costs its bytes plus this number.
constexpr int64_t kWriteCost = 16 << 10;
// The window falls below its usual size only if callers give up, so that slow disks and links still get large batches.
constexpr int64_t kWindowUsual = 512 * kWriteCost;
constexpr int64_t kWindowMin = 4 * kWriteCost;
// The target latency is twice that of an idle cluster, plus this fraction of the election timeout.
constexpr int64_t kTargetsPerElectionTimeout = 10;
constexpr uint64_t kWastedWritesMax = 16;
constexpr size_t kQuietLineMax = 32;
constexpr size_t kLineMax = 1 << 17;
constexpr uint64_t kWaitersPerTask = 1000;

}  // namespace

AdmissionQueue::AdmissionQueue(const Clock& clock, Scheduler& scheduler, const ServiceOptions& options)
    : clock_(clock),
      options_(options),
      window_(std::max(kWindowMin, static_cast<int64_t>(options.Threshold(kWindowUsual)))),
      idle_latency_micros_(options.election_timeout_micros),
      timer_(scheduler) {}

AdmissionQueue::Ticket AdmissionQueue::MakeTicket(const RpcCall& call, size_t bytes) const {
  const int64_t cost = kWriteCost + static_cast<int64_t>(bytes);
  const RpcMetadata& metadata = call.metadata();
  return {.cost = cost,
          .timeout_micros = metadata.timeout_micros.value_or(2 * options_.request_timeout_micros),
          .since_micros = clock_.ReadMonotonic().micros,
          .is_probe = lines_.empty() && in_flight_ < kWindowMin,
          .overtakes = !lines_.empty() && overtaking_ + cost <= window_ / 8 && !lines_.contains(metadata.connection)};
}

bool AdmissionQueue::TryStart(const Ticket& ticket) {
  if (ticket.overtakes) {
    overtaking_ += ticket.cost;
  } else if (in_flight_ >= window_ || !lines_.empty()) {
    return false;
  }
  in_flight_ += ticket.cost;
  return true;
}

// The limit here is lower than that in StartWaiters, so that most refusals come at once. A long line absorbs a burst,
// but under lasting overload it only adds delay.
bool AdmissionQueue::MayWait(const RpcCall& call, const Ticket& ticket) {
  const auto line = lines_.find(call.metadata().connection);
  if (line == lines_.end()) return true;
  const int64_t delay = busy_micros_ - line->second.front().busy_micros;
  const bool is_flooding = ticket.since_micros < overloaded_until_micros_ && line->second.size() > kQuietLineMax;
  const int64_t delay_max = ticket.timeout_micros / (is_flooding ? 32 : 4);
  if (delay <= delay_max && line->second.size() < kLineMax) return true;
  overloaded_until_micros_ = ticket.since_micros + options_.election_timeout_micros;
  return false;
}

void AdmissionQueue::Wait(std::shared_ptr<RpcCall> call, const Ticket& ticket,
                          std::function<void(const Ticket&)> start) {
  std::deque<Waiter>& line = lines_[call->metadata().connection];
  line.push_back({std::move(call), ticket, std::move(start), busy_micros_});
}

void AdmissionQueue::Finish(const Ticket& ticket, bool is_delivered) {
  const int64_t now = clock_.ReadMonotonic().micros;
  const int64_t latency = now - ticket.since_micros;
  const int64_t gap = std::min(latency, now - std::exchange(last_finish_micros_, now));
  busy_micros_ += std::clamp<int64_t>(gap, 0, options_.election_timeout_micros / 2);
  // The estimate rises gradually, because one probe may have met an election.
  if (ticket.is_probe && is_delivered) idle_latency_micros_ = std::min(latency, idle_latency_micros_ * 5 / 4 + 1000);
  const bool is_slow =
      latency > 2 * idle_latency_micros_ + options_.election_timeout_micros / kTargetsPerElectionTimeout;
  // One impatient caller must not close the window on the others.
  wasted_in_a_row_ = is_delivered ? 0 : wasted_in_a_row_ + 1;
  if (wasted_in_a_row_ > kWastedWritesMax) {
    window_ = std::max(kWindowMin, std::min(window_, 2 * in_flight_) - ticket.cost);
  } else if (is_slow && window_ > kWindowUsual) {
    window_ -= ticket.cost / 2;
  } else if (is_delivered && !lines_.empty() && latency <= ticket.timeout_micros / 4) {
    window_ += ticket.cost / 2;
  }
  in_flight_ -= ticket.cost;
  if (ticket.overtakes) overtaking_ -= ticket.cost;
  if (!lines_.empty() && !timer_.is_set()) timer_.Set(0, [this] { StartWaiters(); });
}

void AdmissionQueue::StartWaiters() {
  const int64_t now = clock_.ReadMonotonic().micros;
  for (uint64_t taken = 0; !lines_.empty() && in_flight_ < window_; ++taken) {
    if (taken == options_.Threshold(kWaitersPerTask)) return timer_.Set(0, [this] { StartWaiters(); });
    auto line = lines_.lower_bound(next_line_);
    if (line == lines_.end()) line = lines_.begin();
    next_line_ = line->first + 1;
    Waiter waiter = std::move(line->second.front());
    line->second.pop_front();
    if (line->second.empty()) lines_.erase(line);
    if (waiter.call->ended()) continue;
    const bool has_expired = now - std::exchange(waiter.ticket.since_micros, now) >= waiter.ticket.timeout_micros;
    if (has_expired || busy_micros_ - waiter.busy_micros > waiter.ticket.timeout_micros / 2) {
      waiter.call->Finish(StatusOf(kvsm::Error::kTooManyRequests));
      continue;
    }
    in_flight_ += waiter.ticket.cost;
    waiter.start(waiter.ticket);
  }
}

}  // namespace lockstep::runtime
