#include "extras/groups/packs/catalog.h"

#include <algorithm>
#include <utility>

#include "core/check.h"

namespace lockstep::runtime::packs {

template <typename Change>
void Catalog::Update(const DataReference& reference, const Change& change) {
  // The insertion hint avoids a search in the usual case, in which a new entry sorts last.
  const auto at = entries_.try_emplace(entries_.end(), reference);
  Entry& entry = at->second;
  const uint64_t bytes = RecordBytes(reference);
  if (entry.live()) {
    --live_entries_;
    if (entry.pack != nullptr) entry.pack->live_bytes -= bytes;
    if (entry.pack != nullptr && entry.damaged) entry.pack->damaged_bytes -= bytes;
    if (entry.pack == nullptr || entry.damaged) missing_.erase(reference);
  }
  change(entry);
  if (entry.live()) {
    ++live_entries_;
    if (entry.pack != nullptr) entry.pack->live_bytes += bytes;
    if (entry.pack != nullptr && entry.damaged) entry.pack->damaged_bytes += bytes;
    if (entry.pack == nullptr || entry.damaged) missing_.insert(reference);
  } else if (entry.pack == nullptr) {
    entries_.erase(at);
  }
}

void Catalog::AddRecords(PackId id, uint64_t file_bytes, std::span<const Record> records) {
  if (!packs_.empty() && packs_.rbegin()->first < id) packs_.rbegin()->second.records.shrink_to_fit();
  Pack& pack = packs_[id];
  pack.id = id;
  if (file_bytes > pack.file_bytes) disk_bytes_ += file_bytes - std::exchange(pack.file_bytes, file_bytes);
  pack.records.insert(pack.records.end(), records.begin(), records.end());
  for (const Record& record : records) {
    Update(record.reference, [&](Entry& entry) {
      if (record.torn && entry.pack != nullptr) return;
      entry.pack = &pack;
      entry.offset = record.offset;
      entry.damaged = record.torn;
    });
  }
}

void Catalog::RemovePack(PackId id) {
  const auto at = packs_.find(id);
  LOCKSTEP_CHECK(at != packs_.end() && at->second.live_bytes == 0);
  for (const Record& record : at->second.records) {
    Update(record.reference, [&](Entry& entry) {
      if (entry.IsAt(id, record)) entry.pack = nullptr;
    });
  }
  disk_bytes_ -= at->second.file_bytes;
  packs_.erase(at);
}

void Catalog::SetInLog(const DataReference& reference, bool in_log) {
  Update(reference, [in_log](Entry& entry) { entry.in_log = in_log; });
}

void Catalog::Pin(const DataReference& reference) {
  Update(reference, [](Entry& entry) { ++entry.pins; });
}

void Catalog::Unpin(const DataReference& reference) {
  Update(reference, [](Entry& entry) {
    LOCKSTEP_CHECK(entry.pins > 0);
    --entry.pins;
  });
}

void Catalog::SetDamaged(const Location& location, bool damaged) {
  // A record that recovery found incomplete or corrupt (torn) stays marked as damaged, even if a later read
  // returns valid bytes. Recovery did not sync the record, so those bytes may not be durable.
  if (location.record.torn) return;
  Update(location.record.reference, [&](Entry& entry) {
    if (entry.IsAt(location.pack, location.record)) entry.damaged = damaged;
  });
}

std::optional<Location> Catalog::Find(const DataReference& reference) const {
  const auto at = entries_.find(reference);
  if (at == entries_.end() || at->second.pack == nullptr) return std::nullopt;
  const Pack& pack = *at->second.pack;
  return Location{pack.id, *std::ranges::lower_bound(pack.records, at->second.offset, {}, &Record::offset)};
}

bool Catalog::IsIntact(const DataReference& reference) const {
  const auto at = entries_.find(reference);
  return at != entries_.end() && at->second.pack != nullptr && !at->second.damaged;
}

std::vector<Record> Catalog::ListLive(PackId id, uint64_t offset, uint64_t bytes_max, bool with_damaged) const {
  std::vector<Record> live;
  const auto pack = packs_.find(id);
  if (pack == packs_.end()) return live;
  const std::vector<Record>& records = pack->second.records;
  uint64_t bytes = 0;
  for (auto record = std::ranges::lower_bound(records, offset, {}, &Record::offset);
       record != records.end() && bytes < bytes_max; ++record) {
    const auto at = entries_.find(record->reference);
    if (at == entries_.end() || !at->second.live() || !at->second.IsAt(id, *record)) continue;
    if (at->second.damaged && !with_damaged) continue;
    live.push_back(*record);
    bytes += RecordBytes(record->reference);
  }
  return live;
}

std::vector<DataReference> Catalog::ListMissing(size_t count_max) const {
  std::vector<DataReference> missing;
  for (auto at = missing_.begin(); at != missing_.end() && missing.size() < count_max; ++at) missing.push_back(*at);
  return missing;
}

}  // namespace lockstep::runtime::packs
