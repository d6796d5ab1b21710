#include "kvsm/page_counts.h"

#include <utility>

namespace lockstep::kvsm {

void PageCounts::Add(Entry entry) {
  constexpr size_t kEntriesMax = 128;
  constexpr size_t kKeyBytesMax = 4096;
  if (entry.key.size() + entry.range_end.size() > kKeyBytesMax) return;
  if (entries_.size() == kEntriesMax) entries_.pop_front();
  entries_.push_back(std::move(entry));
}

const PageCounts::Entry* PageCounts::Find(Revision revision, std::string_view key, std::string_view range_end) const {
  const Entry* closest = nullptr;
  for (const Entry& entry : entries_) {
    if (entry.revision != revision || entry.range_end != range_end || entry.key > key) continue;
    if (closest == nullptr || entry.key > closest->key) closest = &entry;
  }
  return closest;
}

}  // namespace lockstep::kvsm
