#include "kvsm/disk/collector.h"

#include <rocksdb/write_batch.h>

#include <utility>
#include <vector>

#include "kvsm/disk/key_cache.h"
#include "kvsm/disk/pins.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {

bool Collector::Load(Revision changes_begin, std::string_view row) {
  changes_begin_ = horizon_ = changes_begin;
  next_ = {changes_begin, 0};
  if (row.empty()) return true;
  uint64_t horizon = 0;
  uint64_t revision = 0;
  uint64_t sub = 0;
  if (!TakeVarint(row, horizon) || !TakeVarint(row, revision) || !TakeVarint(row, sub)) return false;
  horizon_ = static_cast<Revision>(horizon);
  next_ = {static_cast<Revision>(revision), static_cast<uint32_t>(sub)};
  is_collecting_ = horizon_ > changes_begin_;
  return true;
}

bool Collector::Collect(Revision horizon, Revision readable, size_t versions_max, Work& work) {
  if (horizon > horizon_) {
    // The horizon has advanced. Process the changes made at the old
    // horizon again: their deletion markers had to be kept while that revision was readable, and can now be removed.
    if (next_.revision >= horizon_) next_ = {horizon_, 0};
    horizon_ = horizon;
    is_collecting_ = true;
    cursor_.reset();  // The old cursor cannot see newer writes, which may now be collectable too.
  }
  if (!is_collecting_) return false;
  const uint64_t enough = work.done() + versions_max;
  const Slice slice(work);
  bool more = true;
  CacheMisses::Attempt(work, [&] {
    try {
      while (more && work.done() < enough && !slice.is_over()) more = CollectOne(readable, work);
    } catch (const CacheMisses::Miss&) {
      cursor_.reset();
      throw;
    }
  });
  WriteRow();
  if (more) return true;
  cursor_.reset();
  is_collecting_ = false;
  changes_begin_ = horizon_;
  // A range tombstone makes RocksDB rewrite the newest changes too. Where collections are delayed, there are many, so
  // only whole files are dropped (DiskDatabase::ReleaseChanges).
  if (horizon_ < readable && database_.options_.is_persistent) return false;
  const std::string begin = ChangePlace(state_, {});
  database_.Check(batch_.DeleteRange(database_.changes_, begin, ChangePlace(state_, {changes_begin_, 0})));
  return false;
}

bool Collector::CollectOne(Revision readable, Work& work) {
  const auto forget = [this](const std::string& place) { database_.Check(batch_.Delete(database_.versions_, place)); };
  if (cursor_ == nullptr || ++cursor_steps_ > database_.thresholds().collector_cursor_steps) {
    if (batch_.Count() > 0) WriteRow();
    flush_();
    cursor_ = std::make_unique<ChangeCursor>(database_, work, state_, /*snapshot=*/nullptr, next_);
    cursor_steps_ = 0;
  }
  const VersionView& change = cursor_->change();
  if (cursor_->is_over() || change.mod_revision > horizon_) return false;
  work.Spend(1);
  const Predecessor& before = cursor_->before();
  const std::string prefix = KeyPrefix(state_, change.key);
  const bool survives =
      !change.is_deletion() && change.mod_revision < horizon_ && !HasLaterVersion(prefix, change, readable, work);
  if (before.exists && before.position.revision < horizon_) {
    forget(VersionPlace(prefix, before.position.revision, before.position.sub));
  }
  const std::string place = VersionPlace(prefix, change.mod_revision, change.sub);
  if (change.is_deletion() && change.mod_revision < horizon_) forget(place);
  if (survives) {
    std::string record;
    AppendVersion(change, /*with_value=*/true, record);
    database_.Check(batch_.Put(database_.versions_, place, record));
    work.SpendBytes(record.size());
  }
  next_ = {change.mod_revision, change.sub + 1};
  cursor_->Next();
  if (batch_.GetDataSize() > database_.thresholds().batch_bytes) {
    WriteRow();
    flush_();
  }
  return true;
}

CacheMisses::Miss Collector::MissOfLookups(Revision readable) const {
  const auto load = [pins = std::make_shared<Pins>(database_), state = state_, first = next_,
                     readable](uint64_t units) {
    const DiskDatabase& database = pins->database();
    std::vector<std::string> places;
    Work work;
    for (ChangeCursor changes(database, work, state, /*snapshot=*/nullptr, first);
         !changes.is_over() && work.done() < units; changes.Next()) {
      const VersionView& change = changes.change();
      work.Spend(1);
      work.SpendBytes(change.value.size());
      if (change.value.size() <= database.small_bytes_max()) continue;
      places.push_back(VersionPlace(KeyPrefix(state, change.key), readable, kLastSub));
    }
    database.files_->Read(database.versions_, places, /*is_exact=*/false);
    if (!places.empty()) pins->SeekVersion(places.front());
  };
  return {"lookup " + ChangePlace(state_, next_), load};
}

bool Collector::HasLaterVersion(const std::string& prefix, const VersionView& version, Revision readable,
                                const Work& work) const {
  const auto is_later = [&version](ChangePosition other) {
    return std::pair(other.revision, other.sub) > std::pair(version.mod_revision, version.sub);
  };
  const HeldVersion held = database_.keys_->Find(prefix);
  if (const OwnVersion* const newest = held.get(); newest != nullptr && newest->view.mod_revision <= readable)
    return is_later({newest->view.mod_revision, newest->view.sub});
  if (version.value.size() <= database_.small_bytes_max()) return false;
  std::unique_ptr<rocksdb::Iterator> files;
  const auto seek = [&] {
    files = database_.Iterate(database_.versions_, /*is_point=*/true, nullptr);
    files->Seek(VersionPlace(prefix, readable, kLastSub));
    database_.Check(files->status());
  };
  database_.ReadOrMiss(work, seek, [&] { return MissOfLookups(readable); });
  return files->Valid() && is_later(PositionOfVersion(View(files->key())));
}

// Adds the row that records the collector's progress to the same write batch as the deletions that it covers.
// Otherwise, processing a change again after a restart could resurrect a removed version.
void Collector::WriteRow() {
  std::string row;
  for (const int64_t number : {horizon_, next_.revision, int64_t{next_.sub}}) {
    AppendVarint(row, static_cast<uint64_t>(number));
  }
  database_.Check(batch_.Put(database_.rows_, RowPlace(state_, kRow), row));
}

}  // namespace lockstep::kvsm
