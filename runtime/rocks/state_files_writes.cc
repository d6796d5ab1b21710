// This file implements the write path of StateFiles: backpressure, flushes and defragmentation.
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/statistics.h>
#include <rocksdb/write_buffer_manager.h>

#include <algorithm>
#include <cstdlib>

#include "runtime/descriptors/directory_handle.h"
#include "runtime/rocks/background_work.h"
#include "runtime/rocks/state_files.h"
#include "runtime/rocks/state_folders.h"

namespace lockstep::runtime {
namespace {

// On a full disk, the memtables may exceed their memory budget by this many bytes, so that the entries already in the
// Raft log can be applied.
constexpr uint64_t kFullDiskExtraBytes = 32 << 20;
constexpr int64_t kPollMicros = 1000;

}  // namespace

absl::Status StateFiles::Sync() {
  Check(background_->scrub->Poll());
  if (is_changed_) {
    std::unique_lock lock(droppable_mutex_);
    const RowRange droppable = droppable_;
    lock.unlock();
    absl::Status status = CheckFlushed(Flush());
    if (status.ok() && droppable.family != nullptr) DropFiles(droppable);
    return status;
  }
  // Nothing has changed since Open, so the files hold the state already. A full disk is therefore not an error here,
  // which lets a node start without free space.
  Accept();
  rocksdb::Status status = disk_->Retry();
  if (IsDiskFull(status)) {
    // The old MANIFEST stays in force, unless another thread finds space for the new one meanwhile.
    status = RewriteManifest(env(), folder_);
    if (!status.ok() && disk_->Retry().ok()) return absl::OkStatus();
  }
  return IsDiskFull(status) ? absl::OkStatus() : CheckFlushed(ToStatus(status));
}

absl::Status StateFiles::CheckFlushed(absl::Status status) const {
  if (!status.ok() && !absl::IsResourceExhausted(status)) Fail(status);
  return status;
}

absl::Status StateFiles::Flush() {
  Accept();
  const std::lock_guard lock(background_->flush_mutex);
  std::unique_ptr<BackgroundCall>& flush = background_->flush;
  const uint64_t refusals = disk_->refusals();
  if (const rocksdb::Status status = disk_->Retry(); !status.ok()) return ToStatus(status);
  const auto is_refused = [&] { return disk_->refusals() != refusals; };
  // If an earlier flush is still running, wait for it and then start a new one, because it does not cover later writes.
  if (flush != nullptr && !flush->Wait(is_refused)) return ToStatus(rocksdb::Status::NoSpace());
  flush = std::make_unique<BackgroundCall>(options_.environment, [this] { return FlushMemtables(); });
  if (!flush->Wait(is_refused)) return ToStatus(rocksdb::Status::NoSpace());
  return ToStatus(flush->status().ok() ? disk_->Retry() : flush->status());
}

// In RocksDB 8 and later, an atomic flush can return as soon as an earlier flush has finished, because it pairs the
// column families with the wrong memtable ids. This function therefore verifies the result, and repeats the call. Each
// call finishes at least the oldest pending flush, so the loop ends.
rocksdb::Status StateFiles::FlushMemtables() {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  const uint64_t sealed_before = background_->sealed_memtables;
  while (true) {
    if (rocksdb::Status status = db_->Flush(options, families_); !status.ok()) return status;
    // Flushes are atomic and finish in order, so all writes from before this call are flushed once any memtable that
    // was sealed during the call is. If another memtable is sealed between the next two reads, it counts only as
    // pending. That can cause an extra iteration, but never an early return.
    const uint64_t sealed_since = background_->sealed_memtables - sealed_before;
    const uint64_t pending = SumOf(rocksdb::DB::Properties::kNumImmutableMemTable);
    if (pending == 0 || pending < sealed_since) return rocksdb::Status::OK();
  }
}

absl::Status StateFiles::space() const {
  // A compaction that fails for lack of space does not make the disk count as full at once. That happens only when
  // level 0 also has more than half of its maximum number of files.
  const bool is_full = disk_->is_full() || (background_->compaction_lacks_space &&
                                            Level0Files() >= options_.thresholds.level0_files_max * 5 / 9);
  return is_full ? ToStatus(rocksdb::Status::NoSpace()) : absl::OkStatus();
}

void StateFiles::RetryWrites() { disk_->Retry().PermitUncheckedError(); }

StateFiles::Poll StateFiles::Defragment() {
  Accept();
  const auto compact = [this] {
    rocksdb::Status status;
    for (rocksdb::ColumnFamilyHandle* const family : families_) {
      if (status.ok()) status = background_->Compact(*db_, family);
    }
    return status;
  };
  return [this, compact, mine = std::shared_ptr<BackgroundCall>()]() mutable -> std::optional<absl::Status> {
    if (absl::Status status = space(); !status.ok()) return status;
    if (options_.memory != nullptr) return ToStatus(compact());
    std::shared_ptr<BackgroundCall>& running = background_->defragmentation;
    if (mine == nullptr && (running == nullptr || running->is_done())) {
      mine = running = std::make_shared<BackgroundCall>(options_.environment, compact);
    }
    if (mine == nullptr || !mine->is_done()) return std::nullopt;
    return ToStatus(mine->status());
  };
}

void StateFiles::BeginSync() {
  // Request no flush while another is pending. RocksDB 7.8 fails an assertion if a flush that was queued behind a
  // slow one gets an I/O error.
  if (options_.memory != nullptr || SumOf(rocksdb::DB::Properties::kNumImmutableMemTable) != 0) return;
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;
  Check(db_->Flush(options, families_));
}

uint64_t StateFiles::Level0Files() const {
  if (!background_->is_level0_changed.exchange(false) &&
      background_->level0_files < options_.thresholds.level0_files_max) {
    return background_->level0_files;
  }
  uint64_t most = 0;
  for (rocksdb::ColumnFamilyHandle* const family : families_) {
    std::string count;
    db_->GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &count);
    most = std::max<uint64_t>(most, std::strtoull(count.c_str(), nullptr, 10));
  }
  return background_->level0_files = most;
}

