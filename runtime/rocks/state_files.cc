#include "runtime/rocks/state_files.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/statistics.h>
#include <rocksdb/version.h>
#include <rocksdb/write_buffer_manager.h>

#include <atomic>
#include <bit>
#include <cstdio>
#include <cstdlib>

#include "base/big_endian.h"
#include "base/status_macros.h"
#include "runtime/descriptors/directory_handle.h"
#include "runtime/rocks/background_work.h"
#include "runtime/rocks/deferring_file_system.h"
#include "runtime/rocks/options_file_system.h"
#include "runtime/rocks/rocksdb_options.h"
#include "runtime/rocks/rocksdb_versions.h"
#include "runtime/rocks/state_copy.h"
#include "runtime/rocks/state_folders.h"
#include "runtime/rocks/verifying_file_system.h"

namespace lockstep::runtime {
namespace {

// These two rows describe the whole database, which can hold several numbered states of the state machine. They store
// the number of the active state, and the last number that was assigned.
constexpr std::string_view kActiveStateRow = "serves";
constexpr std::string_view kLast = "last";
// A parallel read uses one helper thread per this many keys.
constexpr size_t kKeysPerReader = 8;
constexpr uint64_t kScrubRestMicros = 60'000'000;

absl::Status StatusIn(const std::string& folder, const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = WithDirectoryNames(folder + ": " + status.ToString());
  if (IsDiskFull(status)) return absl::ResourceExhaustedError(text);
  return status.IsCorruption() ? absl::DataLossError(text) : absl::UnavailableError(text);
}

rocksdb::Status Destroy(StorageEnvironment& environment, const std::string& folder) {
  rocksdb::Env& env = environment.env();
  rocksdb::Status status = env.FileExists(folder);
  if (status.IsNotFound()) return rocksdb::Status::OK();
  if (status.ok()) status = RemoveLeftovers(env, folder, 0);
  return status.ok() ? rocksdb::DestroyDB(folder, rocksdb::Options(MakeDatabaseOptions(environment), {})) : status;
}

// RocksDB opens files by their paths at any time. Meanwhile the folder may be renamed, or the program may change its
// working directory. Whatever has such a path also has the environment, which therefore keeps the handle.
void KeepToFolder(StateFilesOptions& options) {
  rocksdb::Env& env = options.environment->env();
  env.CreateDirIfMissing(options.folder).PermitUncheckedError();
  if (std::string here;
      !options.folder.empty() && !options.folder.starts_with('/') && env.GetAbsolutePath(".", &here).ok()) {
    options.folder = here + "/" + options.folder;
  }
  const auto both = std::make_shared<std::pair<DirectoryHandle, std::shared_ptr<StorageEnvironment>>>(
      options.folder, options.environment);
  options.folder = both->first.path();
  options.environment = {both, both->second.get()};
}

std::string RowOfNoState(std::string_view name) { return StatePrefix(0).append(name); }

}  // namespace

std::string StatePrefix(StateNumber state) {
  std::string prefix;
  AppendBig<uint32_t>(prefix, state);
  return prefix;
}

std::shared_ptr<rocksdb::Env> MakeFilesInMemory() {
  return std::shared_ptr<rocksdb::Env>(rocksdb::NewMemEnv(rocksdb::Env::Default()));
}

absl::StatusOr<std::unique_ptr<StateFiles>> StateFiles::Open(const StateFilesOptions& given,
                                                             const std::vector<StateFamily>& families) {
  const bool is_on_system = given.memory == nullptr && given.environment == nullptr;
  if (is_on_system) LOCKSTEP_RETURN_IF_ERROR(DirectoryHandle::CheckProc());
  StateFilesOptions options = given;
  if (options.environment == nullptr) options.environment = MakeSystemEnvironment(options.memory);
  StorageEnvironment& environment = *options.environment;
  FoundDatabase found;
  absl::Status status = StatusIn(options.folder, options.lasts ? FindDatabase(environment.env(), options.folder, found)
                                                               : Destroy(environment, options.folder));
  if (status.ok() && !found.exists)
    status = StatusIn(options.folder, MakeParentDirectories(environment.env(), options.folder));
  if (status.ok() && is_on_system) KeepToFolder(options);
  std::unique_ptr<StateFiles> files(new StateFiles(options, families, found.number));
  files->is_new_ = !found.exists;
  files->has_leftovers_ = true;
  if (status.ok()) {
    // FindDatabase takes a LOCK file for proof that a received database has been in use, so a failure must leave none.
    const std::string lock = StateDirectory(options.folder, found.number) + "/LOCK";
    const bool is_unused = found.number != 0 && environment.env().FileExists(lock).IsNotFound();
    status = files->OpenFiles(found.exists);
    if (!status.ok() && is_unused) environment.env().DeleteFile(lock).PermitUncheckedError();
  }
  if (status.ok()) status = files->OpenStates();
  if (status.ok()) return files;
  if (!found.exists && !absl::IsDataLoss(status)) return status;
  return absl::Status(status.code(),
                      std::string(status.message()) +
                          ". No file has been changed. If one is missing or damaged, put it back or replace "
                          "this node as if it had lost its disk");
}

absl::Status StateFiles::Remove(const std::string& folder) { return Remove(folder, nullptr); }

absl::Status StateFiles::Remove(const std::string& folder, const std::shared_ptr<StorageEnvironment>& environment) {
  return StatusIn(folder, Destroy(*(environment != nullptr ? environment : MakeSystemEnvironment()), folder));
}

StateFiles::StateFiles(const StateFilesOptions& options, const std::vector<StateFamily>& families,
                       uint64_t folder_number)
    : options_(options),
      named_(families),
      folder_number_(folder_number),
      folder_(StateDirectory(options.folder, folder_number)),
      disk_(std::make_shared<DeferringFileSystem>(options.environment)),
      disk_env_(options.environment->MakeEnv(
          MakeOptionsFileSystem(MakeVerifyingFileSystem(disk_, *options.environment),
                                kOptionsFileIsOptional<> ? OptionsFile::kRefused : OptionsFile::kInMemory))),
      background_(std::make_shared<BackgroundWork>(disk_, families_)) {}

rocksdb::Env& StateFiles::env() const { return options_.environment->env(); }

StateFiles::~StateFiles() {
  if (db_ == nullptr) return;
  background_->scrub.reset();
  if (is_changed_ && options_.lasts && !options_.is_killed && !is_replaced_) Flush().IgnoreError();
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/false);
  disk_->Abort();
  db_->DisableManualCompaction();
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/true);
  if (background_->flush != nullptr) background_->flush->Wait();
  if (background_->defragmentation != nullptr) background_->defragmentation->Wait();
  background_->removals.clear();
  for (rocksdb::ColumnFamilyHandle* const family : families_) {
    db_->DestroyColumnFamilyHandle(family).PermitUncheckedError();
  }
  db_.reset();
  if (!is_replaced_) return;
  (folder_number_ == 0 ? RemoveFiles(env(), folder_) : RemoveDirectory(env(), folder_)).PermitUncheckedError();
}

