#include "extras/groups/objects/scrubber.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "extras/groups/objects/chunk_pins.h"

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kRepairsPerRound = 1 << 16;
// After a repair has failed, the next one waits for this many maintenance intervals.
constexpr int64_t kRetryTicks = 5;

}  // namespace

// The first scrub pass begins well before a full interval has elapsed, because a process that restarts often would
// otherwise never scrub. It begins at a random time, so that the groups of a process do not all scrub together.
Scrubber::Scrubber(const ReplicaHost& host, Entropy& entropy, ChunkFetcher& fetcher,
                   std::function<ObjectTable::Frozen()> freeze)
    : host_(host),
      fetcher_(fetcher),
      freeze_(std::move(freeze)),
      next_pass_micros_(host.NowMicros() + entropy.DrawBetween(0, host.options.scrub_interval_micros / 16)) {
  if (host.packs.stats().is_scrubbing) StartPass();
}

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
    lost_ = {};
    return;
  }
  is_repairing_ = true;
  PinAll(host_.packs, missing);
  fetcher_.FetchAll(missing, 0, [this, missing](const absl::Status& status) {
    UnpinLater(host_, missing);
    if (!status.ok()) return FindLostObjects(status);
    is_repairing_ = false;
    repair_status_ = status;
    lost_ = {};
  });
}

LostObjects Scrubber::ListLost(const ObjectTable& objects) const {
  LostObjects lost{.count = lost_.count - lost_.keys.size()};
  for (size_t i = 0; i < lost_.keys.size(); ++i) {
    const ObjectTable::Row object = objects.Find(lost_.keys[i]);
    if (object == nullptr || object.version() != lost_.versions[i]) continue;
    ++lost.count;
    lost.keys.push_back(lost_.keys[i]);
    lost.versions.push_back(lost_.versions[i]);
  }
  return lost;
}

void Scrubber::FindLostObjects(const absl::Status& why) {
  const auto lost = std::make_shared<LostObjects>();
  // Any other error is that of the local disk, so a peer has the chunks and reads succeed.
  const bool lacks_copy = absl::IsDataLoss(why) || absl::IsUnavailable(why);
  const auto find = [&packs = host_.packs, pages = lacks_copy ? freeze_() : ObjectTable::Frozen(), lost] {
    const std::vector<DataReference> missing = packs.ListMissing(kChunksPerGroupMax);
    const auto is_missing = [&missing](const Chunk& chunk) {
      return std::ranges::binary_search(missing, chunk.entry.position.index, {},
                                        [](const DataReference& entry) { return entry.position.index; });
    };
    for (const auto& page : pages) {
      for (const Object& object : *page) {
        if (!std::ranges::any_of(object.chunks(), is_missing) || ++lost->count > kListObjectsMax) continue;
        lost->keys.emplace_back(object.key());
        lost->versions.push_back(object.version());
      }
    }
    return absl::OkStatus();
  };
  host_.reader.RunInBackground(find, host_.lifetime.Guard([this, why, lost](const absl::Status&) {
    is_repairing_ = false;
    repair_status_ = why;
    // A pass finds any further damage, and leaves a mark from which a restart finds this damage again.
    if (lost_.count == 0 && lost->count > 0 && absl::IsDataLoss(why)) StartPass();
    lost_ = std::move(*lost);
    next_repair_micros_ = host_.NowMicros() + kRetryTicks * host_.options.maintenance_micros;
  }));
}

}  // namespace lockstep::runtime::objects
