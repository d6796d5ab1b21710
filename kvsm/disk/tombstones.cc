#include "kvsm/disk/tombstones.h"

#include <iterator>

#include "core/check.h"
#include "kvsm/disk/records.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {

std::string Tombstone::RowName() const { return std::string(kRow) + ChangePlace(0, {revision, end_sub}); }

std::string Tombstone::ToRow() const {
  std::string row;
  AppendVarint(row, static_cast<uint64_t>(revision));
  AppendVarint(row, sub);
  AppendVarint(row, end_sub);
  AppendSized(row, begin);
  return row + end;
}

std::optional<Tombstone> Tombstone::FromRow(std::string_view row) {
  uint64_t revision = 0;
  uint64_t sub = 0;
  uint64_t end_sub = 0;
  std::string_view begin;
  const bool is_valid =
      TakeVarint(row, revision) && TakeVarint(row, sub) && TakeVarint(row, end_sub) && TakeSized(row, begin);
  if (!is_valid || sub >= end_sub) return std::nullopt;
  return Tombstone{std::string(begin), std::string(row), static_cast<Revision>(revision), static_cast<uint32_t>(sub),
                   static_cast<uint32_t>(end_sub)};
}

const Tombstone* Tombstones::Over(std::string_view key) const {
  const auto behind = by_begin_.upper_bound(key);
  if (behind == by_begin_.begin()) return nullptr;
  const Tombstone& tombstone = std::prev(behind)->second;
  return tombstone.end.empty() || key < tombstone.end ? &tombstone : nullptr;
}

bool Tombstones::Hide(const VersionView& version, Revision at) const {
  const Tombstone* const over = Over(version.key);
  return over != nullptr && version.mod_revision < over->revision && over->revision <= at;
}

bool Tombstones::Overlap(const Tombstone& other) const {
  if (Over(other.begin) != nullptr) return true;
  const auto behind = by_begin_.upper_bound(other.begin);
  return behind != by_begin_.end() && (other.end.empty() || behind->first < other.end);
}

const Tombstone* Tombstones::FirstFrom(ChangePosition position) const {
  const auto at = begins_.upper_bound({position.revision, position.sub});
  return at == begins_.end() ? nullptr : &by_begin_.at(at->second);
}

void Tombstones::Add(Tombstone tombstone) {
  LOCKSTEP_CHECK(!Overlap(tombstone));
  const std::string& begin = begins_[{tombstone.revision, tombstone.end_sub}] = tombstone.begin;
  by_begin_.emplace(begin, std::move(tombstone));
}

Tombstone Tombstones::TakeFirst() {
  return std::move(by_begin_.extract(begins_.extract(begins_.begin()).mapped()).mapped());
}

}  // namespace lockstep::kvsm
