#include "kvsm/disk/disk_engine.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/statistics.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "core/check.h"

namespace lockstep::kvsm {

namespace {

constexpr uint64_t kBucketsPerUnit = 64;

}  // namespace

DiskEngine::DiskEngine(std::shared_ptr<DiskDatabase> database, StateNumber state)
    : database_(std::move(database)),
      state_(state),
      turn_(std::make_unique<Turn>()),
      rows_(*database_, state_, turn_->batch),
      counts_(database_->options_.counted_keys_max, database_->thresholds().buckets_per_group),
      delay_(2 * database_->small_bytes_max()),
      collector_(std::make_unique<Collector>(*database_, state_, turn_->batch, [this] { Flush(); })) {
  work().SetClock(database_->options_.clock_micros);
}

DiskEngine::~DiskEngine() {
  // Delete this engine's data unless a restart would recover it. A restart recovers the data only if the engine is
  // persistent and has committed at least one write batch, which sets `is_active_`.
  if (snapshot_ == nullptr && !(is_active_ && is_persistent()) && Release()) {
    database_->files_->RemoveStates(state_, state_ + 1);
  }
}

std::unique_ptr<Engine> DiskEngine::Freeze() const {
  Flush();
  auto frozen = std::make_unique<DiskEngine>(database_, state_);
  frozen->snapshot_ = {database_->db_->GetSnapshot(), [database = database_](const rocksdb::Snapshot* snapshot) {
                         database->db_->ReleaseSnapshot(snapshot);
                       }};
  frozen->tombstones_ = tombstones_;
  return frozen;
}

// ---- Reads.

std::unique_ptr<OwnVersion> DiskEngine::Read(const DiskDatabase& database, StateNumber state,
                                             const rocksdb::Iterator& files, std::string_view key, bool wants_value,
                                             bool may_wait) {
  ValueInfo value;
  VersionView version = VersionAt(files, key, value);
  rocksdb::PinnableSlice space;
  const ChangePosition position{version.mod_revision, version.sub};
  const bool has_value = !value.is_elsewhere ||
                         (wants_value && database.ReadValue(state, nullptr, position, space, version.value, may_wait));
  return std::make_unique<OwnVersion>(version, has_value, BytesOf({key, {}}) + value.bytes);
}

bool DiskEngine::AddValue(const std::string& prefix, HeldVersion& held, bool may_wait) const {
  const OwnVersion& known = *held.get();
  VersionView version = known.view;
  rocksdb::PinnableSlice space;
  const ChangePosition position{version.mod_revision, version.sub};
  if (!database_->ReadValue(state_, nullptr, position, space, version.value, may_wait)) return false;
  held = database_->keys_->Insert(prefix, std::make_unique<OwnVersion>(version, true, known.counted));
  return true;
}

const OwnVersion* DiskEngine::FindVersion(std::string_view key, const std::string& prefix, Revision at,
                                          bool wants_value) const {
  const OwnVersion* const version = FindVersionIgnoringTombstones(key, prefix, at, wants_value);
  return version != nullptr && tombstones_.Hide(version->view, at) ? nullptr : version;
}

const OwnVersion* DiskEngine::FindVersionIgnoringTombstones(std::string_view key, const std::string& prefix,
                                                            Revision at, bool wants_value) const {
  // A point-in-time view must not use the key cache, which may hold versions that are newer than the view.
  LOCKSTEP_CHECK(snapshot_ == nullptr);
  if (const ChangeCursor* const visited = turn_->visited;
      visited != nullptr && visited->change().mod_revision - 1 == at && visited->change().key == key) {
    const Predecessor& before = visited->before();
    if (!before.exists && visited->change().sub == 0) return nullptr;
    if (before.exists && before.position.revision <= at) {
      turn_->found = database_->keys_->FindLarge(prefix, before.position);
      if (turn_->found.get() != nullptr) return turn_->found.get();
    }
  }
  HeldVersion held = database_->keys_->Find(prefix);
  const OwnVersion* newest = held.get();
  const auto describe = [&] { return MissOf(key, at, wants_value); };
  if (wants_value && newest != nullptr && !newest->has_value && newest->view.mod_revision <= at) {
    database_->ReadOrMiss(
        work(), [&] { AddValue(prefix, held, /*may_wait=*/true); }, describe);
    newest = held.get();
  }
  const bool is_known = newest != nullptr && (newest->has_value || !wants_value);
  database_->statistics_->recordTick(is_known ? rocksdb::ROW_CACHE_HIT : rocksdb::ROW_CACHE_MISS, 1);
  if (!is_known || newest->view.mod_revision > at) {
    const bool is_written = at == kNewest ? turn_->holds_all : turn_->batch.Count() == 0;
    if (!is_written) Flush();
    std::unique_ptr<OwnVersion> version;
    const auto read = [&] {
      const std::unique_ptr<rocksdb::Iterator> files = Iterate(database_->versions_, /*is_point=*/true);
      files->Seek(VersionPlace(prefix, at, kLastSub));
      database_->Check(files->status());
      if (files->Valid()) version = Read(*database_, state_, *files, key, wants_value, /*may_wait=*/true);
    };
    database_->ReadOrMiss(work(), read, describe);
    if (version == nullptr) {
      if (at == kNewest) held = database_->keys_->Insert(prefix, NoVersion(key));
      return nullptr;
    }
    LOCKSTEP_CHECK(version->has_value || !wants_value);
    if (version->view.is_deletion()) return nullptr;
    if (at != kNewest) {
      turn_->found_historical = std::move(version);
      return turn_->found_historical.get();
    }
    held = database_->keys_->Insert(prefix, std::move(version));
    newest = held.get();
  }
  turn_->found = std::move(held);
  return newest->view.is_deletion() ? nullptr : newest;
}

bool DiskEngine::LookUp(std::string_view key, Revision at, bool wants_value, VersionView& found) const {
  work().Spend(1);
  const OwnVersion* const version = FindVersion(key, KeyPrefix(state_, key), at, wants_value);
  if (version != nullptr) found = version->view;
  return version != nullptr;
}

bool DiskEngine::ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                          std::string* next) const {
  if (range.kind == KeyRange::Kind::kOne) {
    VersionView found;
    if (!LookUp(range.begin, at, range.wants_values, found)) return false;
    // Take over the cache entry that `found` points into, so that a key lookup by the visitor cannot release it.
    const HeldVersion held = std::move(turn_->found);
    const std::unique_ptr<OwnVersion> historical = std::move(turn_->found_historical);
    visitor(found);
    return false;
  }
  Flush();
  KeyCursor walk = KeysOf(range);
  bool enough = false;
  bool is_visited = false;
  try {
    for (int gone = 0; !walk.is_over(); is_visited = false) {
      if (enough || slice.is_over()) {
        if (next != nullptr) next->assign(walk.key());
        return true;
      }
      work().Spend(1);
      VersionView found;
      if (walk.Find(at, found)) {
        gone = 0;
        enough = !visitor(found);
        if (enough && next == nullptr) return false;
      } else if (snapshot_ == nullptr && ++gone >= database_->thresholds().deleted_keys_before_skip) {
        gone = 0;
        KeyCounts::Place place = counts_.Find(walk.key());
        const auto is_empty = [&] { return counts_[place].count == 0 && counts_[place].last_deleted <= at; };
        if (is_empty()) {
          while (is_empty()) {
            if (!counts_.Next(place)) return false;
          }
          walk.Seek(counts_[place].first);
          continue;
        }
      }
      is_visited = true;
      walk.Next();
    }
  } catch (const CacheMisses::Miss&) {
    if (next != nullptr) next->assign(walk.key()).append(is_visited ? 1 : 0, '\0');
    if (enough) return true;
    throw;
  }
  return false;
}