absl::Status StateFiles::OpenFiles(bool exists) {
  const bool in_memory = options_.memory != nullptr;
  // A shard keeps no block that is larger than itself, and RocksDB would choose shards of half a megabyte.
  constexpr uint64_t kShardBytesMin = 32 << 20;
  constexpr int kShardBitsMax = 4;
  const auto shard_bits = static_cast<int>(std::bit_width(options_.cache_bytes / kShardBytesMin / 2));
  cache_bytes_ = options_.cache_bytes;
  blocks_ = rocksdb::NewLRUCache(options_.cache_bytes, std::min(shard_bits, kShardBitsMax));
  statistics_ = rocksdb::CreateDBStatistics();
  statistics_->set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers);

  rocksdb::DBOptions options = MakeDatabaseOptions(*options_.environment);
  options.env = disk_env_.get();
  options.create_if_missing = !exists;
  TolerateMissingOptionsFile(options);
  options.statistics = statistics_;
  options.listeners.push_back(background_);
  if (!in_memory) {
    memtables_ = std::make_shared<rocksdb::WriteBufferManager>(options_.unwritten_bytes, blocks_);
    options.write_buffer_manager = memtables_;
  }
  if (exists) disk_->Hold();
  rocksdb::Status status = OpenOwned(db_, [&](auto* db) {
    return rocksdb::DB::Open(options, folder_, MakeColumnFamilies(options_, named_, blocks_), &families_, db);
  });
  if (!status.ok()) return ToStatus(status);
  background_->scrub = std::make_unique<TableScrub>(options_.environment, *db_, kScrubRestMicros);
  if (!exists) Accept();
  // A process that was killed may have written the end of the MANIFEST without syncing it.
  if (status = SyncManifest(env(), folder_); !status.ok()) return ToStatus(status);
  if (!in_memory) options_.environment->LowerCompactionPriority();
  return absl::OkStatus();
}

