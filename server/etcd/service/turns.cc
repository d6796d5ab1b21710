#include "server/etcd/service/turns.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr int kRestsAfterOthers = 8;

}  // namespace

const kvsm::Slice& Turns::Now() {
  if (!now_.has_value()) {
    rests_left_ = kRestsAfterOthers;
    counted_ = machine_.state();
    now_.emplace(counted_->work());
    next_turn_.Set(0, [this] {
      now_.reset();
      counted_ = nullptr;
    });
  }
  return *now_;
}

void Turns::Later(std::shared_ptr<kvsm::Machine> keys, Step step) {
  const bool may_rest = waiting_.size() == long_;
  waiting_.push_back({std::move(keys), std::move(step)});
  if (may_rest || !go_on_.is_set()) go_on_.Set(0, [this] { GoOn(); });
}

void Turns::GoOn() {
  if (waiting_.empty()) return;
  const std::shared_ptr<kvsm::Machine> counted = waiting_.front().counted;
  const kvsm::Slice slice(counted->work());
  while (!waiting_.empty() && waiting_.front().counted == counted && !slice.is_over()) {
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    if (first.slices == kLongSlices) --long_;
    // Each in its turn: what is not done goes behind the others.
    if (first.step(slice)) {
      first.slices = std::min(first.slices + 1, kLongSlices);
      if (first.slices == kLongSlices) ++long_;
      waiting_.push_back(std::move(first));
    }
    counted->work().Spend(1);
  }
  if (!waiting_.empty()) go_on_.Set(RestMicros(), [this] { GoOn(); });
}

int64_t Turns::RestMicros() {
  const kvsm::Machine& keys = *machine_.state();
  if (std::exchange(revision_, keys.revision()) != keys.revision()) rests_left_ = kRestsAfterOthers;
  if (rests_left_ == 0 || waiting_.size() > long_) return 0;
  --rests_left_;
  return RestOf(keys.work());
}

}  // namespace lockstep::runtime