void DiskEngine::ScanChanges(ChangePosition first, Revision last, Visitor visitor) const {
  Flush();
  const Tombstone* tombstone = tombstones_.FirstFrom(first);
  for (ChangeCursor changes = ChangesFrom(first);; changes.Next()) {
    const VersionView& change = changes.change();
    const bool is_over = changes.is_over() || change.mod_revision > last;
    const auto next = is_over ? std::pair(last, kLastSub) : std::pair(change.mod_revision, change.sub);
    while (tombstone != nullptr && std::pair(tombstone->revision, tombstone->sub) < next) {
      if (!ScanTombstone(*tombstone, tombstone->revision == first.revision ? first.sub : 0, visitor)) return;
      tombstone = tombstones_.FirstFrom({tombstone->revision, tombstone->end_sub});
    }
    if (is_over) return;
    work().Spend(1);
    const absl::Cleanup leave = [this, outer = std::exchange(turn_->visited, &changes)] { turn_->visited = outer; };
    if (!visitor(change)) return;
  }
}

// ---- Changes.

void DiskEngine::Measure(const VersionView& version) {
  const int64_t bytes = BytesOf(version);
  last_change_ = {version.mod_revision, version.sub};
  bytes_ += bytes;
  garbage_.BeginAt(version.mod_revision);
  if (version.sub == counts_.keys_max()) garbage_.Summarize();
  // If a version is replaced at revision R, an MVCC compaction to revision R or later frees it. A deletion marker
  // written at revision R is freed only by a compaction to R + 1 or later.
  if (version.is_deletion()) garbage_.AddOf(version.mod_revision, {.later = bytes});
}

