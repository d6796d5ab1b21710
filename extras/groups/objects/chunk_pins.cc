#include "extras/groups/objects/chunk_pins.h"

#include <algorithm>
#include <limits>

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kPinsPerStep = 1024;
constexpr Index kAllCommands = std::numeric_limits<Index>::max();

}  // namespace

void PinAll(PackStore& packs, std::span<const DataReference> entries) {
  for (size_t i = 0; i < entries.size(); i += kPinsPerStep) {
    packs.Pin(entries.subspan(i, std::min(kPinsPerStep, entries.size() - i)));
  }
}

void UnpinAll(PackStore& packs, std::span<const DataReference> entries) {
  for (size_t i = 0; i < entries.size(); i += kPinsPerStep) {
    packs.Unpin(entries.subspan(i, std::min(kPinsPerStep, entries.size() - i)));
  }
}

void UnpinLater(const ReplicaHost& host, std::vector<DataReference> entries) {
  if (entries.empty()) return;
  host.reader.RunInBackground(
      [&packs = host.packs, entries = std::move(entries)] {
        UnpinAll(packs, entries);
        return absl::OkStatus();
      },
      [](const absl::Status&) {});
}

void ChunkPins::OnApplied(Index index, const ObjectState::Changes& changes) {
  PinAll(host_.packs, changes.added);
  for (const DataReference& entry : changes.removed) {
    if (released_early_.erase(entry.position.index) == 0) retired_.emplace_back(index, entry);
  }
}

void ChunkPins::ReleaseThrough(Index index) {
  std::vector<DataReference> entries;
  for (; !retired_.empty() && retired_.front().first <= index; retired_.pop_front()) {
    entries.push_back(retired_.front().second);
  }
  UnpinLater(host_, std::move(entries));
}

void ChunkPins::OnReplaced(std::shared_ptr<const ObjectState> old_state) {
  ReleaseThrough(kAllCommands);
  host_.reader.RunInBackground(
      [&packs = host_.packs, old_state = std::move(old_state), released = std::exchange(released_early_, {})] {
        std::vector<DataReference> entries = old_state->ListEntries();
        std::erase_if(entries, [&](const DataReference& entry) { return released.contains(entry.position.index); });
        UnpinAll(packs, entries);
        return absl::OkStatus();
      },
      [](const absl::Status&) {});
}

void ChunkPins::ReleaseAllBut(const ObjectState& state, std::span<const DataReference> later) {
  ReleaseThrough(kAllCommands);
  std::vector<DataReference> deleted;
  const auto index_of = [](const DataReference& entry) { return entry.position.index; };
  for (const DataReference& entry : state.ListEntries()) {
    if (std::ranges::binary_search(later, entry.position.index, {}, index_of)) continue;
    if (released_early_.insert(entry.position.index).second) deleted.push_back(entry);
  }
  UnpinLater(host_, std::move(deleted));
}

}  // namespace lockstep::runtime::objects
