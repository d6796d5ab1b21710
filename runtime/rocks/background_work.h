// This header holds the background work of StateFiles: blocking calls on threads of their own, and RocksDB's flushes
// and compactions.
#ifndef LOCKSTEP_RUNTIME_ROCKS_BACKGROUND_WORK_H_
#define LOCKSTEP_RUNTIME_ROCKS_BACKGROUND_WORK_H_

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/rocks/deferring_file_system.h"
#include "runtime/rocks/state_files.h"
#include "runtime/rocks/storage_environment.h"
#include "runtime/rocks/table_scrub.h"

namespace lockstep::runtime {

// BackgroundCall runs a RocksDB call that may block for as long as the disk is full.
class BackgroundCall final {
 public:
  BackgroundCall(std::shared_ptr<StorageEnvironment> environment, std::function<rocksdb::Status()> call)
      : environment_(std::move(environment)), thread_(environment_->StartThread([this, call = std::move(call)] {
          status_ = call();
          is_done_ = true;
          environment_->NotifyAll();
        })) {}
  ~BackgroundCall() { Wait(); }
  BackgroundCall(const BackgroundCall&) = delete;
  BackgroundCall& operator=(const BackgroundCall&) = delete;

  bool is_done() const { return is_done_; }
  // Returns the call's result. Requires is_done().
  const rocksdb::Status& status() const { return status_; }
  // Blocks until the call has returned or `gives_up` returns true. Returns is_done().
  bool Wait(absl::FunctionRef<bool()> gives_up) const {
    constexpr int64_t kTimeoutMicros = 1'000'000;
    const auto is_over = [&] { return is_done_ || gives_up(); };
    while (!is_over()) environment_->WaitUntil(is_over, kTimeoutMicros);
    return is_done_;
  }
  void Wait() const {
    Wait([] { return false; });
  }

 private:
  const std::shared_ptr<StorageEnvironment> environment_;
  rocksdb::Status status_;
  std::atomic<bool> is_done_ = false;
  std::jthread thread_;
};

// BackgroundWork receives the events of one RocksDB database, and owns the BackgroundCalls that run on that database.
struct BackgroundWork final : rocksdb::EventListener {
  BackgroundWork(std::shared_ptr<DeferringFileSystem> files, const std::vector<rocksdb::ColumnFamilyHandle*>& all)
      : disk(std::move(files)), families(all) {}

  void OnMemTableSealed(const rocksdb::MemTableInfo&) override {
    sealed_bytes = written_bytes.load();
    ++sealed_memtables;
  }
  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override {
    // A write fails only after a background error, and this flush then fails too.
    if (is_compacting) TouchFamilies(*db).PermitUncheckedError();
  }
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& table) override {
    if (table.reason == rocksdb::TableFileCreationReason::kFlush) disk->ExpectFlush(table.file_path);
  }
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    flushed_bytes = sealed_bytes.load();
    is_level0_changed = true;
  }
  void OnExternalFileIngested(rocksdb::DB*, const rocksdb::ExternalFileIngestionInfo&) override {
    is_level0_changed = true;
  }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override {
    compaction_lacks_space = IsDiskFull(job.status);
    is_level0_changed = true;
  }
  // A compaction that has run out of space has changed nothing. Clearing its error makes RocksDB retry the compaction.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && IsDiskFull(*error)) {
      *error = rocksdb::Status::OK();
      return;
    }
    has_failed = true;
    // DeferringFileSystem hides a full disk, unless only a sync reports it. Free space does not mend that failure.
    if (IsDiskFull(*error)) {
      *error = {rocksdb::Status::IOError(error->ToString(), "a sync has failed; free some space and start again"),
                rocksdb::Status::Severity::kFatalError};
    }
  }
  // A recovery would choose the families to flush as early as CompactRange does.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* recovers) override {
    *recovers = false;
  }

  // Compacts all of `family`, which is one of `families`. Only one call may run at a time.
  //
  // CompactRange begins with a flush. Before RocksDB 8.1, it chooses the families that have unflushed rows, and only
  // then stops the writers, so it could flush a part of a batch that is written in between. Every family therefore has
  // an unflushed row throughout the call: it gets one now, and another whenever a flush is about to take that away.
  rocksdb::Status Compact(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
    rocksdb::CompactRangeOptions options;
    options.allow_write_stall = true;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    is_compacting = true;
    rocksdb::Status status = TouchFamilies(db);
    if (status.ok()) status = db.CompactRange(options, family, nullptr, nullptr);
    is_compacting = false;
    return status;
  }
  // Deletes a row in each family that never exists, and that no scan passes.
  rocksdb::Status TouchFamilies(rocksdb::DB& db) const {
    rocksdb::WriteBatch batch;
    for (rocksdb::ColumnFamilyHandle* const family : families) {
      if (rocksdb::Status status = batch.Delete(family, StatePrefix(0)); !status.ok()) return status;
    }
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    return db.Write(options, &batch);
  }

  // Returns how much `written_bytes` has grown beyond `earlier`, which is a saved value of that counter. The
  // members `sealed_bytes` and `flushed_bytes` are such saved values.
  uint64_t BytesSince(const std::atomic<uint64_t>& earlier) const {
    const uint64_t then = earlier;
    return written_bytes - then;
  }

  const std::shared_ptr<DeferringFileSystem> disk;
  const std::vector<rocksdb::ColumnFamilyHandle*>& families;
  std::atomic<bool> is_compacting = false;  // This is true during a call of Compact.
  std::atomic<bool> has_failed = false;
  std::atomic<bool> compaction_lacks_space = false;
  std::atomic<bool> is_level0_changed = true;
  std::atomic<uint64_t> level0_files = 0;
  std::atomic<uint64_t> sealed_memtables = 0;  // Counts the memtables that have been closed for writes, to be flushed.
  // These members count the bytes of write batches. `written_bytes` is the total, `sealed_bytes` was the total when the
  // last flush started, and `flushed_bytes` is the part that finished flushes have stored.
  std::atomic<uint64_t> written_bytes = 0;
  std::atomic<uint64_t> sealed_bytes = 0;
  std::atomic<uint64_t> flushed_bytes = 0;

  std::mutex flush_mutex;
  // If the disk is full, this flush keeps running after the Sync call that started it has returned.
  std::unique_ptr<BackgroundCall> flush;
  std::shared_ptr<BackgroundCall> defragmentation;
  std::list<BackgroundCall> removals;
  std::unique_ptr<TableScrub> scrub;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_BACKGROUND_WORK_H_
