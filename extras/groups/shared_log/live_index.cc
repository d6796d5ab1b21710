#include "extras/groups/shared_log/live_index.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/codec/configuration_codec.h"

namespace lockstep::runtime::shared_log {
namespace {

// Larger log indexes are refused, so that arithmetic on them cannot overflow.
constexpr Index kIndexMax = Index{1} << 63;

// Returns a deep copy of `payload`. The original may keep a large buffer, even a whole segment, in memory.
Payload Detach(const Payload& payload) { return {SharedBytes(std::string(payload.bytes.view())), payload.crc32c}; }

// Decodes the configuration in `payload`. This cannot fail, because the payload was validated when its record
// was applied.
ConfigurationEntry ConfigurationIn(const Payload& payload) {
  auto configuration = DecodeConfiguration(payload.bytes.view());
  LOCKSTEP_CHECK(configuration.ok());
  return *std::move(configuration);
}

absl::Status CheckEntry(const GroupRecord& record) {
  const uint64_t bytes = record.payload.bytes.size();
  if (record.kind == EntryKind::kConfiguration) {
    const auto configuration = DecodeConfiguration(record.payload.bytes.view());
    if (!configuration.ok()) return configuration.status();
    if (configuration->index == record.position.index) return absl::OkStatus();
    return absl::InvalidArgumentError("an entry holds the configuration of another index");
  }
  if (bytes == 0 || (record.kind == EntryKind::kCommand && bytes == record.size)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("an entry of ", record.size, " bytes has a payload of ", bytes));
}

// Moves the entries that a replay found out of order (`strays`) into `entries`. Returns false if there is a gap.
bool JoinStrays(ReplicaSlots& slots) {
  if (slots.entries.empty()) slots.first = (slots.strays.empty() ? slots.base.index : slots.strays.rbegin()->first) + 1;
  for (auto stray = slots.strays.rbegin(); stray != slots.strays.rend(); ++stray) {
    if (stray->first + 1 != slots.first) return false;
    slots.entries.push_front(stray->second);
    --slots.first;
  }
  slots.strays.clear();
  return slots.first == slots.base.index + 1;
}

}  // namespace

// ---- Applying records ----------------------------------------------------------------------------------

absl::Status LiveIndex::Apply(std::span<const GroupRecord> records, LogAddress frame) {
  SegmentUse& use = segments_[frame.segment];
  LogAddress payload{frame.segment, static_cast<uint32_t>(frame.offset + FirstPayloadOffset(records.size()))};
  for (size_t i = 0; i < records.size();) {
    const uint64_t number = records[i].group;
    GroupSlots& group = groups_[number];
    IndexRange& range = use.groups[number];
    for (; i < records.size() && records[i].group == number; ++i) {
      const GroupRecord& record = records[i];
      const Location at{payload, static_cast<uint32_t>(record.payload.bytes.size()), record.payload.crc32c};
      if (const absl::Status status = ApplyRecord(record, at, group); !status.ok()) {
        return absl::InvalidArgumentError(absl::StrCat("group ", number, ": ", status.message()));
      }
      if (record.op == Op::kAppend || record.op == Op::kCopy) {
        range = {std::min(range.low, record.position.index), std::max(range.high, record.position.index)};
      }
      payload.offset += at.payload_bytes;
    }
  }
  while (!segments_.empty() && segments_.begin()->second.live_bytes == 0) segments_.erase(segments_.begin());
  return absl::OkStatus();
}

absl::Status LiveIndex::ApplyRecord(const GroupRecord& record, const Location& at, GroupSlots& group) {
  if (record.op != Op::kReplica && group.summary.state > LoggedGroup::State::kLive) {
    return absl::InvalidArgumentError("a record follows the group's tombstone");
  }
  if (record.op == Op::kMetadata) return PutMetadata(record, at, group);
  if (record.group == 0) return absl::InvalidArgumentError("the process has only metadata");
  if (record.position.index >= kIndexMax) return absl::InvalidArgumentError("an index is too large");
  if (group.slots == nullptr) group.slots = std::make_unique<ReplicaSlots>();
  switch (record.op) {
    case Op::kReplica:
      if (record.state != LoggedGroup::State::kLive) DiscardReplica(group);
      group.summary.state = record.state;
      group.summary.replica = record.node;
      Relocate(group.replica_at, at, group);
      break;
    case Op::kVote:
      group.slots->term = record.position.term;
      group.slots->voted_for = record.node;
      Relocate(group.slots->vote_at, at, group);
      break;
    case Op::kAppend:
    case Op::kCopy:
      return PutEntry(record, at, group);
    case Op::kTruncate:
      DiscardAfter(record.position.index, group);
      break;
    case Op::kCompact:
    case Op::kReset:
      return PutBase(record, at, group);
    case Op::kMetadata:
      break;
  }
  const bool has_payload = !record.payload.bytes.empty();
  return has_payload ? absl::InvalidArgumentError("a record has an unexpected payload") : absl::OkStatus();
}

absl::Status LiveIndex::PutEntry(const GroupRecord& record, const Location& at, GroupSlots& group) {
  ReplicaSlots& slots = *group.slots;
  const Index index = record.position.index;
  if (index <= slots.base.index) return absl::InvalidArgumentError(absl::StrCat("entry ", index, " is compacted"));
  if (absl::Status status = CheckEntry(record); !status.ok()) return status;
  if (record.op == Op::kAppend) DiscardAfter(index - 1, group);
  const Index end = slots.first + slots.entries.size();
  EntrySlot* entry = nullptr;
  if (record.op == Op::kAppend && (slots.entries.empty() || index == end)) {
    if (slots.entries.empty()) slots.first = index;
    entry = &slots.entries.emplace_back();
  } else if (slots.entries.empty() || index < slots.first) {
    entry = &slots.strays[index];
  } else if (index < end) {
    entry = &slots.entries[index - slots.first];
  } else {
    return absl::InvalidArgumentError(absl::StrCat("entry ", index, " does not follow entry ", end - 1));
  }
  entry->meta = {record.position.term, record.size, record.kind};
  Relocate(entry->at, at, group);
  if (record.kind == EntryKind::kConfiguration) slots.configurations[index] = Detach(record.payload);
  return absl::OkStatus();
}

absl::Status LiveIndex::PutBase(const GroupRecord& record, const Location& at, GroupSlots& group) {
  const auto configuration = DecodeConfiguration(record.payload.bytes.view());
  if (!configuration.ok()) return configuration.status();
  if (configuration->index > record.position.index) {
    return absl::InvalidArgumentError("the configuration at the base is that of a later entry");
  }
  DiscardUpTo(record.op == Op::kReset ? kIndexMax : record.position.index, group);
  group.slots->base = record.position;
  group.slots->base_configuration = Detach(record.payload);
  Relocate(group.slots->base_at, at, group);
  return absl::OkStatus();
}

absl::Status LiveIndex::PutMetadata(const GroupRecord& record, const Location& at, GroupSlots& group) {
  const std::string_view bytes = record.payload.bytes.view();
  if (record.size > bytes.size()) return absl::InvalidArgumentError("a metadata key is larger than its record");
  const auto slot = group.metadata.try_emplace(std::string(bytes.substr(0, record.size))).first;
  slot->second.value = bytes.substr(record.size);
  const bool erases = slot->second.value.empty();
  Relocate(slot->second.at, erases ? Location() : at, group);
  if (erases) group.metadata.erase(slot);
  return absl::OkStatus();
}

void LiveIndex::DiscardAfter(Index last, GroupSlots& group) {
  ReplicaSlots& slots = *group.slots;
  while (!slots.entries.empty() && slots.first + slots.entries.size() - 1 > last) {
    Relocate(slots.entries.back().at, {}, group);
    slots.entries.pop_back();
  }
  for (auto stray = slots.strays.upper_bound(last); stray != slots.strays.end(); stray = slots.strays.erase(stray)) {
    Relocate(stray->second.at, {}, group);
  }
  slots.configurations.erase(slots.configurations.upper_bound(last), slots.configurations.end());
}

void LiveIndex::DiscardUpTo(Index last, GroupSlots& group) {
  ReplicaSlots& slots = *group.slots;
  for (; !slots.entries.empty() && slots.first <= last; ++slots.first) {
    Relocate(slots.entries.front().at, {}, group);
    slots.entries.pop_front();
  }
  while (!slots.strays.empty() && slots.strays.begin()->first <= last) {
    Relocate(slots.strays.begin()->second.at, {}, group);
    slots.strays.erase(slots.strays.begin());
  }
  slots.configurations.erase(slots.configurations.begin(), slots.configurations.upper_bound(last));
}

void LiveIndex::DiscardReplica(GroupSlots& group) {
  DiscardUpTo(kIndexMax, group);
  Relocate(group.slots->vote_at, {}, group);
  Relocate(group.slots->base_at, {}, group);
  group.slots.reset();
  for (auto& [key, slot] : group.metadata) Relocate(slot.at, {}, group);
  group.metadata.clear();
}

void LiveIndex::Relocate(Location& slot, const Location& to, GroupSlots& group) {
  if (slot.payload.segment != 0) {
    segments_.at(slot.payload.segment).live_bytes -= slot.record_bytes();
    group.summary.live_bytes -= slot.record_bytes();
    live_bytes_ -= slot.record_bytes();
  }
  slot = to;
  if (slot.payload.segment != 0) {
    segments_.at(slot.payload.segment).live_bytes += slot.record_bytes();
    group.summary.live_bytes += slot.record_bytes();
    live_bytes_ += slot.record_bytes();
  }
}

absl::Status LiveIndex::FinishReplay() {
  for (auto& [number, group] : groups_) {
    if (number == 0 || group.summary.state > LoggedGroup::State::kLive) continue;
    const bool has_head = group.summary.state == LoggedGroup::State::kLive && group.slots->base_at.payload.segment != 0;
    if (!has_head || !JoinStrays(*group.slots)) {
      return absl::InvalidArgumentError(absl::StrCat("records of group ", number, " are missing"));
    }
  }
  return absl::OkStatus();
}

// ---- Groups --------------------------------------------------------------------------------------------

std::vector<uint64_t> LiveIndex::LiveGroups() const {
  std::vector<uint64_t> live;
  for (const auto& [number, group] : groups_) {
    if (group.summary.state == LoggedGroup::State::kLive) live.push_back(number);
  }
  return live;
}

LoggedGroup LiveIndex::Find(uint64_t group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? LoggedGroup() : found->second.summary;
}

std::optional<std::string> LiveIndex::GetMetadata(uint64_t group, std::string_view key) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return std::nullopt;
  const auto slot = found->second.metadata.find(key);
  if (slot == found->second.metadata.end()) return std::nullopt;
  return slot->second.value;
}

