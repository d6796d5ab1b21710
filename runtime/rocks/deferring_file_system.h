// DeferringFileSystem sits between RocksDB and the disk, and postpones the writes that cannot or must not happen yet.
//
// It has two uses. First, RocksDB changes its directory while it opens it: it starts a new MANIFEST and deletes every
// table that the old one does not list. Holding these changes until the caller has accepted the stored state makes a
// failed start harmless. Second, RocksDB cannot open on a full disk, and after a flush has failed it refuses all
// writes, even to memory. Hiding ENOSPC from RocksDB keeps the database readable.
//
//     operation                               while held     on a full disk
//     MANIFEST, CURRENT, renames, deletions   is queued      is queued
//     table written by a flush                waits          waits; its rows stay readable in the memtable
//     table written by a compaction           waits          fails, so that its space is freed
//     table written for ingestion             (never)        fails
//
// The queue runs in order, so the disk only ever holds a state that a crash could have left. Queued changes are not
// visible to reads; RocksDB reads these files only when it opens a database. All methods are thread-safe.
#ifndef LOCKSTEP_RUNTIME_ROCKS_DEFERRING_FILE_SYSTEM_H_
#define LOCKSTEP_RUNTIME_ROCKS_DEFERRING_FILE_SYSTEM_H_

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {

// Returns true if `status` reports a full disk or an exhausted quota.
bool IsDiskFull(const rocksdb::Status& status);

class DeferringFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  // A new instance postpones nothing: every file operation goes straight to the disk, which RocksDB needs in order
  // to create a database. Postponing starts with a call of Hold.
  explicit DeferringFileSystem(std::shared_ptr<StorageEnvironment> environment)
      : FileSystemWrapper(environment->env().GetFileSystem()), environment_(std::move(environment)) {}

  // Postpones all changes until Release. If Release is never called, they are discarded.
  void Hold();
  // Ends the postponement of all file writes, renames and deletions that Hold began, and runs the queued ones. From
  // now on, such an operation is postponed only if the disk has no space for it.
  void Release();
  // Retries postponed changes. Returns NoSpace if some are still queued, or the I/O error that one of them has met.
  rocksdb::IOStatus Retry();
  // Makes waiting writes fail, so that the database can close.
  void Abort();

  bool is_held() const { return mode_ == Mode::kHeld; }
  // Returns true while a file operation, such as a write or a rename, is postponed because the disk is full.
  bool is_full() const { return is_queue_stuck_ || waiting_flushes_ > 0; }
  // Returns how many times a change has been postponed because the disk was full. Each time, the file system also calls
  // StorageEnvironment::NotifyAll.
  uint64_t refusals() const { return refusals_; }
  // Marks `path` as a table that a memtable flush is about to create, so that its writes wait for space instead of
  // failing.
  void ExpectFlush(const std::string& path);

  const char* Name() const override { return "lockstep.DeferringFileSystem"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  // RocksDB reopens its empty log only to truncate it, and tolerates a refusal.
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override {
    return is_held() ? rocksdb::IOStatus::NotSupported() : target()->ReopenWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  class Directory;
  class MetadataFile;
  class FlushedTable;
  class OtherTable;
  enum class Mode : uint8_t { kDirect, kHeld, kDeferring };
  // An operation must be safe to repeat after it has failed on a full disk.
  using Operation = std::function<rocksdb::IOStatus()>;

  // Runs `operation` now or queues it.
  rocksdb::IOStatus Submit(Operation operation);
  // Runs queued operations until one fails. The caller must hold `mutex_`.
  void Drain();
  // Blocks until the queue is empty.
  rocksdb::IOStatus AwaitQueue();
  // Runs `operation`, and waits and retries for as long as it fails because the disk is full.
  rocksdb::IOStatus RunWhenPossible(const Operation& operation);
  void CountRefusal();
  // Wakes the threads that wait for disk space, so that they retry their writes.
  void WakeUp();
  // Blocks until `wake_ups_` differs from `seen`, or until it is time for a retry.
  void AwaitWakeUp(uint64_t seen);

  const std::shared_ptr<StorageEnvironment> environment_;
  std::atomic<Mode> mode_ = Mode::kDirect;
  std::atomic<bool> is_queue_stuck_ = false;
  std::atomic<int> waiting_flushes_ = 0;
  std::atomic<uint64_t> refusals_ = 0;
  std::atomic<uint64_t> wake_ups_ = 0;
  std::atomic<bool> is_aborted_ = false;

  std::mutex mutex_;  // Guards the members below.
  std::deque<Operation> queue_;
  rocksdb::IOStatus error_;  // Holds the first error other than a full disk. No operation runs after it.

  std::mutex tables_mutex_;  // Guards the members below. Unlike `mutex_`, it is never held during a sync.
  std::map<std::string, rocksdb::IOStatus> failed_tables_;
  std::set<std::string> expected_flushes_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_DEFERRING_FILE_SYSTEM_H_