bool StateFiles::IsBehind() const {
  if (memtables_ == nullptr || background_->has_failed) return false;
  if (Level0Files() >= options_.thresholds.level0_files_max) return true;
  const uint64_t limit = options_.unwritten_bytes * 3 / 2 + (disk_->is_full() ? kFullDiskExtraBytes : 0);
  if (memtables_->memory_usage() <= limit) return false;
  // memory_usage() includes flushed memtables that an iterator keeps alive. Count only those that wait for a flush.
  const uint64_t all = SumOf(rocksdb::DB::Properties::kCurSizeAllMemTables);
  return all > limit + SumOf(rocksdb::DB::Properties::kCurSizeActiveMemTable);
}

rocksdb::Status StateFiles::WriteToMemory(rocksdb::WriteBatch& batch) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  rocksdb::Status status = db_->Write(options, &batch);
  if (status.ok()) background_->written_bytes += batch.GetDataSize();
  return status;
}

absl::Status StateFiles::Write(rocksdb::WriteBatch& batch, bool may_refuse) {
  if (!is_recovering_) {
    Accept();
    is_changed_ = true;
  }
  while (IsBehind()) {
    absl::Status full = space();
    if (may_refuse)
      return full.ok() ? absl::ResourceExhaustedError(WithDirectoryNames(options_.folder) +
                                                      ": the disk cannot keep up with the writes")
                       : full;
    if (!full.ok() || disk_->is_held()) break;
    const uint64_t begin = env().NowNanos();
    options_.environment->WaitUntil([] { return false; }, kPollMicros);
    statistics_->recordTick(rocksdb::STALL_MICROS, (env().NowNanos() - begin) / 1000);
  }
  const rocksdb::Status status = WriteToMemory(batch);
  if (!status.ok() && may_refuse) return ToStatus(status);
  Check(status);
  batch.Clear();
  if (background_->BytesSince(background_->sealed_bytes) >= options_.thresholds.flush_bytes) BeginSync();
  return absl::OkStatus();
}

}  // namespace lockstep::runtime
