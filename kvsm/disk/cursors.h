// These cursors iterate over the store's data in RocksDB: KeyCursor in key order, and ChangeCursor in revision order.
//
// During an attempt on `work` (kvsm/cache_misses.h), each constructor and each method that moves may throw a miss. The
// cursor then still has its last key, but cannot move again.
#ifndef LOCKSTEP_KVSM_DISK_CURSORS_H_
#define LOCKSTEP_KVSM_DISK_CURSORS_H_

#include <rocksdb/iterator.h>
#include <rocksdb/slice.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvsm/disk/database.h"
#include "kvsm/disk/records.h"
#include "kvsm/disk/tombstones.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

class Pins;

// A sub-revision numbers the changes within one revision. kLastSub is greater than every real sub-revision.
inline constexpr uint32_t kLastSub = UINT32_MAX;

inline std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// Returns the version at which the RocksDB iterator `files` is positioned. The value is omitted if it is stored in the
// change record instead of the version record.
VersionView VersionAt(const rocksdb::Iterator& files, std::string_view key, ValueInfo& value);

// KeyCursor iterates over keys in order. It reads from `snapshot`, or the current data if that is null. To bound the
// time of one step, the cursor may stop partway through a long run of garbage-collected keys. Its current key is then
// only a placeholder: Find returns false for it, and the caller should move on with Next.
class KeyCursor {
 public:
  // With `pins_blocks`, the blocks that the cursor has passed stay in the cache.
  KeyCursor(const DiskDatabase& database, const Work& work, StateNumber state, const rocksdb::Snapshot* snapshot,
            const Tombstones& tombstones, const KeyRange& range, bool pins_blocks = false);

  void Seek(std::string_view key);
  void Next();
  bool is_over() const { return is_over_; }
  std::string_view key() const { return key_; }
  // Returns the prefix that the RocksDB keys of all versions of the current key share.
  const std::string& prefix() const { return prefix_; }

  // Finds the current key's version at revision `at`, and returns false if the key did not exist then. Call it at most
  // once per key. `found` is valid until the cursor moves, and includes the value if KeyRange::wants_values is set.
  bool Find(Revision at, VersionView& found);
  // Returns the size, as computed by BytesOf, of the version that the last call of Find returned.
  int64_t bytes_found() const { return bytes_found_; }

 private:
  // Returns the miss of a read that has begun at `key`.
  CacheMisses::Miss MissAt(std::string_view key) const;
  // Reads the keys from the current one on into the block cache, for about `units` of work.
  void Load(Work& work, Revision at, bool wants_values, uint64_t units, Pins& pins);
  bool FindNow(VersionView& found);
  // Reads a key's value from the change record (records.h) at the revision and sub-revision `position`.
  std::string_view TakeValue(ChangePosition position);
  void ReadAhead();
  // Returns the RocksDB key at which the iterator is positioned, or at which it paused while skipping many deleted
  // entries. Returns an empty view at the end.
  std::string_view Place();
  bool IsAtKey();
  void Settle();

  const DiskDatabase& database_;
  const Work& work_;
  const StateNumber state_;
  const rocksdb::Snapshot* const snapshot_;
  const Tombstones& tombstones_;
  const bool wants_values_;
  const bool pins_blocks_;
  std::string bound_;
  std::unique_ptr<rocksdb::Iterator> files_;
  Revision at_ = kNewest;  // The last call of Find has asked for this revision.
  bool is_over_ = false;
  std::string stopped_;
  std::string prefix_;
  std::string space_;
  std::string_view key_;
  rocksdb::PinnableSlice value_;
  int64_t bytes_found_ = 0;
  bool is_value_elsewhere_ = false;  // The last version found has its value in its change record.
  size_t ahead_;                     // ReadAhead reads this many values in parallel.
};

// ChangeCursor iterates over changes in revision order, starting at `first`.
class ChangeCursor {
 public:
  ChangeCursor(const DiskDatabase& database, const Work& work, StateNumber state, const rocksdb::Snapshot* snapshot,
               ChangePosition first, bool pins_blocks = false);

  void Seek(ChangePosition position);
  void Next();
  bool is_over() const { return is_over_; }
  const VersionView& change() const { return change_; }
  const Predecessor& before() const { return before_; }

 private:
  CacheMisses::Miss MissAt(ChangePosition position) const;
  void Read();

  const DiskDatabase& database_;
  const Work& work_;
  const StateNumber state_;
  const std::string bound_;
  std::unique_ptr<rocksdb::Iterator> files_;
  bool is_over_ = false;
  VersionView change_;
  Predecessor before_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_CURSORS_H_
