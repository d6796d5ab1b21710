#include "kvsm/disk/database.h"

#include <rocksdb/db.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/statistics.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/disk/disk_engine.h"
#include "kvsm/disk/key_cache.h"
#include "runtime/rocks/cached_only.h"
#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::kvsm {
namespace {

// The key cache gets an eighth of the memory budget, and the memtables may use a quarter.
constexpr uint64_t kKeyCacheDivisor = 8;
constexpr uint64_t kMemtableDivisor = 4;

uint64_t KeyCacheBytes(const DiskOptions& options) {
  const uint64_t share = options.cache_bytes / kKeyCacheDivisor;
  return options.thresholds.key_cache_bytes != 0 ? std::min(options.thresholds.key_cache_bytes, share) : share;
}

// Extracts the prefix that all versions of a key share. The Bloom filters are built on these prefixes.
class KeyOfVersion final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "lockstep.KeyOfVersion"; }
  rocksdb::Slice Transform(const rocksdb::Slice& place) const override {
    return {place.data(), place.size() - kPlaceBytes};
  }
  bool InDomain(const rocksdb::Slice& place) const override { return place.size() > kPlaceBytes; }
};

}  // namespace

absl::StatusOr<std::shared_ptr<DiskDatabase>> DiskDatabase::Open(const DiskOptions& options) {
  if (options.cache_bytes < DiskOptions::kCacheBytesMin) {
    return absl::InvalidArgumentError("the disk engine needs at least " + std::to_string(DiskOptions::kCacheBytesMin) +
                                      " bytes of cache");
  }
  const DiskThresholds& thresholds = options.thresholds;
  const uint64_t rest_bytes = options.cache_bytes - KeyCacheBytes(options);
  auto files = runtime::StateFiles::Open(
      {.folder = options.folder,
       .cache_bytes = thresholds.block_cache_bytes != 0 ? thresholds.block_cache_bytes : rest_bytes,
       .unwritten_bytes = options.cache_bytes / kMemtableDivisor,
       .lasts = options.is_persistent,
       .failed = options.failed,
       .memory = options.memory,
       .is_killed = options.is_killed,
       .environment = options.environment,
       .thresholds = {.table_file_bytes = thresholds.table_file_bytes,
                      .block_bytes = thresholds.block_bytes,
                      .memtable_bytes = thresholds.memtable_bytes,
                      .flush_bytes = thresholds.flush_bytes,
                      .level0_files_max = thresholds.level0_files_max}},
      {{.name = "versions", .has_filter = true, .filtered_part = std::make_shared<KeyOfVersion>(), .is_kept = true},
       {.name = "changes", .is_in_order = true}});
  if (!files.ok()) return files.status();
  return std::shared_ptr<DiskDatabase>(new DiskDatabase(options, *std::move(files)));
}

DiskDatabase::DiskDatabase(const DiskOptions& options, std::unique_ptr<runtime::StateFiles> files)
    : options_(options),
      files_(std::move(files)),
      keys_(std::make_unique<KeyCache>(KeyCacheBytes(options), small_bytes_max())),
      statistics_(files_->statistics()),
      db_(&files_->db()),
      rows_(files_->family(0)),
      versions_(files_->family(1)),
      changes_(files_->family(2)) {}

DiskDatabase::~DiskDatabase() = default;

std::unique_ptr<Engine> DiskDatabase::MakeEngine() {
  return std::make_unique<DiskEngine>(shared_from_this(), files_->MakeState());
}

absl::StatusOr<std::unique_ptr<Engine>> DiskDatabase::OpenEngine() {
  if (files_->kept_state() == 0) return nullptr;
  auto engine = std::make_unique<DiskEngine>(shared_from_this(), files_->kept_state());
  files_->SetRecovering(true);
  absl::Status status = engine->Load();
  files_->SetRecovering(false);
  if (!status.ok()) return status;
  return engine;
}

std::function<absl::Status()> DiskDatabase::Sync() {
  return [self = shared_from_this()] { return self->files_->Sync(); };
}

// RocksDB 7 would keep these files even under a range tombstone, because it always finds a cheaper compaction in their
// family.
bool DiskDatabase::ReleaseChanges(StateNumber state, Revision changes_begin) {
  uint64_t views = 0;
  if (!db_->GetIntProperty(rocksdb::DB::Properties::kNumSnapshots, &views) || views > 0) return false;
  files_->DropAtNextSync({changes_, ChangePlace(state, {}), ChangePlace(state, {changes_begin, 0})});
  return true;
}

Storage::Poll DiskDatabase::Defragment() const {
  return [self = shared_from_this(), poll = files_->Defragment()] { return poll(); };
}

