// This file implements the disk engine's scans of buckets (key_counts.h), which count a range or split a bucket.
//
// A scan begins anew after a cache miss. One load covers an ordinary bucket, but a bucket of large values can exceed
// the cache. A scan that misses again therefore splits off the part that it has passed, which the counts then know.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "kvsm/disk/disk_engine.h"

namespace lockstep::kvsm {
namespace {

constexpr int kMissesBeforeSplit = 2;

}  // namespace

// A BucketPart describes the keys that a scan has passed.
struct DiskEngine::BucketPart {
  std::string end;  // All of them are before this key.
  bool has_more = false;
  int64_t count = 0;
  int64_t gone = 0;
  KeyWeight weight;
};

KeyRange DiskEngine::KeysFrom(std::string_view begin, std::string_view end) {
  return (end.empty() ? KeyRange::From(begin) : KeyRange::Between(begin, end)).WithValues(false);
}

DiskEngine::BucketPart DiskEngine::ScanBucket(const KeyRange& range, int64_t keys_max) const {
  const KeyCounts::Place place = counts_.Find(range.begin);
  BucketPart part;
  try {
    KeyCursor walk = KeysOf(range);
    for (; !walk.is_over() && part.count + part.gone < keys_max; walk.Next()) {
      work().Spend(1);
      if (VersionView found; walk.Find(kNewest, found)) {
        ++part.count;
        part.weight += WeightOf(found, walk.bytes_found());
      } else {
        ++part.gone;
      }
      part.end.assign(walk.key()).push_back('\0');
    }
    part.has_more = !walk.is_over();
    if (part.has_more) part.end = walk.key();
  } catch (CacheMisses::Miss& miss) {
    if (miss.load == nullptr) throw;
    miss.load = [load = std::move(miss.load)](uint64_t units) {
      load(units == CacheMisses::kRepeatedLoadUnits ? units : Work::kSliceDefault);
    };
    counts_.SetMisses(place, std::min(kMissesBeforeSplit, counts_[place].misses + 1));
    const bool has_passed_first = range.begin == counts_[place].first && !part.end.empty();
    if (counts_[place].misses == kMissesBeforeSplit && has_passed_first && part.end != counts_.EndOf(place)) {
      SplitOff(place, part);
    }
    throw;
  }
  counts_.SetMisses(place, 0);
  return part;
}

void DiskEngine::SplitOff(KeyCounts::Place place, const BucketPart& part) const {
  const KeyCounts::Bucket& bucket = counts_[place];
  counts_.Split(part.end, bucket.count - part.count, bucket.gone - std::min(bucket.gone, part.gone),
                bucket.weight - part.weight);
}

// ---- Counting the keys in a range.

int64_t DiskEngine::CountBefore(std::string_view key) const {
  const KeyCounts::Place place = counts_.Find(key);
  const KeyCounts::Bucket& bucket = counts_[place];
  const bool has_any = bucket.count > 0 && bucket.first < key;
  return counts_.Before(place) + (has_any ? ScanBucket(KeysFrom(bucket.first, key), INT64_MAX).count : 0);
}

int64_t DiskEngine::Count(const KeyRange& range, Revision at) const {
  int64_t count = 0;
  if (at != kNewest || range.kind == KeyRange::Kind::kOne) {
    Scan(range.WithValues(false), at, [&count](const VersionView&) {
      ++count;
      return true;
    });
    return count;
  }
  Flush();
  if (range.kind == KeyRange::Kind::kFrom) return counts_.total() - CountBefore(range.begin);
  if (range.end <= range.begin) return 0;
  const KeyCounts::Bucket& first = counts_[counts_.Find(range.begin)];
  const KeyCounts::Bucket& last = counts_[counts_.Find(range.end)];
  // Only a scan from the bucket's first key can split it.
  if (&first == &last && first.misses < kMissesBeforeSplit) {
    return first.count == 0 ? 0 : ScanBucket(range.WithValues(false), INT64_MAX).count;
  }
  count = CountBefore(range.end);
  return count - CountBefore(range.begin);
}

// ---- Splitting buckets that are too large.

// If the newly added `key` is the last one of its bucket, keys are probably arriving in order. The bucket is then split
// just before `key`, which needs no scan to count the two parts. A split that misses the cache is made later.
void DiskEngine::SplitBucket(std::string_view key, const KeyWeight& weight) {
  Flush();
  const KeyCounts::Place place = counts_.Find(key);
  bool is_last = false;
  CacheMisses::Attempt(work(), [&] {
    KeyCursor behind = KeysOf(KeysFrom(key, counts_.EndOf(place)));
    behind.Next();
    is_last = behind.is_over();
  });
  if (is_last && counts_[place].first < key) return counts_.Split(key, 1, 0, weight);
  unsplit_.emplace_back(key);
}

void DiskEngine::SplitInHalves() {
  for (; !unsplit_.empty() && !CacheMisses::HasMissed(work()); unsplit_.pop_back()) {
    if (!CacheMisses::Attempt(work(), [this] { SplitInHalf(counts_.Find(unsplit_.back())); })) return;
  }
}

void DiskEngine::SplitInHalf(KeyCounts::Place place) {
  const KeyCounts::Bucket& bucket = counts_[place];
  if (!counts_.IsTooLarge(bucket)) return;
  Flush();
  const BucketPart part = ScanBucket(KeysFrom(bucket.first, counts_.EndOf(place)), (bucket.count + bucket.gone) / 2);
  part.has_more ? SplitOff(place, part) : counts_.SetGone(place, part.gone);
}

}  // namespace lockstep::kvsm
