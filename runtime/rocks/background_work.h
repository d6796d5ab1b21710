// This header holds the background work of StateFiles: blocking calls on threads of their own, and RocksDB's flushes
// and compactions.
#ifndef LOCKSTEP_RUNTIME_ROCKS_BACKGROUND_WORK_H_
#define LOCKSTEP_RUNTIME_ROCKS_BACKGROUND_WORK_H_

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

#include "runtime/rocks/deferring_file_system.h"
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
  explicit BackgroundWork(std::shared_ptr<DeferringFileSystem> files) : disk(std::move(files)) {}

  void OnMemTableSealed(const rocksdb::MemTableInfo&) override {
    sealed_bytes = written_bytes.load();
    ++sealed_memtables;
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
    } else {
      has_failed = true;
    }
  }
  void OnErrorRecoveryCompleted(rocksdb::Status) override { has_failed = false; }

  // Returns how much `written_bytes` has grown beyond `earlier`, which is a saved value of that counter. The
  // members `sealed_bytes` and `flushed_bytes` are such saved values.
  uint64_t BytesSince(const std::atomic<uint64_t>& earlier) const {
    const uint64_t then = earlier;
    return written_bytes - then;
  }

  const std::shared_ptr<DeferringFileSystem> disk;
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
