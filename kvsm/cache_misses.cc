#include "kvsm/cache_misses.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "core/check.h"

namespace lockstep::kvsm {
namespace {

// A short range should read little that it does not need.
constexpr uint64_t kFirstLoadUnits = 32;
constexpr size_t kMissedPlacesMax = 64;
// A load may be in vain although the cache works. Another load of the same step can displace it, and after a write the
// repeated read can take another way through the tables.
constexpr int kVainLoadsMax = 4;
constexpr size_t kLivingLoadsMax = 8;

}  // namespace

CacheMisses::Scope::Scope(Work& work, CacheMisses* misses) : work_(work), outer_(work.misses()) {
  work_.SetMisses(misses);
}

CacheMisses::Scope::~Scope() {
  if (CacheMisses* const misses = work_.misses(); misses != nullptr && !misses->was_vain_) misses->taken_.clear();
  work_.SetMisses(outer_);
}

bool CacheMisses::Attempt(Work& work, absl::FunctionRef<void()> read) {
  if (work.misses() != nullptr && !IsAttempting(work)) {
    if (HasMissed(work)) return false;
    CacheMisses& misses = *work.misses();
    const uint64_t done = work.done();
    try {
      misses.is_attempting_ = true;
      const absl::Cleanup end = [&misses] { misses.is_attempting_ = false; };
      read();
      return true;
    } catch (Miss& miss) {
      if (miss.load != nullptr && !misses.IsFutile(miss.place)) Request(work, std::move(miss.load));
    }
    if (HasMissed(work)) return false;
    // If the abandoned attempt used up the slice, every repetition would end before the same read.
    work.RefundSince(done);
  }
  read();
  return true;
}

bool CacheMisses::Step(Work& work, absl::FunctionRef<bool()> step) {
  bool has_more = true;
  Attempt(work, [&] { has_more = step(); });
  return has_more;
}

void CacheMisses::Request(const Work& work, Load load) {
  LOCKSTEP_CHECK(work.misses() != nullptr);
  work.misses()->loads_.push_back(std::move(load));
}

bool CacheMisses::IsFutile(const std::string& place) {
  const size_t hash = std::hash<std::string>()(place);
  const auto loads = std::ranges::count(places_, hash);
  if (loads == kVainLoadsMax) return true;
  was_vain_ = loads > 0;
  if (places_.size() == kMissedPlacesMax) places_.erase(places_.begin());
  places_.push_back(hash);
  return false;
}

std::function<void()> CacheMisses::TakeLoad() {
  if (loads_.empty()) return nullptr;
  units_ = std::exchange(was_vain_, false) ? kRepeatedLoadUnits
                                           : std::clamp(2 * units_, kFirstLoadUnits, Work::kSliceDefault);
  if (taken_.size() == kLivingLoadsMax) taken_.erase(taken_.begin());
  taken_.push_back(std::make_shared<std::vector<Load>>(std::exchange(loads_, {})));
  return [loads = taken_.back(), units = units_] {
    for (const Load& load : *loads) load(units);
  };
}

}  // namespace lockstep::kvsm