std::string DiskDatabase::checkpoint_form() const {
  return options_.is_persistent ? runtime::StateFiles::FormOf(std::string("lockstep keys ") + DiskEngine::kFormat)
                                : std::string();
}

std::function<absl::StatusOr<Storage::Copied>()> DiskDatabase::Copy(const std::string& name) {
  return [self = shared_from_this(), name]() -> absl::StatusOr<Copied> {
    Copied copied;
    auto files = self->files_->Copy(self->checkpoint_form(), name, copied.row);
    if (!files.ok()) return files.status();
    copied.files = *std::move(files);
    return copied;
  };
}

absl::StatusOr<std::shared_ptr<Storage>> DiskDatabase::Replace(const runtime::Checkpoint& copy) {
  auto files = files_->Replace(copy);
  if (!files.ok()) return files.status();
  keys_->SetCapacity(0);
  return std::shared_ptr<Storage>(new DiskDatabase(options_, *std::move(files)));
}

void DiskDatabase::ReadOrMiss(const Work& work, absl::FunctionRef<void()> read,
                              absl::FunctionRef<CacheMisses::Miss()> describe) const {
  if (!CacheMisses::IsAttempting(work)) return read();
  try {
    const runtime::CachedOnly cached_only;
    return read();
  } catch (CacheMisses::Miss& miss) {
    if (files_->cache_bytes() >= thresholds().block_bytes) miss = WithRoomToRepeat(describe());
    // The same place in new tables is other data, which no load has tried to keep yet.
    absl::StrAppend(&miss.place, " ", files_->tables_version());
    throw;
  }
}

// Where pinned blocks and memtables fill the cache, it keeps none of the indexes and filters that lead to those blocks.
CacheMisses::Miss DiskDatabase::WithRoomToRepeat(CacheMisses::Miss miss) const {
  struct Room {
    std::shared_ptr<const DiskDatabase> database;
    std::shared_ptr<void> enlargement{};
  };
  miss.load = [room = std::make_shared<Room>(Room{shared_from_this()}), load = std::move(miss.load)](uint64_t units) {
    if (units == CacheMisses::kRepeatedLoadUnits) room->enlargement = room->database->files_->EnlargeCache();
    load(units);
  };
  return miss;
}

// An error that is not a refusal comes again when the load, or the repeated attempt, reads the disk.
void DiskDatabase::Check(const rocksdb::Status& status) const {
  if (!status.ok() && runtime::CachedOnly::IsInForce()) throw CacheMisses::Miss();
  files_->Check(status);
}

std::unique_ptr<rocksdb::Iterator> DiskDatabase::Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point,
                                                         const rocksdb::Snapshot* snapshot, bool may_wait) const {
  return files_->Iterate(family, is_point, snapshot, may_wait);
}

bool DiskDatabase::ReadValue(StateNumber state, const rocksdb::Snapshot* snapshot, ChangePosition position,
                             rocksdb::PinnableSlice& space, std::string_view& value, bool may_wait) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  const std::string place = ChangePlace(state, position);
  space.Reset();
  if (may_wait) {
    const rocksdb::Status status = db_->Get(options, changes_, place, &space);
    if (status.IsNotFound()) return false;
    Check(status);
  } else {
    const runtime::CachedOnly cached_only;
    bool is_in_memory = false;
    // KeyMayExist can set `is_in_memory` even for a key that it knows to be absent, so its return value is checked too.
    if (!db_->KeyMayExist(options, changes_, place, space.GetSelf(), &is_in_memory) || !is_in_memory) return false;
    // RocksDB 11 may leave `is_in_memory` set and return no data when it would have had to read a file. No stored
    // change record is empty, so an empty result identifies that case.
    if (space.GetSelf()->empty()) return false;
    space.PinSelf();
  }
  VersionView change;
  Predecessor before;
  LOCKSTEP_CHECK(ReadChange({space.data(), space.size()}, change, before));
  value = change.value;
  return true;
}

void DiskDatabase::SetCacheBytes(uint64_t bytes) const {
  keys_->SetCapacity(bytes / kKeyCacheDivisor);
  files_->SetCacheBytes(bytes - bytes / kKeyCacheDivisor);
}

DiskStatistics DiskDatabase::figures() const {
  DiskStatistics figures{files_->figures()};
  figures.memory_bytes += keys_->used_bytes();
  figures.key_hits = statistics_->getTickerCount(rocksdb::ROW_CACHE_HIT);
  figures.key_misses = statistics_->getTickerCount(rocksdb::ROW_CACHE_MISS);
  return figures;
}

}  // namespace lockstep::kvsm