void DiskEngine::MeasureReplaced(Revision revision, const Predecessor& before) {
  using Freed = Garbage::Freed;
  garbage_.AddOf(revision,
                 before.position.revision == revision ? Freed{.later = before.bytes} : Freed{.at_once = before.bytes});
}

void DiskEngine::WriteChange(const std::string& prefix, const VersionView& version, const Predecessor& before) {
  const Revision revision = version.mod_revision;
  ++unsynced_;
  delay_.OnWritten(version.value.size());
  std::string record;
  record.reserve(version.key.size() + version.value.size() + 40);
  AppendVersion(version, /*with_value=*/version.is_deletion(), record);
  rocksdb::WriteBatch& batch = turn_->batch;
  database_->Check(batch.Put(database_->versions_, VersionPlace(prefix, revision, version.sub), record));
  record.clear();
  AppendChange(version, before, record);
  database_->Check(batch.Put(database_->changes_, ChangePlace(state_, {revision, version.sub}), record));
}

void DiskEngine::Append(const VersionView& version) {
  work().Spend(1);
  if (loader_ != nullptr) {
    Measure(version);
    // During a bulk load, the version that this change replaced is not known yet. The loader reports it later.
    if (garbage_.empty()) garbage_.Add(version.mod_revision, 0);
    return loader_->AddChange(version);
  }
  const std::string prefix = KeyPrefix(state_, version.key);
  const OwnVersion* const found =
      version.version == 1 ? nullptr : FindVersion(version.key, prefix, kNewest, /*wants_value=*/false);
  Measure(version);
  Predecessor before;
  KeyWeight more = WeightOf(version, BytesOf(version));
  if (found != nullptr) {
    before = {true, {found->view.mod_revision, found->view.sub}, found->counted};
    more = more - WeightOf(found->view, found->counted);
    MeasureReplaced(version.mod_revision, before);
  }
  WriteChange(prefix, version, before);
  counts_.Weigh(version.key, more, version.mod_revision);
  turn_->held.push_back(database_->keys_->Insert(prefix, std::make_unique<OwnVersion>(version)));
  if (version.is_deletion()) {
    if (before.exists) counts_.Remove(version.key, version.mod_revision);
  } else if (!before.exists && counts_.Add(version.key)) {
    SplitBucket(version.key, more);
  }
  SplitInHalves();
  WriteEarly();
}

// ---- Bulk loading.

void DiskEngine::BeginLoad() {
  loader_ = std::make_unique<Loader>(
      *database_, state_, [this](Revision revision, const Predecessor& before) { MeasureReplaced(revision, before); });
}

void DiskEngine::LoadBase(const VersionView& version) {
  bytes_ += BytesOf(version);
  loader_->AddBase(version);
}

absl::Status DiskEngine::EndLoad(Visitor visitor) {
  absl::Status status = loader_->Finish();
  loader_.reset();
  if (!status.ok()) return status;
  // Rebuild `counts_`, which counts keys in buckets of adjacent keys. Fill each bucket to half of its capacity, so that
  // it has room for new keys before it must be split.
  const int64_t enough = std::max<int64_t>(1, counts_.keys_max() / 2);
  int64_t passed = 0;
  bool goes_on = true;
  VersionView found;
  for (KeyCursor walk = KeysOf(KeyRange::From("").WithValues(false)); !walk.is_over(); walk.Next(), ++passed) {
    if (passed > 0 && passed % enough == 0) counts_.Split(walk.key(), 0, 0);
    counts_.Add(walk.key());
    if (walk.Find(kNewest, found)) {
      counts_.Weigh(walk.key(), WeightOf(found, walk.bytes_found()), found.mod_revision);
      goes_on = goes_on && visitor(found);
    } else {
      counts_.Remove(walk.key(), found.mod_revision);
    }
  }
  return status;
}

// ---- Compaction and garbage collection.

