// StateFiles: the files of states on disk: one RocksDB, its caches and its figures.
//
// It holds whole states side by side, each under a number of its own, with which all its keys begin: one that is being
// restored does not touch the one that serves. The log of the node that feeds it is its log: it writes none of its own.
// What is found after a crash is what one of the writes had left, in all families.
//
// The key-value store's engine on disk (kvsm/disk) and the tables of other state machines (disk_tables.h) are made of
// it.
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
#include "runtime/checkpoint.h"

namespace rocksdb {
class Cache;
class ColumnFamilyHandle;
class DB;
class Env;
class Iterator;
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
// What the keys of everything in a state begin with, in the order of the numbers.
std::string StatePrefix(StateNumber state);

// For StateFilesOptions::memory.
std::shared_ptr<rocksdb::Env> MakeFilesInMemory();

// These sizes affect speed and memory use, never an answer. Tests and the simulator make them small.
struct StorageThresholds {
  // The target sizes of table files and of their blocks.
  uint64_t table_file_bytes = 64 << 20;
  size_t block_bytes = 8 << 10;
  // A memtable is flushed at this size at the latest.
  uint64_t memtable_bytes = 64 << 20;
  // A flush also starts once this many bytes have been written since the last one started.
  uint64_t flush_bytes = UINT64_MAX;
  // Writes stop while a column family has this many files in level 0. It must be at least 4.
  uint64_t level0_files_max = 36;
};

struct StateFilesOptions {
  std::string folder;            // Its files alone; made if need be.
  uint64_t cache_bytes = 0;      // For blocks of files, and what is not in a file yet.
  uint64_t unwritten_bytes = 0;  // Of these, for the latter.
  // False: it begins with nothing at each start, whatever the folder holds.
  bool lasts = true;
  // The files cannot be read or written any more. Must not return; null: the process says why and ends.
  std::function<void(const absl::Status& why)> failed;

  // For tests: where the files lie instead of on the disk. Nothing is done in the background while there is little.
  std::shared_ptr<rocksdb::Env> memory;
  bool is_killed = false;  // At its end, without a chance to write what is not in a file yet.
  // This provides files, threads and time. Null selects the operating system.
  std::shared_ptr<StorageEnvironment> environment;
  StorageThresholds thresholds;
};

// Rows that lie together, in the order of their keys.
struct StateFamily {
  std::string name;
  // Filters in memory tell of most keys that are not there that they are not.
  bool has_filter = false;
  // They tell so of this part of a key; null: of the whole.
  std::shared_ptr<const rocksdb::SliceTransform> filtered_part;
  // Most rows stay for long: it is worth the time to make them small.
  bool is_kept = false;
  // Rows are written in the order of their keys. Files are then moved down and not written again, so they are made
  // small at once.
  bool is_in_order = false;
};

struct StateFigures {
  uint64_t file_bytes = 0;  // With what is not in a file yet.
  uint64_t memory_bytes = 0;
  uint64_t block_hits = 0;  // Blocks of files that were found in memory, and those that were read.
  uint64_t block_misses = 0;
  uint64_t debt_bytes = 0;  // To be written again before the files are in order.
  uint64_t stalled_micros = 0;
};

class StateFiles final {
 public:
  // Opens the database, or creates one if the folder has none. An existing folder is not changed until the caller
  // accepts its state by writing, syncing, copying or replacing it. Errors: DataLoss; those of the disk.
  static absl::StatusOr<std::unique_ptr<StateFiles>> Open(const StateFilesOptions& options,
                                                          const std::vector<StateFamily>& families);
  // Removes the files in a folder. Nothing, if there are none.
  static absl::Status Remove(const std::string& folder);
  static absl::Status Remove(const std::string& folder, const std::shared_ptr<StorageEnvironment>& environment);
  ~StateFiles();
  StateFiles(const StateFiles&) = delete;
  StateFiles& operator=(const StateFiles&) = delete;

  rocksdb::DB& db() const { return *db_; }
  // The family that is always there, for rows of no other; then those that were named, from 1 on.
  rocksdb::ColumnFamilyHandle* family(size_t number) const { return families_[number]; }
  const std::shared_ptr<rocksdb::Statistics>& statistics() const { return statistics_; }

