#include "server/etcd/service/garbage_collector.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {
namespace {

constexpr int64_t kFirstStepMicros = 1000;
constexpr int64_t kPauseMicrosMin = 400;
constexpr int64_t kPauseMicrosMax = 20'000;
constexpr int64_t kPausePerStep = 5;
constexpr int64_t kRetryMicros = 100'000;
// The member counts as busy for this long after a write, and then collects garbage more slowly.
constexpr int64_t kBusyMicros = 20'000;
// Once the store has grown by the first amount during a collection, each growth by the second adds a step.
constexpr int64_t kUnpacedBytes = 4 << 20;
constexpr int64_t kBytesPerStep = 32 << 10;

}  // namespace

void GarbageCollector::WakeUp() {
  const int64_t allowed_bytes = machine_.state()->bytes() + kUnpacedBytes;
  paced_bytes_ = next_.is_set() ? std::min(paced_bytes_, allowed_bytes) : allowed_bytes;
  if (!next_.is_set() && !is_loading_) next_.Set(kFirstStepMicros, [this] { Step(); });
}

bool GarbageCollector::Collect() {
  const kvsm::CacheMisses::Scope scope(machine_.state()->work(), prefetch_ != nullptr ? &misses_ : nullptr);
  bool has_more = machine_.Collect();
  while (has_more && machine_.state()->is_in_memory() && paced_bytes_ < machine_.state()->bytes()) {
    has_more = machine_.Collect();
    paced_bytes_ += kBytesPerStep;
  }
  return has_more;
}

void GarbageCollector::Step() {
  const int64_t begun = clock_.ReadMonotonic().micros;
  const bool has_more = Collect();
  std::function<void()> load = misses_.TakeLoad();
  is_loading_ = load != nullptr;
  on_collected_();
  if (is_loading_) {
    next_.Stop();
    return prefetch_(std::move(load), lifetime_.Guard([this] { Step(); }));
  }
  if (!has_more) {
    misses_ = {};
    if (machine_.state()->uncollected_bytes() > 0 && !retry_.is_set()) retry_.Set(kRetryMicros, [this] { WakeUp(); });
    return;
  }
  const int64_t now = clock_.ReadMonotonic().micros;
  const kvsm::Revision revision = machine_.state()->revision();
  if (std::exchange(revision_, revision) != revision) busy_until_micros_ = now + kBusyMicros;
  const int64_t pause_micros = now < busy_until_micros_ ? kPausePerStep * (now - begun) : 0;
  next_.Set(std::clamp(pause_micros, kPauseMicrosMin, kPauseMicrosMax), [this] { Step(); });
}

}  // namespace lockstep::server