// Subtracts the bytes that the compaction frees from the state's size, bytes(). Garbage (garbage.h) knows the total
// for each bucket of revisions that is compacted entirely. For the last, partly compacted bucket, the bytes are added
// up from the change records.
bool DiskEngine::CompactSome(Revision revision, const Slice& slice) {
  LOCKSTEP_CHECK(revision >= compacted_);
  if (revision == compacted_) return false;
  const auto subtract = [this](int64_t bytes) {
    bytes_ -= bytes;
    delay_.OnFreed(bytes);
  };
  while (garbage_.FirstEndsBy(revision)) {
    if (slice.is_over()) return true;
    const uint64_t buckets = work().Threshold(kBucketsPerUnit);
    for (uint64_t i = 0; i < buckets && garbage_.FirstEndsBy(revision); ++i) subtract(garbage_.TakeFirst());
    work().Spend(1);
  }
  if (garbage_.FirstContains(revision)) {
    const Revision after = std::max(compacted_, garbage_.first_revision() - 1);
    if (!compacting_.has_value()) compacting_ = ChangePosition{std::max<Revision>(0, after), 0};
    Flush();
    const auto free = [&](Revision at, int64_t bytes) {
      if (at <= after || at > revision) return;
      subtract(bytes);
      garbage_.Add(at, -bytes);
    };
    const bool has_more = CacheMisses::Step(work(), [&] {
      ChangeCursor changes = ChangesFrom(*compacting_);
      while (!changes.is_over() && changes.change().mod_revision <= revision) {
        if (slice.is_over()) return true;
        const VersionView& change = changes.change();
        const Predecessor& before = changes.before();
        work().Spend(1);
        if (garbage_.summaries().contains(change.mod_revision)) {
          compacting_ = {change.mod_revision + 1, 0};
          changes.Seek(*compacting_);
          continue;
        }
        if (before.exists) free(change.mod_revision + (before.position.revision == change.mod_revision), before.bytes);
        if (change.is_deletion()) free(change.mod_revision + 1, BytesOf(change));
        compacting_ = {change.mod_revision, change.sub + 1};
        changes.Next();
      }
      return false;
    });
    if (has_more) return true;
    for (const auto& [large, freed] : garbage_.summaries()) {
      free(large, freed.at_once);
      free(large + 1, freed.later);
    }
  }
  garbage_.DropSummariesBefore(revision);
  compacting_.reset();
  compacted_ = revision;
  delay_.OnCompacted(revision, bytes_);
  return false;
}

void DiskEngine::Unpin(Revision revision) {
  const auto at = pins_.find(revision);
  LOCKSTEP_CHECK(at != pins_.end());
  if (--at->second == 0) pins_.erase(at);
}

bool DiskEngine::Collect(size_t versions_max) {
  // Pause garbage collection while the disk is full: its writes would pile up in memory that is needed to apply
  // commands. The collection resumes after the next command.
  if (!database_->space().ok()) return false;
  if (rows_.can_collect()) {
    CollectRows(versions_max);
    return true;
  }
  // Range tombstones are expanded into per-key deletions first. The collector reads only change records, so it would
  // otherwise remove versions that a tombstone still needs.
  if (!tombstones_.empty()) {
    ExpandTombstone(versions_max);
    return true;
  }
  const Revision readable = pins_.empty() ? compacted_before_ : std::min(compacted_before_, pins_.begin()->first);
  const Revision before = collector_->changes_begin();
  const bool more = collector_->Collect(std::min(readable, delay_.released()), readable, versions_max, work());
  // When a collection ends, its last batch is written at once, so that a defragmentation sees all of the removals.
  const bool has_ended = collector_->changes_begin() != before;
  if (has_ended) Flush();
  if (more && turn_->batch.Count() >= database_->thresholds().collected_records) TryFlush();
  // Merge adjacent buckets of `counts_` that hold few keys. For this purpose a bucket's size excludes the deleted keys
  // that earlier garbage collections purged. It still includes the keys that this collection purged, because they slow
  // down scans until RocksDB compacts their files.
  if (has_ended) counts_.Join(before);
  return more;
}

bool DiskEngine::Dismantle(const Slice&) {
  if (Release()) database_->files_->DiscardState(state_);
  return false;
}

bool DiskEngine::Release() {
  if (collector_ == nullptr) return false;
  collector_.reset();
  loader_.reset();
  turn_->batch.Clear();
  turn_->held.clear();
  return true;
}

}  // namespace lockstep::kvsm