StoredLog LiveIndex::ToStoredLog(uint64_t group) const {
  const ReplicaSlots& slots = Slots(group);
  StoredLog stored{slots.term, slots.voted_for, Log(slots.base, ConfigurationIn(slots.base_configuration)), {}};
  Index index = slots.base.index;
  for (const EntrySlot& entry : slots.entries) {
    ++index;
    if (entry.is_outside())
      stored.outside.push_back({{index, entry.meta.term}, entry.meta.bytes, entry.at.payload_crc});
    if (entry.meta.kind == EntryKind::kConfiguration) {
      stored.log.Append(entry.meta, ConfigurationIn(slots.configurations.at(index)).configuration);
    } else {
      stored.log.Append(entry.meta);
    }
  }
  return stored;
}

// ---- Segments ------------------------------------------------------------------------------------------

uint64_t LiveIndex::LiveBytesIn(uint32_t segment) const {
  const auto use = segments_.find(segment);
  return use == segments_.end() ? 0 : use->second.live_bytes;
}

std::optional<uint32_t> LiveIndex::first_live_segment() const {
  if (segments_.empty()) return std::nullopt;
  return segments_.begin()->first;
}

std::vector<SlotName> LiveIndex::SlotsIn(uint32_t segment) const {
  std::vector<SlotName> names;
  // Each pair holds a payload's offset in the segment and the index of the corresponding element of `names`.
  std::vector<std::pair<uint32_t, size_t>> order;
  const auto add = [&](const Location& at, uint64_t group, Op op, Index index = 0, const std::string& key = {}) {
    if (at.payload.segment != segment) return;
    order.emplace_back(at.payload.offset, names.size());
    names.push_back({group, op, index, key});
  };
  for (const auto& [number, range] : segments_.at(segment).groups) {
    const GroupSlots& group = groups_.at(number);
    add(group.replica_at, number, Op::kReplica);
    for (const auto& [key, slot] : group.metadata) add(slot.at, number, Op::kMetadata, 0, key);
    if (group.slots == nullptr) continue;
    const ReplicaSlots& slots = *group.slots;
    add(slots.vote_at, number, Op::kVote);
    add(slots.base_at, number, Op::kCompact);
    const Index high = std::min(range.high, slots.last_index());
    for (Index index = std::max(range.low, slots.base.index + 1); index <= high; ++index) {
      add(slots.At(index).at, number, Op::kCopy, index);
    }
  }
  std::ranges::sort(order);
  std::vector<SlotName> sorted;
  sorted.reserve(names.size());
  for (const auto& [offset, position] : order) sorted.push_back(std::move(names[position]));
  return sorted;
}

