// StateFiles is one RocksDB database that stores a state machine's data, with its caches and statistics.
//
// The database can hold several complete copies of that data, called states. Each has a number that prefixes all its
// keys, so restoring a snapshot into a new state does not affect the active one. RocksDB's write-ahead log is disabled,
// because the node's Raft log serves that purpose. After a crash, all column families recover to the same point in the
// write order.
//
// The key-value store's disk engine (kvsm/disk) and DiskTables (disk_tables.h) are built on it.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STATE_FILES_H_
#define LOCKSTEP_RUNTIME_ROCKS_STATE_FILES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/rocks/storage_settings.h"
#include "runtime/snapshot_source.h"

namespace rocksdb {
class Cache;
class ColumnFamilyHandle;
class DB;
class Iterator;
class PinnableSlice;
class SliceTransform;
class Snapshot;
class Statistics;
class Status;
class WriteBatch;
class WriteBufferManager;
}  // namespace rocksdb

namespace lockstep::runtime {

class DeferringFileSystem;
class StorageEnvironment;
struct BackgroundWork;

using StateNumber = uint32_t;
// Returns the prefix of all keys of a state. Prefixes sort in the order of the state numbers.
std::string StatePrefix(StateNumber state);

struct StateFilesOptions {
  std::string folder;            // The database needs this directory to itself, and creates it if necessary.
  uint64_t cache_bytes = 0;      // The block cache and the memtables share this memory budget.
  uint64_t unwritten_bytes = 0;  // The memtables get this part of `cache_bytes`.
  // If false, nothing is persistent: the database starts empty every time, whatever the directory holds.
  bool lasts = true;
  // This callback runs on an unrecoverable I/O error, and must not return. If it is null, the process prints the error
  // and terminates.
  std::function<void(const absl::Status& why)> failed;

  // Tests can set an in-memory file system to use instead of the disk. StateFiles then starts no background flushes
  // itself, so RocksDB flushes and compacts in the background only if a test writes a lot of data.
  std::shared_ptr<rocksdb::Env> memory;
  bool is_killed = false;  // Tests set this to make the destructor skip the final flush, as in a crash.
  // Provides files, threads and time. Null selects the operating system.
  std::shared_ptr<StorageEnvironment> environment;
  StorageThresholds thresholds;
};

// StateFamily describes a column family.
struct StateFamily {
  std::string name;
  // If true, in-memory filters answer most lookups of missing keys.
  bool has_filter = false;
  // Selects the prefix of a key that the filters cover. If null, they cover the whole key.
  std::shared_ptr<const rocksdb::SliceTransform> filtered_part;
  // Set this if most rows are long-lived. Files with many deletions are then compacted early.
  bool is_kept = false;
  // If true, the last level is compressed with zstd instead of LZ4, which saves space and costs CPU time.
  bool is_dense = false;
  // Set this if rows are written in key order and looked up one by one.
  bool is_in_order = false;
};

class StateFiles final {
 public:
  // Opens the database, or creates one if the directory has none. An existing directory is not changed until the caller
  // accepts the stored state by writing, syncing, copying or replacing it. Errors: DataLoss; I/O errors.
  static absl::StatusOr<std::unique_ptr<StateFiles>> Open(const StateFilesOptions& options,
                                                          const std::vector<StateFamily>& families);
  // Removes the files in a directory. Does nothing if there are none.
  static absl::Status Remove(const std::string& folder);
  static absl::Status Remove(const std::string& folder, const std::shared_ptr<StorageEnvironment>& environment);
  ~StateFiles();
  StateFiles(const StateFiles&) = delete;
  StateFiles& operator=(const StateFiles&) = delete;

  rocksdb::DB& db() const { return *db_; }
  // Returns a column family: 0 is the default family, and those passed to Open are numbered from 1.
  rocksdb::ColumnFamilyHandle* family(size_t number) const { return families_[number]; }
  const std::shared_ptr<rocksdb::Statistics>& statistics() const { return statistics_; }

