#include "runtime/limits/admission_queue.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/check.h"

namespace lockstep::runtime {
namespace {

// A request costs its bytes plus this number. On slow disks and links that falls, down to the minimum, because a thread
// can then work on more requests within one round trip.
constexpr int64_t kRequestCost = 16 << 10;
constexpr int64_t kRequestCostMin = 1 << 10;
// The window falls below half of its usual size only if callers give up, and never below this many small requests.
constexpr int64_t kRequestsMin = 4;
// The target latency is three times that of an idle cluster, plus this fraction of the election timeout.
constexpr int64_t kTargetsPerElectionTimeout = 25;
// This many losses in a row close the window, and one loss lets this many of a source's latest deadlines go first.
constexpr uint64_t kWastedMax = 16;
constexpr size_t kWaitersPerTask = 1000;
// A write in flight exists this many times beside its request: as a command, as a record of the log, and as a message.
constexpr size_t kCopies = 3;
// The copies may take this fraction of their account's scale even while memory is short.
constexpr size_t kCopiesDivisor = 4;

}  // namespace

AdmissionQueue::Place::Place(AdmissionQueue& queue, const Request& request, int64_t deadline_micros, int64_t now)
    : queue_(queue),
      is_alive_(queue.lifetime_.alive()),
      request_(request),
      deadline_micros_(deadline_micros),
      started_micros_(now),
      cost_(queue.CostOf(request)) {
  queue.in_flight_ += cost_;
  queue.bytes_in_turn_ += request.bytes;
  ++queue.places_;
  queue.copies_.Set(queue.copies_.bytes() + kCopies * request.logged_bytes);
}

void AdmissionQueue::Place::Finish(bool is_delivered) {
  const std::shared_ptr<const bool> is_alive = std::exchange(is_alive_, nullptr);
  if (is_alive != nullptr && *is_alive) queue_.Finish(*this, is_delivered);
}

AdmissionQueue::AdmissionQueue(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros,
                               int64_t usual_window, bool is_fixed)
    : clock_(clock),
      election_timeout_micros_(election_timeout_micros),
      usual_window_(std::max(kRequestsMin, usual_window) * kRequestCost),
      is_fixed_(is_fixed),
      window_(usual_window_),
      idle_latency_micros_(election_timeout_micros),
      resume_timer_(scheduler),
      expiry_timer_(scheduler) {}

void AdmissionQueue::ChargeTo(std::shared_ptr<MemoryBudget> memory) {
  LOCKSTEP_CHECK(is_idle());
  copies_ = MemoryCharge(memory, Account::kWork);
  memory_ = std::move(memory);
}

int64_t AdmissionQueue::target_micros() const { return election_timeout_micros_ / kTargetsPerElectionTimeout + 1; }

int64_t AdmissionQueue::CostOf(const Request& request) const {
  const int64_t factor = is_fixed_ || !knows_idle_latency_ ? 1 : 1 + idle_latency_micros_ / target_micros();
  return std::max(kRequestCostMin, kRequestCost / factor) + static_cast<int64_t>(request.bytes);
}

void AdmissionQueue::SetIdleLatency(int64_t micros) {
  // A clock may step back within its error bound.
  idle_latency_micros_ = std::max<int64_t>(0, micros);
  knows_idle_latency_ = true;
}

AdmissionQueue::Turn AdmissionQueue::TryEnter(const Request& request) {
  const int64_t now = this->now();
  if (is_idle() && now - last_finish_micros_ >= election_timeout_micros_) {
    window_ = proven_window_ = usual_window_;
    wasted_in_a_row_ = 0;
    earned_bytes_ = 0;
  }
  // Sources without waiting requests may use an eighth of the window out of turn.
  const bool overtakes = !lines_.empty() && overtaking_ + CostOf(request) <= window_ / 8 &&
                         !lines_.contains(request.source) && request.bytes_ahead_max == SIZE_MAX;
  const bool is_full = in_flight_ >= window_ || HasTooMuchAhead(request);
  if (!overtakes && (is_full || !lines_.empty())) return nullptr;
  const bool is_probe = lines_.empty() && places_ < kRequestsMin;
  Turn turn = std::make_shared<Place>(*this, request, now + request.timeout_micros, now);
  turn->is_probe_ = is_probe;
  turn->overtakes_ = overtakes;
  if (overtakes) {
    overtaking_ += turn->cost_;
    bytes_in_turn_ -= request.bytes;
  }
  return turn;
}

void AdmissionQueue::Wait(const Request& request, Resume resume) {
  const auto [at, is_new] = lines_.try_emplace(request.source);
  Line& line = at->second;
  if (is_new) line.rank = ranks_.emplace(ranks_.empty() ? 0 : ranks_.begin()->first, request.source);
  const int64_t deadline = now() + request.timeout_micros;
  line.waiters.emplace_hint(line.waiters.end(), request.is_ordered ? 0 : deadline,
                            Waiter{request, deadline, std::move(resume)});
  ++waiting_;
  if (expiry_timer_.is_set()) return;
  expiry_timer_.Set(target_micros(), [this] { Expire(); });
}

void AdmissionQueue::ReleasePlaces() {
  lifetime_.Renew();
  in_flight_ = overtaking_ = 0;
  bytes_in_turn_ = places_ = 0;
  copies_.Set(0);
  ResumeWaitersSoon();
}

bool AdmissionQueue::HasTooMuchAhead(const Request& request) const {
  if (bytes_in_turn_ > earned_bytes_ && bytes_in_turn_ - earned_bytes_ > request.bytes_ahead_max) return true;
  return memory_ != nullptr && copies_.bytes() > memory_->scale(Account::kWork) / kCopiesDivisor &&
         memory_->is_short(Account::kWork);
}

void AdmissionQueue::Finish(const Place& place, bool is_delivered) {
  const int64_t cost = place.cost_;
  const int64_t now = last_finish_micros_ = this->now();
  const int64_t latency = now - place.started_micros_;
  is_delivered = is_delivered && (place.request_.is_patient || now < place.deadline_micros_);
  if (is_delivered) {
    last_delivery_micros_ = now;
    last_latency_micros_ = latency;
    // The estimate rises gradually, because one probe may have met an election. Any request can lower it.
    SetIdleLatency(std::min(latency, place.is_probe_ ? 2 * idle_latency_micros_ + 1000 : idle_latency_micros_));
  } else {
    CountLoss(place.request_.source);
  }
  if (const Request& request = place.request_; request.bytes_ahead_max != SIZE_MAX) {
    if (!is_delivered || latency > request.prompt_micros) {
      earned_bytes_ -= std::min(earned_bytes_, request.bytes / 2);
    } else if (!lines_.empty()) {
      earned_bytes_ = std::min(earned_bytes_ + request.bytes, static_cast<size_t>(usual_window_ / 2));
    }
  }
  const bool is_slow = latency > 3 * idle_latency_micros_ + target_micros();
  if (is_delivered && !is_slow) {
    window_ = proven_window_ = std::max(window_, proven_window_);
  } else if (is_delivered && window_ >= proven_window_) {
    proven_window_ = 0;
  }
  // Neither one impatient caller, nor requests that had spent their time elsewhere, may close the window on the others.
  const bool is_wasted = !is_delivered && latency > place.request_.timeout_micros / 4;
  wasted_in_a_row_ = is_delivered ? 0 : wasted_in_a_row_ + (is_wasted ? 1 : 0);
  if (is_wasted && wasted_in_a_row_ > kWastedMax) {
    window_ = std::max(kRequestsMin * CostOf({}), std::min(window_, 2 * in_flight_) - cost);
  } else if (is_slow && window_ > usual_window_ / 2) {
    window_ = std::max(usual_window_ / 2, window_ - cost / 2);
  } else if (is_delivered && !is_slow && !is_fixed_ && !lines_.empty() &&
             latency <= place.request_.timeout_micros / 4) {
    window_ += cost / 2;
  } else if (is_delivered && !is_slow && window_ < usual_window_) {
    // The latency is that of the disks and links, however large a part of the timeout it is.
    window_ += cost;
  }
  Vacate(place);
  ResumeWaitersSoon();
}

void AdmissionQueue::Vacate(const Place& place) {
  in_flight_ -= place.cost_;
  --places_;
  if (place.overtakes_) overtaking_ -= place.cost_;
  if (!place.overtakes_) bytes_in_turn_ -= place.request_.bytes;
  copies_.Set(copies_.bytes() - kCopies * place.request_.logged_bytes);
  LOCKSTEP_CHECK(0 <= overtaking_ && overtaking_ <= in_flight_ && (places_ == 0) == (in_flight_ == 0));
}

void AdmissionQueue::CountLoss(uint64_t source) {
  const auto at = lines_.find(source);
  if (at != lines_.end()) at->second.newest_first = std::min(at->second.newest_first + kWastedMax, kWaitersPerTask);
}

void AdmissionQueue::ResumeWaitersSoon() {
  if (!lines_.empty() && in_flight_ < window_ && !resume_timer_.is_set()) {
    resume_timer_.Set(0, [this] { ResumeWaiters(); });
  }
}

void AdmissionQueue::ResumeWaiters() {
  const int64_t now = this->now();
  size_t yields_left = lines_.size() - std::min<size_t>(lines_.size(), 1);
  for (size_t taken = 0; taken < kWaitersPerTask && !lines_.empty() && in_flight_ < window_; ++taken) {
    const uint64_t source = ranks_.begin()->second;
    Line& line = lines_.at(source);
    // Many sources with one request each would otherwise all be served too late.
    const Waiter& newest = line.waiters.rbegin()->second;
    const int64_t half_micros = newest.request.timeout_micros / 2;
    const int64_t needed_micros = now - last_delivery_micros_ > half_micros ? half_micros : 2 * last_latency_micros_;
    if (yields_left > 0 && !newest.request.is_patient &&
        newest.deadline_micros - now < std::min(needed_micros, half_micros)) {
      --yields_left;
      const int64_t last_rank = ranks_.rbegin()->first;
      ranks_.erase(line.rank);
      line.rank = ranks_.emplace(last_rank, source);
      continue;
    }
    auto next = line.waiters.begin();
    const Waiter& first = next->second;
    if (line.newest_first > 0 && !first.request.is_ordered &&
        (!first.request.is_patient || now < first.deadline_micros)) {
      --line.newest_first;
      next = std::prev(line.waiters.end());
    }
    const bool has_expired = HasExpired(next->second, now);
    if (!has_expired) {
      // The next request that finishes resumes the waiters.
      if (HasTooMuchAhead(next->second.request)) return;
      auto rank = ranks_.extract(line.rank);
      rank.key() += CostOf(next->second.request);
      line.rank = ranks_.insert(std::move(rank));
    }
    const Waiter waiter = Take(source, line, next);
    const Turn turn =
        has_expired ? nullptr : std::make_shared<Place>(*this, waiter.request, waiter.deadline_micros, now);
    if (turn != nullptr) turn->is_probe_ = window_ <= kRequestsMin * CostOf({});
    if (waiter.resume(turn)) continue;
    CountLoss(source);
    // A request that has not started says nothing about the window.
    if (turn != nullptr && std::exchange(turn->is_alive_, nullptr) != nullptr) Vacate(*turn);
  }
  ResumeWaitersSoon();
}

bool AdmissionQueue::HasExpired(const Waiter& waiter, int64_t now) const {
  const Request& request = waiter.request;
  if (request.is_patient) return now >= waiter.deadline_micros && now - last_delivery_micros_ >= request.timeout_micros;
  const int64_t early_micros = std::min(2 * last_latency_micros_ + target_micros(), request.timeout_micros / 2);
  return now >= waiter.deadline_micros - (request.is_ordered ? early_micros : 0);
}

void AdmissionQueue::Expire() {
  const int64_t now = this->now();
  std::vector<Waiter> expired;
  for (auto at = lines_.begin(); at != lines_.end();) {
    const uint64_t source = at->first;
    Line& line = (at++)->second;
    for (size_t left = line.waiters.size(); left > 0 && HasExpired(line.waiters.begin()->second, now); --left) {
      CountLoss(source);
      expired.push_back(Take(source, line, line.waiters.begin()));
    }
  }
  if (!lines_.empty()) expiry_timer_.Set(target_micros(), [this] { Expire(); });
  if (!expired.empty()) ResumeWaitersSoon();
  for (const Waiter& waiter : expired) waiter.resume(nullptr);
}

AdmissionQueue::Waiter AdmissionQueue::Take(uint64_t source, Line& line, std::multimap<int64_t, Waiter>::iterator at) {
  Waiter waiter = std::move(line.waiters.extract(at).mapped());
  --waiting_;
  if (!line.waiters.empty()) return waiter;
  ranks_.erase(line.rank);
  lines_.erase(source);
  LOCKSTEP_CHECK(ranks_.size() == lines_.size() && lines_.empty() == (waiting_ == 0));
  return waiter;
}

}  // namespace lockstep::runtime