absl::Status StateFiles::OpenStates() {
  const auto read = [this](std::string_view name, StateNumber& number) {
    std::string row;
    const rocksdb::Status status = db_->Get({}, families_[0], RowOfNoState(name), &row);
    if (status.ok()) number = static_cast<StateNumber>(std::strtoul(row.c_str(), nullptr, 10));
    return ToStatus(status.IsNotFound() ? rocksdb::Status::OK() : status);
  };
  absl::Status status = read(kActiveStateRow, kept_state_);
  if (status.ok()) status = read(kLast, last_state_);
  if (!status.ok()) return status;
  if (kept_state_ > 1) RemoveStates(1, kept_state_);
  if (last_state_ > kept_state_) RemoveStates(kept_state_ + 1, last_state_ + 1);
  return absl::OkStatus();
}

// Assigns the key prefix (state number) for a new state. Numbers are never reused, so rows left over from a removed
// state can never appear in the new one, and need not be searched for.
StateNumber StateFiles::MakeState() {
  rocksdb::WriteBatch batch;
  Check(batch.Put(families_[0], RowOfNoState(kLast), std::to_string(++last_state_)));
  Check(WriteToMemory(batch));
  is_last_state_kept_ = !options_.lasts;
  return last_state_;
}

void StateFiles::Accept() {
  std::call_once(accepted_, [this] {
    // Errors are ignored, because the next startup tries again to remove the leftover files.
    if (has_leftovers_) RemoveLeftovers(env(), options_.folder, folder_number_).PermitUncheckedError();
    disk_->Release();
  });
}

absl::Status StateFiles::ToStatus(const rocksdb::Status& status) const { return StatusIn(options_.folder, status); }

void StateFiles::Check(const rocksdb::Status& status) const {
  if (!status.ok()) [[unlikely]]
    Fail(ToStatus(status));
}

void StateFiles::Fail(const absl::Status& why) const {
  if (options_.failed) options_.failed(why);
  std::fprintf(stderr, "lockstep: storage engine error: %s\n", std::string(why.message()).c_str());
  std::abort();
}

uint64_t StateFiles::SumOf(const std::string& property) const {
  uint64_t total = 0;
  for (rocksdb::ColumnFamilyHandle* const family : families_) {
    uint64_t part = 0;
    if (db_->GetIntProperty(family, property, &part)) total += part;
  }
  return total;
}

std::unique_ptr<rocksdb::Iterator> StateFiles::Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point,
                                                       const rocksdb::Snapshot* snapshot, bool may_wait,
                                                       uint64_t skipped_max, bool pins_blocks) const {
  rocksdb::ReadOptions options = MakeScanOptions(snapshot);
  if (!may_wait) options.read_tier = rocksdb::kBlockCacheTier;
  options.max_skippable_internal_keys = skipped_max;
  // RocksDB releases pinned tables in the order of their addresses, which then decides what the caches evict.
  options.pin_data = pins_blocks && !options_.environment->must_be_reproducible();
  options.total_order_seek = !is_point;
  options.prefix_same_as_start = is_point;
  return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options, family));
}

