// Cursors: what the files hold of a state, read in order: its keys, each with its versions; its changes.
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

// Behind every change of a revision.
inline constexpr uint32_t kLastSub = UINT32_MAX;

inline std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// The version where `files` is, without its value if that lies elsewhere.
VersionView VersionAt(const rocksdb::Iterator& files, std::string_view key, ValueNote& value);

// Keys in their order. `snapshot`: the files as they were then; null: as they are now. No step is long: among very
// many keys that the collector has removed, it stops at one now and then, which has no versions.
class KeyCursor {
 public:
  KeyCursor(const DiskDatabase& database, StateNumber state, const rocksdb::Snapshot* snapshot,
            const Tombstones& tombstones, const KeyRange& range);

  void Seek(std::string_view key);
  void Next();
  bool is_over() const { return is_over_; }
  std::string_view key() const { return key_; }
  // What the places of all its versions begin with.
  const std::string& prefix() const { return prefix_; }

  // What the key was at a revision; false: it was not there. To be asked once for each key; what it refers to lasts
  // until the cursor goes on. Its value is there if the range wants values.
  bool Find(Revision at, VersionView& found);
  // What the version found last counts for.
  int64_t bytes_found() const { return bytes_found_; }

 private:
  // The value of the version at hand, which lies with its change.
  std::string_view TakeValue(ChangePosition position);
  void ReadAhead();
  // Where the files are, or where they have stopped among removed versions. Empty: at their end.
  std::string_view Place();
  bool IsAtKey();
  void Settle();

  const DiskDatabase& database_;
  const StateNumber state_;
  const rocksdb::Snapshot* const snapshot_;
  const Tombstones& tombstones_;
  const bool wants_values_;
  const std::string bound_;
  const std::unique_ptr<rocksdb::Iterator> files_;
  bool is_over_ = false;
  std::string stopped_;
  std::string prefix_;
  std::string space_;
  std::string_view key_;
  rocksdb::PinnableSlice value_;
  int64_t bytes_found_ = 0;
  size_t ahead_;  // Values that are read at once.
};

// Changes in their order, from `first` on.
class ChangeCursor {
 public:
  ChangeCursor(const DiskDatabase& database, StateNumber state, const rocksdb::Snapshot* snapshot,
               ChangePosition first);

  void Seek(ChangePosition position);
  void Next();
  bool is_over() const { return is_over_; }
  const VersionView& change() const { return change_; }
  const Predecessor& before() const { return before_; }

 private:
  void Read();

  const DiskDatabase& database_;
  const StateNumber state_;
  const std::string bound_;
  const std::unique_ptr<rocksdb::Iterator> files_;
  bool is_over_ = false;
  VersionView change_;
  Predecessor before_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_CURSORS_H_