  // Ends the process if `status` is an error.
  void Check(const rocksdb::Status& status) const;
  // Converts `status` for a caller that can handle errors. A full disk becomes ResourceExhausted.
  absl::Status ToStatus(const rocksdb::Status& status) const;
  // Writes `batch` and clears it. Errors: ResourceExhausted if the disk is full, or if flushes or compactions lag so
  // much that the write would stall. If `may_refuse` is false, the call instead waits for a slow disk, and keeps the
  // batch in memory if the disk is full.
  absl::Status Write(rocksdb::WriteBatch& batch, bool may_refuse);
  // Set `is_recovering` during crash recovery, whose writes the next startup could simply repeat. After Open, all
  // changes to the files on disk are postponed, normally until the first call of Write. While `is_recovering` is
  // set, Write updates only memory, and the changes on disk stay postponed.
  void SetRecovering(bool is_recovering) { is_recovering_ = is_recovering; }
  // Makes all earlier writes durable. Thread-safe. Returns ResourceExhausted if the disk is full. Any other error ends
  // the process.
  absl::Status Sync();
  // Starts a memtable flush in the background, so that less of the Raft log has to be reapplied after a crash.
  void BeginSync();
  // Returns ResourceExhausted while data waits in memory because the disk is full. The Write method keeps succeeding
  // in that situation until the waiting data has used up its memory budget.
  absl::Status space() const;
  // Retries the writes that the full disk has refused.
  void RetryWrites();
  // Defragment only returns a Poll function. Calling the Poll starts a full compaction in the background. Its calls
  // return nullopt until the compaction ends, and then the result. A Poll must not outlive this object, and all
  // Polls must be called from one thread.
  using Poll = std::function<std::optional<absl::Status>()>;
  Poll Defragment();
  // Returns an iterator. Set `is_point` if it only reads within one key prefix (StateFamily::filtered_part). With a
  // `snapshot`, it reads as of that snapshot and does not fill the block cache, which suits a full scan. If
  // `may_wait` is false, it reports an error instead of reading from disk. The iterator's status becomes Incomplete
  // if a single Seek or Next skips `skipped_max` deleted rows; 0 means no limit. If `pins_blocks` is true, each block
  // that it passes stays in the cache until it is destroyed, unless the environment must be reproducible.
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point,
                                             const rocksdb::Snapshot* snapshot, bool may_wait = true,
                                             uint64_t skipped_max = 0, bool pins_blocks = false) const;
  // Triples the block cache, but adds at most 32 MiB, while any result of this method exists. The result must not
  // outlive this object. Thread-safe.
  std::shared_ptr<void> EnlargeCache() const;
  // SideBySide calls `read` on several threads in parallel, and returns when all of those calls have returned. Each
  // call obtains indexes below `count` from `next`, until `next` returns false.
  using Next = absl::FunctionRef<bool(size_t& next)>;
  void SideBySide(size_t count, absl::FunctionRef<void(Next next)> read) const;
  // Prefetches in parallel the first row at or after each key. With `is_exact` it reads only exact matches, which is
  // cheaper, and stores them in `rows`, which is null or has an element for each key. Thread-safe.
  void Read(rocksdb::ColumnFamilyHandle* family, const std::vector<std::string>& keys, bool is_exact,
            rocksdb::PinnableSlice* rows = nullptr) const;

  // Returns true if Open has created the database.
  bool is_new() const { return is_new_; }
  // Returns the number of the active state that Open found, or 0 if there was none. Open has removed all other states.
  StateNumber kept_state() const { return kept_state_; }
  // Starts a new, empty copy of the state machine's data (a state). Returns the number that prefixes its keys.
  StateNumber MakeState();
  // Adds a write to `batch` that marks `state` as active. The database can hold several numbered copies of the state
  // machine's data (states), and a restart recovers only the active one.
  void SetServing(StateNumber state, rocksdb::WriteBatch& batch) const;
  // Removes the copies of the state machine's data (states) numbered from `first` up to, but not including, `last`.
  // Thread-safe. Destructors call this, so it ignores errors: the next start removes what is left.
  void RemoveStates(StateNumber first, StateNumber last);
  // Removes one state on another thread, because dropping its files takes a sync.
  void DiscardState(StateNumber state);
  // A RowRange is the rows of `family` from `begin` up to, but not including, `end`.
  struct RowRange {
    rocksdb::ColumnFamilyHandle* family = nullptr;
    std::string begin;
    std::string end;
  };
  // Once a Sync has made all earlier writes durable, it removes the table files that lie entirely in `range`, also for
  // readers of snapshots. Other rows of the range remain, and deleted ones may reappear. A later call replaces this
  // one. Thread-safe.
  void DropAtNextSync(RowRange range);

  // ---- External table files for ingestion (sorted_files.h).

  static constexpr uint64_t kFileBytes = 64 << 20;
  uint64_t table_file_bytes() const { return options_.thresholds.table_file_bytes; }
  // Returns a path for a new external file. The next start removes the file unless it has been ingested.
  std::string MakePath();
  // Ingests external files into the column family. Requires: the files are in key order and do not overlap.
  absl::Status Ingest(size_t family, const std::vector<std::string>& paths);