// Reads in parallel, because a disk serves several reads in about the time of one.
void StateFiles::SideBySide(size_t count, absl::FunctionRef<void(Next next)> read) const {
  std::atomic<size_t> taken = 0;
  const auto next = [&](size_t& at) { return (at = taken++) < count; };
  const size_t helpers = options_.memory == nullptr ? count / kKeysPerReader : 0;
  options_.environment->RunInParallel(helpers, [&] { read(next); });
}

// Errors are ignored, because the later read of the key reports them.
void StateFiles::Read(rocksdb::ColumnFamilyHandle* family, const std::vector<std::string>& keys, bool is_exact,
                      rocksdb::PinnableSlice* rows) const {
  SideBySide(keys.size(), [&](Next next) {
    const std::unique_ptr<rocksdb::Iterator> files = is_exact ? nullptr : Iterate(family, /*is_point=*/true, nullptr);
    for (size_t i = 0; next(i);) {
      if (is_exact) {
        rocksdb::PinnableSlice row;
        db_->Get({}, family, keys[i], rows != nullptr ? &rows[i] : &row).PermitUncheckedError();
      } else {
        files->Seek(keys[i]);
      }
    }
  });
}

void StateFiles::SetServing(StateNumber state, rocksdb::WriteBatch& batch) const {
  Check(batch.Put(families_[0], RowOfNoState(kActiveStateRow), std::to_string(state)));
}

void StateFiles::RemoveStates(StateNumber first, StateNumber last) {
  const std::string begin = StatePrefix(first);
  const std::string end = StatePrefix(last);
  rocksdb::WriteBatch batch;
  for (rocksdb::ColumnFamilyHandle* const family : families_) {
    batch.DeleteRange(family, begin, end).PermitUncheckedError();
    DropFiles({family, begin, end});  // Compactions then need not read them.
  }
  WriteToMemory(batch).PermitUncheckedError();
}

void StateFiles::DiscardState(StateNumber state) {
  if (options_.memory != nullptr) return RemoveStates(state, state + 1);
  background_->removals.remove_if([](const BackgroundCall& removal) { return removal.is_done(); });
  background_->removals.emplace_back(options_.environment, [this, state] {
    RemoveStates(state, state + 1);
    return rocksdb::Status::OK();
  });
}

void StateFiles::DropAtNextSync(RowRange range) {
  const std::lock_guard lock(droppable_mutex_);
  droppable_ = std::move(range);
}

void StateFiles::DropFiles(const RowRange& range) {
  const rocksdb::Slice from(range.begin);
  const rocksdb::Slice to(range.end);
  const rocksdb::RangePtr bounds(&from, &to);
  rocksdb::DeleteFilesInRanges(db_.get(), range.family, &bounds, 1, /*include_end=*/false).PermitUncheckedError();
}

std::string StateFiles::MakePath() {
  Accept();
  return UnfinishedPath(folder_, ++last_path_);
}

absl::Status StateFiles::Ingest(size_t family, const std::vector<std::string>& paths) {
  // Ingested rows are durable immediately. If their state number (key prefix) were assigned again after a crash, they
  // would appear in another state. So first flush the row that records the last number assigned.
  is_changed_ = true;
  if (!is_last_state_kept_) {
    if (absl::Status status = Flush(); !status.ok()) return status;
    is_last_state_kept_ = true;
  }
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.snapshot_consistency = false;  // The state that is being loaded has no readers yet.
  options.write_global_seqno = false;
  // Do not let the ingestion flush the memtable itself: that flush would block all writes for as long as the disk is
  // full.
  options.allow_blocking_flush = false;
  const rocksdb::Status status = db_->IngestExternalFile(families_[family], paths, options);
  if (!status.IsInvalidArgument()) return ToStatus(status);
  if (absl::Status flushed = Flush(); !flushed.ok()) return flushed;
  return ToStatus(db_->IngestExternalFile(families_[family], paths, options));
}

