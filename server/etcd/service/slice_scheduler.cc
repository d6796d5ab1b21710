#include "server/etcd/service/slice_scheduler.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {
namespace {

constexpr int kPausesAfterOthers = 8;

}  // namespace

const kvsm::Slice& SliceScheduler::Now() {
  if (!now_.has_value()) {
    pauses_left_ = kPausesAfterOthers;
    counted_ = machine_.state();
    now_.emplace(counted_->work());
    next_iteration_.Set(0, [this] {
      now_.reset();
      counted_ = nullptr;
    });
  }
  return *now_;
}

void SliceScheduler::Later(std::shared_ptr<kvsm::Machine> keys, Step step) {
  Enqueue({std::move(keys), std::move(step)});
}

void SliceScheduler::Enqueue(Waiting work) {
  const bool may_be_pausing = waiting_.size() == long_;
  const bool is_long = work.slices == kLongSlices;
  if (is_long) ++long_;
  waiting_.push_back(std::move(work));
  if ((may_be_pausing && !is_long) || !run_timer_.is_set()) run_timer_.Set(0, [this] { RunSlice(); });
}

void SliceScheduler::Load(Waiting work, std::function<void()> load) {
  prefetch_(std::move(load), lifetime_.Guard([this, at = loading_.insert(loading_.end(), std::move(work))] {
    Enqueue(std::move(*at));
    loading_.erase(at);
  }));
}

void SliceScheduler::RunSlice() {
  if (waiting_.empty()) return;
  const std::shared_ptr<kvsm::Machine> counted = waiting_.front().counted;
  const kvsm::Slice slice(counted->work());
  while (!waiting_.empty() && waiting_.front().counted == counted && !slice.is_over()) {
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    if (first.slices == kLongSlices) --long_;
    bool has_more = false;
    {
      const kvsm::CacheMisses::Scope scope(counted->work(), prefetch_ != nullptr ? &first.misses : nullptr);
      has_more = first.step(slice);
    }
    if (std::function<void()> load = has_more ? first.misses.TakeLoad() : nullptr) {
      Load(std::move(first), std::move(load));
    } else if (has_more) {
      // Unfinished work goes to the back of the queue (round robin).
      first.slices = std::min(first.slices + 1, kLongSlices);
      if (first.slices == kLongSlices) ++long_;
      waiting_.push_back(std::move(first));
    }
    counted->work().Spend(1);
  }
  if (!waiting_.empty()) run_timer_.Set(PauseMicros(), [this] { RunSlice(); });
}

int64_t SliceScheduler::PauseMicros() {
  const kvsm::Machine& keys = *machine_.state();
  if (std::exchange(revision_, keys.revision()) != keys.revision()) pauses_left_ = kPausesAfterOthers;
  if (pauses_left_ == 0 || waiting_.size() > long_) return 0;
  --pauses_left_;
  return PauseMicrosOf(keys.work());
}

}  // namespace lockstep::server
