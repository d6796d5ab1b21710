// DiskEngine stores one complete state of the key-value store in a DiskDatabase. The state may be larger than memory.
//
// The changes of one event loop iteration (a turn) form a batch, which EndTurn commits atomically. Parts of the batch
// are written to RocksDB earlier if it grows large, or if a read misses the cache and so must find them in RocksDB.
// Recovery rolls those parts back if the batch was never committed.
//
// A put writes its value only to the `changes` column family, and stores the value's size in the `versions` column
// family. When an MVCC compaction discards old history, the garbage collector moves the values that are still needed
// from `changes` to `versions`.
#ifndef LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_
#define LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_

#include <rocksdb/write_batch.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kvsm/disk/collection_delay.h"
#include "kvsm/disk/collector.h"
#include "kvsm/disk/cursors.h"
#include "kvsm/disk/database.h"
#include "kvsm/disk/garbage.h"
#include "kvsm/disk/key_cache.h"
#include "kvsm/disk/key_counts.h"
#include "kvsm/disk/loader.h"
#include "kvsm/disk/records.h"
#include "kvsm/disk/rows.h"
#include "kvsm/disk/tombstones.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

class DiskEngine final : public Engine {
 public:
  // This string is the format version of the stored records.
  static constexpr const char* kFormat = "3";
  // A state that has bulk rows (see Engine::SetBulkRow) has this format version instead of kFormat. Older programs,
  // which would ignore those rows, then refuse to open it.
  static constexpr const char* kFormatWithBulkRows = "4";
  // These replace the two versions above until all dropped rows (see Engine::DropRows) have been collected.
  static constexpr const char* kFormatWithDroppedRows = "5";
  static constexpr const char* kFormatWithBulkAndDroppedRows = "6";

  DiskEngine(std::shared_ptr<DiskDatabase> database, StateNumber state);
  ~DiskEngine() override;

  // Recovers the state from the database. Errors: DataLoss; FailedPrecondition for an unsupported format.
  absl::Status Load();

