// DiskEngine: the engine on disk: one state in a DiskDatabase, which may be larger than memory.
//
// What a turn changes is written in one piece at its end. Some of it is written earlier, if it is much, or when
// something must be read that memory does not know: after a crash that is taken back, unless its turn has ended. A
// value is written once, where its revision is; where its key is stands how large it is. A compaction moves the values
// that it leaves to their keys.
#ifndef LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_
#define LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_

#include <rocksdb/write_batch.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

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
  // How versions and changes are written; another number stands for other records.
  static constexpr const char* kFormat = "3";

  DiskEngine(std::shared_ptr<DiskDatabase> database, StateNumber state);
  ~DiskEngine() override;

  // Goes on with the state as it lies in the files. Errors: DataLoss.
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
  // Nothing of a compaction whose turn has not ended.
  bool Collect(size_t versions_max) override;
  void Pin(Revision revision) override { ++pins_[revision]; }
  void Unpin(Revision revision) override;
  bool Dismantle(const Slice& slice) override;
  int64_t bytes() const override { return bytes_; }
  int64_t key_count() const override { return counts_.total(); }
  bool keeps_views() const override { return false; }
  bool IsAtHand(const WantedKey& wanted) const override;
  std::function<void()> Prefetch(std::vector<WantedKey> keys) const override;
  std::function<void()> PrefetchForCommands(std::vector<WantedKey> keys) const override;

  bool lasts() const override { return database_->lasts(); }
  void SetRow(std::string_view name, std::string_view value) override;
  void ScanRows(std::string_view begin, RowVisitor visitor) const override { rows_.Scan(begin, visitor); }
  absl::Status EndTurn() override;
  std::unique_ptr<Engine> Freeze() const override;

 private:
  // What has been changed and is not written yet.
  struct Turn {
    rocksdb::WriteBatch batch;
    // Keys that it changes are held in the cache until it is written; false: not all of them.
    std::vector<HeldVersion> held;
    bool holds_all = true;

    // What was asked for last.
    HeldVersion found;
    std::unique_ptr<OwnVersion> found_in_the_past;
  };

  // `bytes`: what the version counts for with its value.
  static KeyWeight WeightOf(const VersionView& version, int64_t bytes) {
    return version.is_deletion() ? KeyWeight{}
                                 : KeyWeight{bytes, BytesOf({version.key, {}}), version.lease != 0 ? 1 : 0};
  }
  KeyCursor KeysOf(const KeyRange& range) const { return {*database_, state_, snapshot_.get(), tombstones_, range}; }
  ChangeCursor ChangesFrom(ChangePosition first) const { return {*database_, state_, snapshot_.get(), first}; }
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point) const {
    return database_->Iterate(family, is_point, snapshot_.get());
  }
  bool LookUp(std::string_view key, Revision at, bool wants_value, VersionView& found) const;
  // What the key was at a revision; null if it was not there. It lasts until the next call.
  const OwnVersion* Look(std::string_view key, const std::string& prefix, Revision at, bool wants_value) const;
  // The same as if there were no tombstones.
  const OwnVersion* LookBelow(std::string_view key, const std::string& prefix, Revision at, bool wants_value) const;
  // The version where `files` is. Any thread.
  static std::unique_ptr<OwnVersion> Read(const DiskDatabase& database, StateNumber state,
                                          const rocksdb::Iterator& files, std::string_view key, bool wants_value,
                                          bool may_wait);
  // Adds the value to a version in the cache. False: it must be looked for at its key; or as ReadValue.
  bool AddValue(const std::string& prefix, HeldVersion& held, bool may_wait) const;
  // Adds the records of a change to what the turn writes.
  void WriteChange(const std::string& prefix, const VersionView& version, const Predecessor& before);
  // Adds the newest change to bytes() and to what compactions set free; `before`: a version whose place one has taken.
  void Measure(const VersionView& version);
  void MeasureReplaced(Revision revision, const Predecessor& before);
  void SplitStretch(std::string_view key, const KeyWeight& weight);
  int64_t CountWithin(std::string_view begin, std::string_view end) const;
  int64_t CountBefore(std::string_view key) const;

  // ---- deletions.cc
  bool DeleteEach(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                  std::string& next);
  // Of the version that `walk` has just found.
  Predecessor WriteDeletion(const KeyCursor& walk, const VersionView& found, const VersionView& deletion);
  void DeleteStretch(KeyCounts::Place place, const Tombstone& tombstone);
  // Its deletions from sub `first` on. False: the visitor wants no more.
  bool ScanTombstone(const Tombstone& tombstone, uint32_t first, Visitor visitor) const;
  // Goes on with the oldest one.
  void ExpandTombstone(size_t keys_max);

  // ---- turns.cc
  // Writes versions before the turn ends, for whoever reads the files.
  void Flush() const;
  // The same, unless the disk is full or far behind: then false.
  bool TryFlush() const;
  // Writes what the turn has changed so far if it is much, so that its end is short.
  void WriteEarly();
  // Adds the engine's own rows, and those of others, to what the turn writes.
  void AddRows();
  void SetCountRows();
  // False: a row is damaged.
  bool LoadRows();
  // Removes the versions of a turn that never ended.
  void RemoveUnended();
  // Format 2 did not say what stretches weigh.
  void WeighAll();

  const std::shared_ptr<DiskDatabase> database_;
  const StateNumber state_;
  std::shared_ptr<const rocksdb::Snapshot> snapshot_;  // Of a frozen one.
  const std::unique_ptr<Turn> turn_;
  Rows rows_;
  bool serves_ = false;             // It is the state that the next start finds.
  std::unique_ptr<Loader> loader_;  // From BeginLoad until EndLoad.
  KeyCounts counts_;
  int64_t bytes_ = 0;
  ChangePosition last_change_;
  int64_t unsynced_ = 0;  // Changes since files were last asked to keep them.

  Tombstones tombstones_;
  uint64_t expansion_owed_ = 0;  // Keys that Collect was asked for, while they were too few.
  // Where readers of tombstones have stopped lately: keys, by revision and sub.
  mutable std::map<std::pair<Revision, uint32_t>, std::string, std::greater<>> stops_;

  Revision compacted_ = 0;
  Revision compacted_before_ = 0;  // As of the last turn that has ended.
  std::map<Revision, int> pins_;
  Garbage garbage_;
  std::optional<ChangePosition> compacting_;  // Where the compaction under way goes on.

  std::unique_ptr<Collector> collector_;  // Null once it is dismantled.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_DISK_ENGINE_H_
