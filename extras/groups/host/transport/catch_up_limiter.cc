#include "extras/groups/host/transport/catch_up_limiter.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {
namespace {

// A leader that needs the waiting replica for its quorum steps down, and its successor begins the snapshot again. The
// time slices therefore grow until one holds the whole transfer.
constexpr int kDoublingsMax = 6;

}  // namespace

CatchUpLimiter::CatchUpLimiter(const Clock& clock, Scheduler& scheduler, const CatchUpOptions& options,
                               OnChanged on_changed)
    : clock_(clock), options_(options), on_changed_(std::move(on_changed)), timer_(scheduler) {}

void CatchUpLimiter::Request(uint64_t group) {
  if (holders_.contains(group)) return;
  if (requested_micros_.insert_or_assign(group, now_micros()).second) order_.push_back(group);
  GrantFreeSlots();
}

void CatchUpLimiter::RecordProgress(uint64_t group) {
  if (const auto at = holders_.find(group); at != holders_.end()) at->second.progress_micros = now_micros();
}

void CatchUpLimiter::Release(uint64_t group) {
  doublings_.erase(group);
  if (requested_micros_.erase(group) != 0) std::erase(order_, group);
  if (holders_.erase(group) != 0) GrantFreeSlots();
}

void CatchUpLimiter::GrantFreeSlots() {
  const int64_t now = now_micros();
  while (holders_.size() < options_.groups_max && !order_.empty()) {
    const uint64_t group = order_.front();
    order_.pop_front();
    if (now - requested_micros_.extract(group).mapped() > options_.stall_micros) continue;
    holders_[group] = {now, now};
    on_changed_(group, true);
  }
  if (holders_.empty() || timer_.is_set()) return;
  timer_.Set(std::max<int64_t>(1, std::min(options_.stall_micros, options_.time_slice_micros) / 4),
             [this] { Expire(); });
}

void CatchUpLimiter::Expire() {
  const int64_t now = now_micros();
  std::erase_if(order_, [this, now](uint64_t group) {
    return now - requested_micros_.at(group) > options_.stall_micros && requested_micros_.erase(group) != 0;
  });
  size_t unserved = order_.size();
  for (auto at = holders_.begin(); at != holders_.end();) {
    const auto [group, slot] = *at;
    const bool has_stalled = now - slot.progress_micros >= options_.stall_micros;
    int& doublings = doublings_[group];
    const bool must_yield = unserved > 0 && (now - slot.granted_micros) >> doublings >= options_.time_slice_micros;
    if (!has_stalled && !must_yield) {
      ++at;
      continue;
    }
    doublings = has_stalled ? 0 : std::min(doublings + 1, kDoublingsMax);
    if (unserved > 0) --unserved;
    at = holders_.erase(at);
    on_changed_(group, false);
  }
  GrantFreeSlots();
}

}  // namespace lockstep::runtime
