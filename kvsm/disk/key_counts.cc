#include "kvsm/disk/key_counts.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/check.h"

namespace lockstep::kvsm {

KeyCounts::KeyCounts(int64_t keys_max, size_t group_max) : keys_max_(keys_max), group_max_(group_max) {
  groups_.push_back({{Bucket{}}});
}

KeyCounts::Place KeyCounts::Find(std::string_view key) const {
  const auto group = std::prev(std::upper_bound(
      std::next(groups_.begin()), groups_.end(), key,
      [](std::string_view wanted, const Group& other) { return wanted < other.buckets.front().first; }));
  const std::vector<Bucket>& buckets = group->buckets;
  const auto bucket =
      std::prev(std::upper_bound(std::next(buckets.begin()), buckets.end(), key,
                                 [](std::string_view wanted, const Bucket& other) { return wanted < other.first; }));
  return {static_cast<size_t>(group - groups_.begin()), static_cast<size_t>(bucket - buckets.begin())};
}

bool KeyCounts::Next(Place& place) const {
  if (++place.at < groups_[place.group].buckets.size()) return true;
  place.at = 0;
  return ++place.group < groups_.size();
}

void KeyCounts::Change(Bucket& bucket) {
  if (!std::exchange(bucket.is_changed, true)) changed_.push_back(bucket.first);
}

bool KeyCounts::Add(std::string_view key) {
  const Place place = Find(key);
  Group& group = groups_[place.group];
  Bucket& bucket = group.buckets[place.at];
  ++bucket.count;
  ++group.count;
  ++total_;
  Change(bucket);
  return IsTooLarge(bucket);
}

void KeyCounts::Remove(std::string_view key, int64_t revision) {
  const Place place = Find(key);
  Group& group = groups_[place.group];
  Bucket& bucket = group.buckets[place.at];
  --bucket.count;
  --group.count;
  --total_;
  ++bucket.gone;
  bucket.last_deleted = std::max(bucket.last_deleted, revision);
  Change(bucket);
  LOCKSTEP_CHECK(bucket.count >= 0);
}

KeyWeight KeyCounts::RemoveAll(Place place, int64_t revision) {
  Group& group = groups_[place.group];
  Bucket& bucket = group.buckets[place.at];
  group.count -= bucket.count;
  total_ -= bucket.count;
  bucket.gone += std::exchange(bucket.count, 0);
  bucket.last_deleted = bucket.last_changed = revision;
  Change(bucket);
  return std::exchange(bucket.weight, {});
}

void KeyCounts::Weigh(std::string_view key, const KeyWeight& more, int64_t revision) {
  const Place place = Find(key);
  Bucket& bucket = groups_[place.group].buckets[place.at];
  bucket.last_changed = std::max(bucket.last_changed, revision);
  bucket.weight += more;
  if (more != KeyWeight{}) Change(bucket);
}

void KeyCounts::Split(std::string_view first, int64_t count, int64_t gone, const KeyWeight& weight) {
  const Place place = Find(first);
  Group& group = groups_[place.group];
  Bucket& bucket = group.buckets[place.at];
  LOCKSTEP_CHECK(bucket.first < first && count <= bucket.count && gone <= bucket.gone);
  bucket.count -= count;
  bucket.gone -= gone;
  bucket.weight = bucket.weight - weight;
  Change(bucket);
  Bucket upper{std::string(first), count, gone, bucket.last_deleted, weight, bucket.last_changed};
  upper.misses = std::exchange(bucket.misses, 0);
  Change(upper);
  group.buckets.insert(group.buckets.begin() + static_cast<ptrdiff_t>(place.at) + 1, std::move(upper));
  SplitGroup(place.group);
}

void KeyCounts::SetGone(Place place, int64_t gone) {
  Bucket& bucket = groups_[place.group].buckets[place.at];
  bucket.gone = gone;
  Change(bucket);
}

void KeyCounts::SplitGroup(size_t at) {
  Group& group = groups_[at];
  if (group.buckets.size() <= group_max_) return;
  Group upper;
  const auto middle = group.buckets.begin() + static_cast<ptrdiff_t>(group_max_ / 2);
  upper.buckets.assign(std::make_move_iterator(middle), std::make_move_iterator(group.buckets.end()));
  group.buckets.erase(middle, group.buckets.end());
  for (const Bucket& moved : upper.buckets) upper.count += moved.count;
  group.count -= upper.count;
  groups_.insert(groups_.begin() + static_cast<ptrdiff_t>(at) + 1, std::move(upper));
}

void KeyCounts::Load(const Bucket& bucket) {
  Group& group = groups_.back();
  if (bucket.first.empty()) {
    group.buckets.front() = bucket;
  } else {
    group.buckets.push_back(bucket);
  }
  group.count += bucket.count;
  total_ += bucket.count;
  SplitGroup(groups_.size() - 1);
}

void KeyCounts::TakeChanged(absl::FunctionRef<void(const std::string& first, const Bucket* bucket)> visitor) {
  for (const std::string& first : changed_) {
    const Place place = Find(first);
    Bucket& bucket = groups_[place.group].buckets[place.at];
    if (bucket.first == first) bucket.is_changed = false;
    visitor(first, bucket.first == first ? &bucket : nullptr);
  }
  changed_.clear();
}

void KeyCounts::Join(int64_t horizon) {
  const auto size = [](const Bucket& bucket) { return bucket.count + bucket.gone; };
  for (Group& group : groups_) {
    std::vector<Bucket>& buckets = group.buckets;
    for (Bucket& bucket : buckets) {
      if (bucket.last_deleted < horizon) bucket.gone = 0;
    }
    size_t last = 0;
    for (size_t at = 1; at < buckets.size(); ++at) {
      if (size(buckets[last]) + size(buckets[at]) <= keys_max_ / 2) {
        buckets[last].count += buckets[at].count;
        buckets[last].gone += buckets[at].gone;
        buckets[last].last_deleted = std::max(buckets[last].last_deleted, buckets[at].last_deleted);
        buckets[last].weight += buckets[at].weight;
        buckets[last].last_changed = std::max(buckets[last].last_changed, buckets[at].last_changed);
        Change(buckets[last]);
        changed_.push_back(std::move(buckets[at].first));
      } else if (++last != at) {
        buckets[last] = std::move(buckets[at]);
      }
    }
    buckets.resize(last + 1);
  }
  // Merge adjacent groups of buckets that have become small.
  size_t last = 0;
  for (size_t at = 1; at < groups_.size(); ++at) {
    std::vector<Bucket>& into = groups_[last].buckets;
    std::vector<Bucket>& from = groups_[at].buckets;
    if (into.size() + from.size() <= group_max_ / 2) {
      into.insert(into.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
      groups_[last].count += groups_[at].count;
    } else if (++last != at) {
      groups_[last] = std::move(groups_[at]);
    }
  }
  groups_.resize(last + 1);
}

int64_t KeyCounts::Before(Place place) const {
  int64_t count = 0;
  for (size_t group = 0; group < place.group; ++group) count += groups_[group].count;
  const std::vector<Bucket>& buckets = groups_[place.group].buckets;
  for (size_t at = 0; at < place.at; ++at) count += buckets[at].count;
  return count;
}

}  // namespace lockstep::kvsm