  void Append(const VersionView& version) override;
  bool DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                  std::string& next) override;
  void LoadBase(const VersionView& version) override;
  void BeginLoad() override;
  absl::Status EndLoad(Visitor visitor) override;
  bool Find(std::string_view key, Revision at, VersionView& found) const override {
    return LookUp(key, at, /*wants_value=*/true, found);
  }
  bool FindWithoutValue(std::string_view key, VersionView& found) const override {
    return LookUp(key, kNewest, /*wants_value=*/false, found);
  }
  bool ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                std::string* next) const override;
  int64_t Count(const KeyRange& range, Revision at) const override;
  void ScanChanges(ChangePosition first, Revision last, Visitor visitor) const override;
  bool CompactSome(Revision revision, const Slice& slice) override;
  // A compaction's garbage is collected only after EndTurn has committed the compaction.
  bool Collect(size_t versions_max) override;
  bool may_be_replaying() const override { return may_be_replaying_; }
  void EndCollectionDelay() override { delay_.End(); }
  void Pin(Revision revision) override { ++pins_[revision]; }
  size_t pinned_revisions() const override { return pins_.size(); }
  void Unpin(Revision revision) override;
  bool Dismantle(const Slice& slice) override;
  int64_t bytes() const override { return bytes_; }
  int64_t key_count() const override { return counts_.total(); }
  bool keeps_views() const override { return false; }
  bool IsAtHand(const WantedKey& wanted) const override;
  std::function<void()> Prefetch(std::vector<WantedKey> keys) const override;
  std::function<void()> PrefetchForCommands(std::vector<WantedKey> keys) const override;

  bool is_persistent() const override { return database_->is_persistent(); }
  void SetRow(std::string_view name, std::string_view value) override;
  void DropRows(std::string_view prefix) override;
  bool ReuseRows(std::string_view name) override;
  void ScanRows(std::string_view begin, RowVisitor visitor) const override { rows_.Scan(begin, visitor); }
  void SetBulkRow(std::string_view name, std::string_view value) override;
  std::unique_ptr<RowCursor> FreezeBulkRows() override;
  absl::Status EndTurn() override;
  std::unique_ptr<Engine> Freeze() const override;

 private:
  struct BucketPart;
  class BulkCursor;

  // Turn holds the changes of the current loop iteration that have not been written to the database yet.
  struct Turn {
    rocksdb::WriteBatch batch;
    // `held` pins the keys that `batch` changes in the key cache, so that reads find their new versions until `batch`
    // is written to RocksDB. `holds_all` is false if some of those keys are not pinned.
    std::vector<HeldVersion> held;
    bool holds_all = true;

    // These two fields keep the result of the last key lookup alive.
    HeldVersion found;
    std::unique_ptr<OwnVersion> found_historical;
    // ScanChanges is visiting the change at this cursor, whose predecessor a watch may ask for.
    const ChangeCursor* visited = nullptr;
  };

  // Returns what `version` adds to the totals of its key's bucket (key_counts.h). `bytes` is the version's accounted
  // size (BytesOf), including its value.
  static KeyWeight WeightOf(const VersionView& version, int64_t bytes) {
    return version.is_deletion() ? KeyWeight{}
                                 : KeyWeight{bytes, BytesOf({version.key, {}}), version.lease != 0 ? 1 : 0};
  }
  KeyCursor KeysOf(const KeyRange& range) const {
    return {*database_, work(), state_, snapshot_.get(), tombstones_, range};
  }
  ChangeCursor ChangesFrom(ChangePosition first) const { return {*database_, work(), state_, snapshot_.get(), first}; }
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point) const {
    return database_->Iterate(family, is_point, snapshot_.get());
  }
  bool LookUp(std::string_view key, Revision at, bool wants_value, VersionView& found) const;
  // Returns the key's version at revision `at`, or null if the key did not exist. It is valid until the next call.
  const OwnVersion* FindVersion(std::string_view key, const std::string& prefix, Revision at, bool wants_value) const;
  // Works like FindVersion, but may return a version that a range tombstone has deleted.
  const OwnVersion* FindVersionIgnoringTombstones(std::string_view key, const std::string& prefix, Revision at,
                                                  bool wants_value) const;
  // Returns the miss of a lookup.
  CacheMisses::Miss MissOf(std::string_view key, Revision at, bool wants_value) const;
  // Reads the version at which the RocksDB iterator `files` is positioned. It may be called from any thread.
  static std::unique_ptr<OwnVersion> Read(const DiskDatabase& database, StateNumber state,
                                          const rocksdb::Iterator& files, std::string_view key, bool wants_value,
                                          bool may_wait);
  // Reads the value of a version that was cached without it. Returns false in the same cases as
  // DiskDatabase::ReadValue.
  bool AddValue(const std::string& prefix, HeldVersion& held, bool may_wait) const;
  // Adds the RocksDB records for one put or deletion of a key to the pending write batch.
  void WriteChange(const std::string& prefix, const VersionView& version, const Predecessor& before);
  // These methods update the size accounting (bytes() and garbage_). Measure adds a new version, and MeasureReplaced
  // records which compaction will free the replaced version `before`.
  void Measure(const VersionView& version);
  void MeasureReplaced(Revision revision, const Predecessor& before);
  // Lets go of all that refers to this state's data. Returns false if that has been done before.
  bool Release();

  // ---- buckets.cc
  // Returns a range without values. An empty `end` stands for the end of the key space.
  static KeyRange KeysFrom(std::string_view begin, std::string_view end);
  // Scans up to `keys_max` live and deleted keys of `range`, which lies within one bucket. A miss may split the bucket.
  BucketPart ScanBucket(const KeyRange& range, int64_t keys_max) const;
  // Makes a bucket of `part`, which begins at the first key of the bucket at `place`.
  void SplitOff(KeyCounts::Place place, const BucketPart& part) const;
  int64_t CountBefore(std::string_view key) const;
  void SplitBucket(std::string_view key, const KeyWeight& weight);
  // Splits the buckets of `unsplit_`, until the cache is missed.
  void SplitInHalves();
  void SplitInHalf(KeyCounts::Place place);

  // ---- deletions.cc
  bool DeleteEach(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                  std::string& next);
  // Deletes the key at the cursor `walk` by writing the deletion marker `deletion`. `found` is the version that the
  // marker replaces. Returns that version's revision, sub-revision and size.
  Predecessor WriteDeletion(const KeyCursor& walk, const VersionView& found, const VersionView& deletion);
  void DeleteBucket(KeyCounts::Place place, const Tombstone& tombstone);
  // A range tombstone stands for one deletion per key in its range, each with its own sub-revision. This method visits
  // those deletions from sub-revision `first` on. Returns false if the visitor stopped the scan.
  bool ScanTombstone(const Tombstone& tombstone, uint32_t first, Visitor visitor) const;
  // Writes per-key deletion markers for the first keys that the oldest range tombstone covers, and removes those keys
  // from its range. Each call adds up to `keys_max` units to the work budget for this task.
  void ExpandTombstone(size_t keys_max);

  // ---- batches.cc
  static constexpr std::string_view kFormatRow = "\1f";  // This row holds the format version.
  // Writes the pending write batch to RocksDB, so that iterators see its versions. This does not commit the changes:
  // recovery rolls them back after a crash unless EndTurn has committed them.
  void Flush() const;
  // Like Flush, but returns false without writing if the disk is full or RocksDB applies backpressure.
  bool TryFlush() const;
  // Writes the pending write batch to RocksDB if it is large, so that EndTurn has little left to write. Recovery rolls
  // these changes back after a crash unless EndTurn has committed them.
  void WriteEarly();
  // Adds the engine's own metadata rows and the caller's rows to the batch.
  void AddRows();
  void SetCountRows();
  // Records that the state has rows written by SetBulkRow, such as ZooKeeper's znodes. The next commit then changes the
  // on-disk format version to kFormatWithBulkRows.
  void MarkHasBulkRows();
  const char* CurrentFormat() const;
  void CollectRows(size_t rows_max);
  // Loads the engine's metadata rows. Returns false if one is corrupt.
  bool LoadRows();
  // Removes the versions of a batch that was never committed.
  void RemoveUnended();

  // ---- migrate.cc
  // Computes the size in bytes and the number of leased keys (KeyWeight) for every bucket of adjacent keys. On-disk
  // format 2 did not store these totals.
  void WeighAll();

  const std::shared_ptr<DiskDatabase> database_;
  const StateNumber state_;
  std::shared_ptr<const rocksdb::Snapshot> snapshot_;  // Only a read-only view made by Freeze has a snapshot.
  const std::unique_ptr<Turn> turn_;
  Rows rows_;
  // Is true if this engine's data is what a restart would recover. The database can also hold other engines' data, such
  // as a snapshot that is still being loaded.
  bool is_active_ = false;
  bool has_bulk_rows_ = false;
  std::unique_ptr<Loader> loader_;    // The loader exists only between BeginLoad and EndLoad.
  mutable KeyCounts counts_;          // A count may split buckets, which changes no result.
  std::vector<std::string> unsplit_;  // The buckets of these keys may be too large.
  int64_t bytes_ = 0;
  ChangePosition last_change_;
  int64_t unsynced_ = 0;  // Counts the changes since the last sync was started.
  // The state has been loaded, and no sync has been started since. A crash loses about the changes between two syncs.
  bool may_be_replaying_ = false;

  Tombstones tombstones_;
  // Holds the unspent work budget for expanding a range tombstone into per-key deletions. The budget accumulates over
  // calls of Collect until it is large enough to be worth a seek.
  uint64_t expansion_budget_ = 0;
  uint64_t row_budget_ = 0;  // This is the same for dropped rows.
  // Lets ScanTombstone resume where a recent call stopped. Each entry maps the (revision, sub-revision) of a
  // deletion to a key from which it is the first one.
  mutable std::map<std::pair<Revision, uint32_t>, std::string, std::greater<>> stops_;

  Revision compacted_ = 0;
  Revision compacted_before_ = 0;  // Holds the value that compacted_ had at the last commit.
  std::map<Revision, int> pins_;
  Garbage garbage_;
  std::optional<ChangePosition> compacting_;  // A compaction in progress resumes at this position.
  CollectionDelay delay_;
  Revision droppable_before_ = 0;  // The files of the changes before this revision may be dropped.

  std::unique_ptr<Collector> collector_;  // The collector is null after Dismantle has been called.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_