std::optional<LiveIndex::Copy> LiveIndex::CopyFrom(uint32_t segment, const SlotName& slot) const {
  const GroupSlots& group = groups_.at(slot.group);
  const ReplicaSlots* const slots = group.slots.get();
  Copy copy{{.op = slot.op, .group = slot.group}, {}};
  GroupRecord& record = copy.record;
  if (slot.op == Op::kReplica) {
    copy = {MakeReplicaRecord(slot.group, group.summary.state, group.summary.replica), group.replica_at};
  } else if (slot.op == Op::kMetadata) {
    const auto found = group.metadata.find(slot.key);
    if (found == group.metadata.end()) return std::nullopt;
    copy = {MakeMetadataRecord(slot.group, slot.key, found->second.value), found->second.at};
  } else if (slots == nullptr) {
    return std::nullopt;
  } else if (slot.op == Op::kVote) {
    record.position.term = slots->term;
    record.node = slots->voted_for;
    copy.at = slots->vote_at;
  } else if (slot.op == Op::kCompact) {
    record.position = slots->base;
    record.payload = slots->base_configuration;
    copy.at = slots->base_at;
  } else if (slot.index > slots->base.index && slot.index <= slots->last_index()) {
    const EntrySlot& entry = slots->At(slot.index);
    record.position = {slot.index, entry.meta.term};
    record.kind = entry.meta.kind;
    record.size = entry.meta.bytes;
    record.payload.crc32c = entry.at.payload_crc;
    if (entry.meta.kind == EntryKind::kConfiguration) record.payload = slots->configurations.at(slot.index);
    copy.at = entry.at;
  }
  if (copy.at.payload.segment != segment) return std::nullopt;
  return copy;
}

}  // namespace lockstep::runtime::shared_log