  // ---- Database checkpoints that are sent to or received from other nodes (runtime/snapshot_source.h).

  // Returns the name of the checkpoint format. `rows` is the name of the format in which the caller encodes its rows.
  static std::string FormOf(const std::string& rows);
  // Returns a crash-consistent checkpoint of the data as of this call or slightly later. The data that it contains
  // also becomes durable in the live database. `value` receives the active state's row `name`, as read from the
  // checkpoint's default column family. Thread-safe.
  absl::StatusOr<std::shared_ptr<const Checkpoint>> Copy(const std::string& form, const std::string& name,
                                                         std::string& value);
  // Installs another node's checkpoint as the database that the next start opens, and returns that database. This
  // object stays readable, and removes its own files on destruction. Requires: this database was opened in persistent
  // mode (StateFilesOptions::lasts), and the checkpoint has this database's format (FormOf).
  absl::StatusOr<std::unique_ptr<StateFiles>> Replace(const Checkpoint& files);

  StateFigures figures() const;
  // Changes the size of the cache of blocks, which the write buffers share.
  void SetCacheBytes(uint64_t bytes) const;
  uint64_t cache_bytes() const;
  // Returns a number that rises whenever a flush or a compaction has changed the set of tables.
  uint64_t tables_version() const;

 private:
  // `options.environment` must not be null.
  StateFiles(const StateFilesOptions& options, const std::vector<StateFamily>& families, uint64_t folder_number);
  rocksdb::Env& env() const;
  absl::Status OpenFiles(bool exists);
  // Reads which copy of the state machine's data (state) is marked as active, and removes the other copies, which
  // snapshot restores have left behind.
  absl::Status OpenStates();
  void ResizeCache(int more_enlargements) const;
  // Accepts the stored state (see Open): allows changes to the directory from now on, and removes the leftovers of
  // earlier processes.
  void Accept();
  absl::Status Flush();
  // Ignores errors, because they only cost space.
  void DropFiles(const RowRange& range);
  // Blocks until all earlier writes are in table files, even while the disk is full.
  rocksdb::Status FlushMemtables();
  // Returns the `status` of a flush if it is OK or reports a full disk, and otherwise ends the process. Any other flush
  // error leaves the database read-only, and an idle leader would never notice that.
  absl::Status CheckFlushed(absl::Status status) const;
  [[noreturn]] void Fail(const absl::Status& why) const;
  rocksdb::Status WriteToMemory(rocksdb::WriteBatch& batch);
  // Returns true if the backlog of flushes or compactions is so large that writes have to stop.
  bool IsBehind() const;
  uint64_t Level0Files() const;
  uint64_t SumOf(const std::string& property) const;

  const StateFilesOptions options_;
  const std::vector<StateFamily> named_;
  const uint64_t folder_number_;  // Identifies the database's directory (state_folders.h).
  const std::string folder_;
  const std::shared_ptr<DeferringFileSystem> disk_;
  const std::unique_ptr<rocksdb::Env> disk_env_;
  const std::shared_ptr<BackgroundWork> background_;
  std::shared_ptr<rocksdb::WriteBufferManager> memtables_;  // This manager is null if the files are in memory.
  std::once_flag accepted_;
  bool is_new_ = false;
  bool has_leftovers_ = false;  // If true, any other databases in the folder are leftovers of earlier processes.
  std::atomic<bool> is_recovering_ = false;
  std::atomic<bool> is_changed_ = false;   // If true, the state differs from the one that Open found.
  std::atomic<bool> is_replaced_ = false;  // If true, the destructor removes the files.
  std::atomic<uint64_t> last_copy_ = 0;
  std::mutex droppable_mutex_;  // Guards `droppable_`.
  RowRange droppable_;
  std::shared_ptr<rocksdb::Cache> blocks_;
  mutable std::atomic<uint64_t> cache_bytes_ = 0;  // This is the size of `blocks_` without an enlargement.
  mutable std::mutex enlargements_mutex_;
  mutable int enlargements_ = 0;  // Counts the results of EnlargeCache that exist.
  std::shared_ptr<rocksdb::Statistics> statistics_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  StateNumber kept_state_ = 0;
  StateNumber last_state_ = 0;
  bool is_last_state_kept_ = true;  // If true, the last assigned state number, `last_state_`, is durable.
  std::atomic<uint64_t> last_path_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STATE_FILES_H_