  // Ends the process if `status` is an error.
  void Check(const rocksdb::Status& status) const;
  // For whoever can do without: ResourceExhausted if the disk is full.
  absl::Status ToStatus(const rocksdb::Status& status) const;
  // Writes `batch`, and empties it. Errors: ResourceExhausted: the disk is full, or so far behind that this would take
  // long. Without `may_refuse` it waits for a slow disk, and keeps the batch in memory if the disk is full.
  absl::Status Write(rocksdb::WriteBatch& batch, bool may_refuse);
  // While this is set, writes only repair the state in a way that the next start would repeat. They do not accept it.
  void SetRecovering(bool is_recovering) { is_recovering_ = is_recovering; }
  // Everything written so far lasts from then on. Any thread. Returns ResourceExhausted if the disk is full.
  // Any other error ends the process.
  absl::Status Sync();
  // The same in the background: whoever dies later has less to do again.
  void BeginSync();
  // Returns ResourceExhausted while writes wait in memory because the disk is full. Write refuses only later, when
  // their memory budget is used up.
  absl::Status space() const;
  // Retries the writes that the full disk has refused.
  void RetryWrites();
  // Returns a function that starts a full compaction in the background, and returns its result once there is one. The
  // function must not outlive this object, and all such functions must be called from one thread.
  using Poll = std::function<std::optional<absl::Status>()>;
  Poll Defragment();
  // `is_point`: for one part of keys that filters know. Of the moment of `snapshot`, if there is one: for
  // whoever reads all of it, once. Without `may_wait` its status is an error where it had to read a file. It is
  // Incomplete where one step has passed `skipped_max` rows that are removed but still in the files; 0: never.
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point,
                                             const rocksdb::Snapshot* snapshot, bool may_wait = true,
                                             uint64_t skipped_max = 0) const;
  // Calls `read` on several threads at once, and ends when all have. Each takes what is next of `count` things, until
  // `next` says that none is left.
  using Next = absl::FunctionRef<bool(size_t& next)>;
  void SideBySide(size_t count, absl::FunctionRef<void(Next next)> read) const;
  // Reads what lies at, or first behind, each of these keys, side by side: it is in memory afterwards. `is_exact`: at
  // them alone, which takes less. Any thread.
  void Read(rocksdb::ColumnFamilyHandle* family, const std::vector<std::string>& keys, bool is_exact) const;

  // Returns true if Open has created the database.
  bool is_new() const { return is_new_; }
  // The state that the start has found; 0: none. All others are gone.
  StateNumber kept_state() const { return kept_state_; }
  // A number for a state that begins with nothing.
  StateNumber MakeState();
  // The next start finds that state, from `batch` on.
  void SetServing(StateNumber state, rocksdb::WriteBatch& batch) const;
  // Removes the states from `first` up to, but not including, `last`. Any thread. Destructors call this, so it ignores
  // errors: the next start removes what is left.
  void RemoveStates(StateNumber first, StateNumber last);

  // ---- Files of rows that are written beside the database (sorted_files.h).

  static constexpr uint64_t kFileBytes = 64 << 20;
  uint64_t table_file_bytes() const { return options_.thresholds.table_file_bytes; }
  // Where one may be written. The next start removes it, unless it has been ingested.
  std::string MakePath();
  // Makes such files a part of the family. Requires: each row of a file comes after those of the files before.
  absl::Status Ingest(size_t family, const std::vector<std::string>& paths);

  // ---- The state that serves, as files for other nodes (runtime/checkpoint.h).

  // The form of such files: `rows` names that of the rows.
  static std::string FormOf(const std::string& rows);
  // What a crash would leave now, or a little later: that lasts from then on. `value` becomes that of the state's row
  // `name` in the family of no name. Any thread.
  absl::StatusOr<std::shared_ptr<const Checkpoint>> Copy(const std::string& form, const std::string& name,
                                                         std::string& value);
  // Takes the files of another node: they are what the next start finds. These here can be read as before, and go when
  // this object does. Requires: lasts; the form is the same.
  absl::StatusOr<std::unique_ptr<StateFiles>> Replace(const Checkpoint& files);

  StateFigures figures() const;

 private:
  // `options.environment` must not be null.
  StateFiles(const StateFilesOptions& options, const std::vector<StateFamily>& families, uint64_t folder_number);
  rocksdb::Env& env() const;
  absl::Status OpenFiles(bool exists);
  // Reads which state serves, and removes all others.
  absl::Status OpenStates();
  // Allows changes to the folder from now on, and removes what earlier processes have left there.
  void Accept();
  absl::Status Flush();
  // Returns `status` if it is OK or reports a full disk, and otherwise ends the process. After any other error of a
  // flush the database stays read-only, and a leader that has nothing to apply would never notice.
  absl::Status CheckFlushed(absl::Status status) const;
  [[noreturn]] void Fail(const absl::Status& why) const;
  rocksdb::Status WriteToMemory(rocksdb::WriteBatch& batch);
  // Returns true if so much waits for a flush or a compaction that writes have to stop.
  bool IsBehind() const;
  uint64_t Level0Files() const;
  uint64_t SumOf(const std::string& property) const;

  const StateFilesOptions options_;
  const std::vector<StateFamily> named_;
  const uint64_t folder_number_;  // state_folders.h
  const std::string folder_;
  const std::shared_ptr<DeferringFileSystem> disk_;
  const std::unique_ptr<rocksdb::Env> disk_env_;
  const std::shared_ptr<BackgroundWork> background_;
  std::shared_ptr<rocksdb::WriteBufferManager> memtables_;  // It is null if the files are in memory.
  std::once_flag accepted_;
  bool is_new_ = false;
  bool has_leftovers_ = false;  // Other databases in the folder belong to earlier processes, not to this one.
  std::atomic<bool> is_recovering_ = false;
  std::atomic<bool> is_changed_ = false;   // The state differs from the one that Open has found.
  std::atomic<bool> is_replaced_ = false;  // Its files go with it.
  std::atomic<uint64_t> last_copy_ = 0;
  std::shared_ptr<rocksdb::Cache> blocks_;
  std::shared_ptr<rocksdb::Statistics> statistics_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  StateNumber kept_state_ = 0;
  StateNumber last_state_ = 0;
  bool is_last_state_kept_ = true;  // The next start knows that number, whenever the process ends.
  std::atomic<uint64_t> last_path_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STATE_FILES_H_
