#include "runtime/objects/scrubber.h"

#include <memory>
#include <utility>
#include <vector>

#include "runtime/objects/chunk_pins.h"

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kRepairsPerRound = 1 << 16;
// After a repair has failed, the next one waits for this many maintenance intervals.
constexpr int64_t kRetryTicks = 5;

}  // namespace

// The first scrub pass begins well before a full interval has elapsed, because a process that restarts often would
// otherwise never scrub. It begins at a random time, so that the groups of a process do not all scrub together.
Scrubber::Scrubber(const ReplicaHost& host, Entropy& entropy, ChunkFetcher& fetcher)
    : host_(host),
      fetcher_(fetcher),
      next_pass_micros_(host.NowMicros() + entropy.DrawBetween(0, host.options.scrub_interval_micros / 16)) {}

void Scrubber::Tick() {
  const int64_t now = host_.NowMicros();
  if (host_.options.scrub_interval_micros != 0 && now >= next_pass_micros_) StartPass();
  if (!is_repairing_ && now >= next_repair_micros_) RepairMissing();
}

void Scrubber::StartPass() {
  if (!std::exchange(is_scrubbing_, true)) Step();
}

void Scrubber::Step() {
  auto is_complete = std::make_shared<bool>(false);
  host_.reader.RunInBackground(
      [&packs = host_.packs, is_complete] {
        *is_complete = packs.Scrub();
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, is_complete](const absl::Status&) {
        if (*is_complete) {
          ++passes_;
          is_scrubbing_ = false;
          next_pass_micros_ = host_.NowMicros() + host_.options.scrub_interval_micros;
          return;
        }
        const uint64_t pause_micros = host_.options.packs.step_bytes * 1'000'000 / host_.options.scrub_bytes_per_second;
        host_.scheduler.RunAfter(static_cast<int64_t>(pause_micros), host_.lifetime.Guard([this] { Step(); }));
      }));
}

void Scrubber::RepairMissing() {
  const std::vector<DataReference> missing = host_.packs.ListMissing(kRepairsPerRound);
  if (missing.empty()) {
    repair_status_ = absl::OkStatus();
    return;
  }
  is_repairing_ = true;
  PinAll(host_.packs, missing);
  fetcher_.FetchAll(missing, 0, [this, missing](const absl::Status& status) {
    UnpinLater(host_, missing);
    is_repairing_ = false;
    repair_status_ = status;
    if (!status.ok()) next_repair_micros_ = host_.NowMicros() + kRetryTicks * host_.options.maintenance_micros;
  });
}

}  // namespace lockstep::runtime::objects
