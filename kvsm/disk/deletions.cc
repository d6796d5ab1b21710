// This file implements range deletion in the disk engine. The key space is divided into buckets of adjacent keys
// (key_counts.h). A bucket that lies entirely inside the deleted range can be deleted with one range tombstone
// (tombstones.h). All other keys are deleted one by one.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "core/check.h"
#include "kvsm/disk/disk_engine.h"
#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::kvsm {
namespace {

// A range tombstone is expanded into per-key deletions in steps, and each step costs a seek. To amortize the seek, each
// call of ExpandTombstone adds to a work budget, and a step runs only when that budget is large enough. It must exceed
// the work budget of one event loop iteration divided by this constant.
constexpr uint64_t kExpansionsPerSlice = 32;

}  // namespace

bool DiskEngine::DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                            std::string& next) {
  std::string from(range.begin);
  while (range.Contains(from)) {
    if (slice.is_over()) {
      next = std::move(from);
      return true;
    }
    if (range.kind == KeyRange::Kind::kOne) {
      VersionView found;
      bool exists = false;
      if (!CacheMisses::Attempt(work(), [&] { exists = LookUp(from, kNewest, range.wants_values, found); })) {
        next = std::move(from);
        return true;
      }
      if (!exists) break;
      before(found);
      Append({from, {}, 0, revision, 0, 0, sub++});
      break;
    }
    work().Spend(1);
    const KeyCounts::Place place = counts_.Find(from);
    const KeyCounts::Bucket& bucket = counts_[place];
    const Tombstone whole{bucket.first, counts_.EndOf(place), revision, sub, sub + static_cast<uint32_t>(bucket.count)};
    const bool reaches_end = range.kind == KeyRange::Kind::kFrom || (!whole.end.empty() && whole.end <= range.end);
    const bool wants_each =
        range.wants_values || (range.wants_leases && bucket.weight.leased > 0) || bucket.last_changed == revision;
    if (bucket.count == 0) {
      // This bucket (a range of adjacent keys) has no live keys, so there is nothing to delete in it.
    } else if (from == whole.begin && reaches_end && !wants_each && !tombstones_.Overlap(whole)) {
      DeleteBucket(place, whole);
      sub = whole.end_sub;
    } else {
      const KeyRange part = reaches_end ? whole.From(from) : KeyRange::Between(from, range.end);
      if (DeleteEach(part.WithValues(range.wants_values), revision, sub, slice, before, next)) return true;
    }
    if (whole.end.empty()) break;
    from = whole.end;
  }
  return false;
}

bool DiskEngine::DeleteEach(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                            std::string& next) {
  Flush();
  next.assign(range.begin);
  return CacheMisses::Step(work(), [&] {
    KeyRange rest = range;
    rest.begin = next;
    KeyCursor walk = KeysOf(rest);
    while (!walk.is_over()) {
      work().Spend(1);
      VersionView found;
      const bool exists = walk.Find(kNewest, found);
      next.assign(walk.key()).push_back('\0');
      if (exists) {
        work().Spend(1);
        before(found);
        const VersionView deletion{walk.key(), {}, 0, revision, 0, 0, sub++};
        Measure(deletion);
        MeasureReplaced(revision, WriteDeletion(walk, found, deletion));
        counts_.Remove(walk.key(), revision);
        counts_.Weigh(walk.key(), KeyWeight{} - WeightOf(found, walk.bytes_found()), revision);
        WriteEarly();
      }
      walk.Next();
      if (walk.is_over()) break;
      next.assign(walk.key());
      if (slice.is_over()) return true;
    }
    return false;
  });
}

Predecessor DiskEngine::WriteDeletion(const KeyCursor& walk, const VersionView& found, const VersionView& deletion) {
  // Drop the key from the key cache. Caching the markers of a large deletion would evict more useful entries.
  database_->keys_->Erase(walk.prefix());
  turn_->holds_all = false;
  const Predecessor before{true, {found.mod_revision, found.sub}, walk.bytes_found()};
  WriteChange(walk.prefix(), deletion, before);
  return before;
}

void DiskEngine::DeleteBucket(KeyCounts::Place place, const Tombstone& tombstone) {
  const Revision revision = tombstone.revision;
  const KeyWeight weight = counts_.RemoveAll(place, revision);
  last_change_ = {revision, tombstone.end_sub - 1};
  bytes_ += weight.deletion_bytes;
  garbage_.BeginAt(revision);
  garbage_.Summarize();
  garbage_.AddOf(revision, {weight.bytes, weight.deletion_bytes});
  tombstones_.Add(tombstone);
  rows_.WriteOne(tombstone.RowName(), tombstone.ToRow());
  WriteEarly();
}

bool DiskEngine::ScanTombstone(const Tombstone& tombstone, uint32_t first, Visitor visitor) const {
  // A reader usually continues where its previous scan stopped. If `stops_` has saved the key at that position, seek to
  // that key instead of iterating from the first key that the tombstone covers.
  const auto stop = stops_.lower_bound(std::pair(tombstone.revision, std::max(first, tombstone.sub)));
  const bool goes_on = stop != stops_.end() && stop->first >= std::pair(tombstone.revision, tombstone.sub);
  uint32_t sub = goes_on ? stop->first.second : tombstone.sub;
  std::string next = goes_on ? stop->second : tombstone.begin;
  // The scan also stops at a cache miss, which may be the visitor's.
  const absl::Cleanup remember = [&] {
    if (sub == tombstone.end_sub) return;
    if (stops_.size() == database_->thresholds().tombstone_positions) stops_.clear();
    stops_[{tombstone.revision, sub}] = std::move(next);
  };
  for (KeyCursor walk = KeysOf(tombstone.From(next));; walk.Next()) {
    LOCKSTEP_CHECK(!walk.is_over());
    work().Spend(1);
    if (VersionView found; walk.Find(tombstone.revision - 1, found)) {
      if (sub >= first && !visitor({walk.key(), {}, 0, tombstone.revision, 0, 0, sub})) return false;
      if (++sub == tombstone.end_sub) return true;
    }
    next.assign(walk.key()).push_back('\0');
  }
}

// Replaces the first part of the oldest range tombstone with per-key deletions. The deletions and the shrunken
// tombstone are written in one atomic batch.
void DiskEngine::ExpandTombstone(size_t keys_max) {
  expansion_budget_ += std::min<uint64_t>(keys_max, work().slice());
  if (expansion_budget_ <= work().slice() / kExpansionsPerSlice) return;
  const uint64_t enough = work().done() + std::exchange(expansion_budget_, 0);
  if (!TryFlush()) return;
  const Slice slice(work());
  Tombstone left = tombstones_.TakeFirst();
  CacheMisses::Attempt(work(), [&] {
    KeyCursor walk = KeysOf(left.From(left.begin));
    for (; left.sub < left.end_sub && work().done() < enough && !slice.is_over(); walk.Next()) {
      LOCKSTEP_CHECK(!walk.is_over());
      work().Spend(1);
      if (VersionView found; walk.Find(left.revision - 1, found)) {
        WriteDeletion(walk, found, {walk.key(), {}, 0, left.revision, 0, 0, left.sub++});
      }
      left.begin.assign(walk.key()).push_back('\0');
    }
    if (left.sub < left.end_sub) left.begin = walk.key();
  });
  if (left.sub == left.end_sub) {
    rows_.WriteOne(left.RowName(), {});
  } else {
    rows_.WriteOne(left.RowName(), left.ToRow());
    tombstones_.Add(std::move(left));
  }
  TryFlush();
}

}  // namespace lockstep::kvsm
