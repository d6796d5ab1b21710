// KeyCounts counts keys in buckets of adjacent keys, because an LSM tree cannot count a range quickly.
//
//     buckets:   ["", "f") 1804   ["f", "k") 0   ["k", ...) 977        each holds a bounded number of keys
//
// To count a range, the caller adds up whole buckets and scans only the two at its ends. Deleted keys stay in the
// database until a compaction, and a scan must skip them, so they count toward a bucket's size. The counts are kept in
// memory, where they take less than a byte per key.
#ifndef LOCKSTEP_KVSM_DISK_KEY_COUNTS_H_
#define LOCKSTEP_KVSM_DISK_KEY_COUNTS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"

namespace lockstep::kvsm {

// KeyWeight holds the total size of a set of keys and the number of them that have a lease. With these totals, the keys
// can be deleted without reading them.
struct KeyWeight {
  int64_t bytes = 0;           // Sums the accounted sizes (BytesOf) of the keys' newest versions.
  int64_t deletion_bytes = 0;  // Sums what the keys' deletion markers would add to the store's reported size.
  int64_t leased = 0;          // Counts the keys that have a lease.

  KeyWeight& operator+=(const KeyWeight& more) {
    return *this = {bytes + more.bytes, deletion_bytes + more.deletion_bytes, leased + more.leased};
  }
  KeyWeight operator-(const KeyWeight& less) const {
    return {bytes - less.bytes, deletion_bytes - less.deletion_bytes, leased - less.leased};
  }
  bool operator==(const KeyWeight&) const = default;
};

class KeyCounts {
 public:
  // Keys are counted in buckets of adjacent keys. A bucket must be split when it has more than `keys_max` live keys, or
  // more than 2 * `keys_max` live and deleted keys together. Buckets are stored in groups, and a group is split when it
  // has more than `group_max` buckets.
  explicit KeyCounts(int64_t keys_max, size_t group_max = 512);

  struct Bucket {
    std::string first;  // The bucket starts at this key, which is "" for the first bucket.
    int64_t count = 0;
    int64_t gone = 0;          // This is an upper bound on the bucket's deleted keys that are still on disk.
    int64_t last_deleted = 0;  // No key of the bucket was deleted after this revision.
    KeyWeight weight;          // Holds the total size of the bucket's live keys, and how many have a lease.
    int64_t last_changed = 0;  // Holds the revision of the bucket's latest change since startup, or 0.
    bool is_changed = false;   // Is true if the bucket has changed since the last TakeChanged.
    int misses = 0;  // Counts the scans that have missed the cache since the last complete one. It is not stored.
  };
  struct Place {
    size_t group = 0;
    size_t at = 0;
  };

  // Returns the bucket that contains `key`. This and the other per-key methods take O(log keys) time.
  Place Find(std::string_view key) const;
  const Bucket& operator[](Place place) const { return groups_[place.group].buckets[place.at]; }
  // Advances `place` to the next bucket. Returns false if there is none.
  bool Next(Place& place) const;
  // Returns the lower bound of the next bucket, or an empty string if there is none.
  std::string EndOf(Place place) const { return Next(place) ? (*this)[place].first : std::string(); }

  // Counts a new key. Returns true if its bucket must be split.
  bool Add(std::string_view key);
  bool IsTooLarge(const Bucket& bucket) const {
    return bucket.count > keys_max_ || bucket.count + bucket.gone > 2 * keys_max_;
  }
  // Records that `key` was deleted at `revision`.
  void Remove(std::string_view key, int64_t revision);
  // Records that all keys of the bucket were deleted. Returns the KeyWeight totals of those keys.
  KeyWeight RemoveAll(Place place, int64_t revision);
  // Adds `more` to the KeyWeight totals of the bucket that contains `key`. The key was created, changed or deleted at
  // `revision`.
  void Weigh(std::string_view key, const KeyWeight& more, int64_t revision);
  // Splits a bucket in two, so that a new bucket starts at the key `first`. `count` (live keys), `gone` (deleted keys)
  // and `weight` describe the new bucket.
  void Split(std::string_view first, int64_t count, int64_t gone, const KeyWeight& weight = {});
  // Sets the number of deleted keys in the bucket at `place` to the exact value `gone`. The running count can be too
  // high, because the Remove method counts a key again each time that it is deleted.
  void SetGone(Place place, int64_t gone);
  void SetMisses(Place place, int misses) { groups_[place.group].buckets[place.at].misses = misses; }
  // Merges small adjacent buckets. Deleted keys normally count toward a bucket's size, but this method first resets
  // that count in each bucket whose deletions all precede revision `horizon`.
  void Join(int64_t horizon);

  // Visits the buckets that have changed since the last call. `bucket` is null if no bucket starts at `first` any more.
  void TakeChanged(absl::FunctionRef<void(const std::string& first, const Bucket* bucket)> visitor);
  size_t changed() const { return changed_.size(); }
  // Restores a bucket that TakeChanged reported earlier. Requires: buckets are loaded in ascending order of their start
  // keys (Bucket::first), and the first bucket's start key is the empty string.
  void Load(const Bucket& bucket);

  // Returns the number of keys before the bucket at `place`. Buckets are stored in groups, so it adds the totals of the
  // preceding groups to the counts of the preceding buckets in the same group.
  int64_t Before(Place place) const;
  int64_t total() const { return total_; }
  int64_t keys_max() const { return keys_max_; }

 private:
  void Change(Bucket& bucket);
  void SplitGroup(size_t at);

  struct Group {
    std::vector<Bucket> buckets;  // A group always has at least one bucket.
    int64_t count = 0;
  };

  const int64_t keys_max_;
  const size_t group_max_;
  std::vector<Group> groups_;
  int64_t total_ = 0;
  // Lists the start key of each bucket (range of adjacent keys) that has been changed or removed since the last call of
  // TakeChanged.
  std::vector<std::string> changed_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_KEY_COUNTS_H_