std::string StateFiles::FormOf(const std::string& rows) { return rows + ", RocksDB " + std::to_string(ROCKSDB_MAJOR); }

absl::StatusOr<std::shared_ptr<const Checkpoint>> StateFiles::Copy(const std::string& form, const std::string& name,
                                                                   std::string& value) {
  if (absl::Status flushed = CheckFlushed(Flush()); !flushed.ok()) return flushed;
  const std::string folder = CheckpointDirectory(folder_, ++last_copy_);
  const auto copy = std::make_shared<StateCopy>(options_.environment, options_.memory == nullptr, folder, form);
  rocksdb::Status status = copy->Take(*db_);
  if (!status.ok()) return ToStatus(status);
  const rocksdb::Options options(MakeDatabaseOptions(*options_.environment), {});
  std::unique_ptr<rocksdb::DB> db;
  status = OpenOwned(db, [&](auto* opened) { return rocksdb::DB::OpenForReadOnly(options, folder, opened); });
  if (!status.ok()) return ToStatus(status);
  std::string serving;
  status = db->Get({}, RowOfNoState(kActiveStateRow), &serving);
  const auto state = static_cast<StateNumber>(std::strtoul(serving.c_str(), nullptr, 10));
  if (status.ok()) status = db->Get({}, StatePrefix(state).append(name), &value);
  if (!status.ok()) return ToStatus(status);
  return copy;
}

absl::StatusOr<std::unique_ptr<StateFiles>> StateFiles::Replace(const Checkpoint& files) {
  Accept();
  std::unique_ptr<StateFiles> next(new StateFiles(options_, named_, folder_number_ + 1));
  if (const rocksdb::Status made = MakeStateDirectory(env(), next->folder_, files); !made.ok()) return ToStatus(made);
  // From here on, a restart uses the new database, even if opening it fails now. The old database's cache makes room
  // for the new one's. Its last readers keep enough of it to load their blocks on another thread.
  constexpr uint64_t kReplacedCacheBytes = 4 << 20;
  is_replaced_ = true;
  SetCacheBytes(std::min(cache_bytes(), kReplacedCacheBytes));
  absl::Status status = next->OpenFiles(/*exists=*/true);
  if (status.ok()) status = next->OpenStates();
  if (!status.ok()) return status;
  next->Accept();
  return next;
}

void StateFiles::SetCacheBytes(uint64_t bytes) const {
  cache_bytes_ = bytes;
  ResizeCache(0);
}

std::shared_ptr<void> StateFiles::EnlargeCache() const {
  ResizeCache(1);
  return {nullptr, [this](void*) { ResizeCache(-1); }};
}

void StateFiles::ResizeCache(int more_enlargements) const {
  constexpr uint64_t kAddedBytesMax = 32 << 20;
  const std::scoped_lock lock(enlargements_mutex_);
  enlargements_ += more_enlargements;
  const uint64_t bytes = cache_bytes_;
  blocks_->SetCapacity(bytes + (enlargements_ > 0 ? std::min(2 * bytes, kAddedBytesMax) : 0));
}

uint64_t StateFiles::cache_bytes() const { return cache_bytes_; }

uint64_t StateFiles::tables_version() const { return SumOf(rocksdb::DB::Properties::kCurrentSuperVersionNumber); }

StateFigures StateFiles::figures() const {
  StateFigures figures;
  figures.file_bytes =
      SumOf(rocksdb::DB::Properties::kTotalSstFilesSize) + background_->BytesSince(background_->flushed_bytes);
  figures.memory_bytes = blocks_->GetUsage();
  figures.block_hits = statistics_->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
  figures.block_misses = statistics_->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  figures.debt_bytes = SumOf(rocksdb::DB::Properties::kEstimatePendingCompactionBytes);
  figures.stalled_micros = statistics_->getTickerCount(rocksdb::STALL_MICROS);
  return figures;
}

}  // namespace lockstep::runtime
