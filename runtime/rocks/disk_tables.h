// DiskTables stores the state of your own state machine as RocksDB tables, so that it can be larger than memory.
//
//     tables.Put(kNumbers, name, number);                           // in Apply
//     if (tables.Get(kNumbers, name, number)) return number;        // in Lookup
//     for (auto row = tables.Rows(kNumbers, "A"); !row.is_over(); row.Next()) ...
//
//     DurableMachine* durable() override { return &tables; }        // DiskTables implements the whole interface
//
// Changes are visible immediately. When the Raft driver commits, they are written atomically with the log position and
// the driver's metadata rows (notes). The state machine defines the snapshot format: it produces a snapshot from
// FrozenRows, and reads one in `load`. If some members use an in-memory state machine instead, both implementations
// must produce the same snapshot bytes.
#ifndef LOCKSTEP_RUNTIME_ROCKS_DISK_TABLES_H_
#define LOCKSTEP_RUNTIME_ROCKS_DISK_TABLES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/rocks/storage_settings.h"

namespace rocksdb {
class Cache;
}  // namespace rocksdb

namespace lockstep::runtime {

class StateFiles;
class StorageEnvironment;
template <typename Files>
class Retired;

struct DiskTable {
  std::string name;
  // Set this if lookups of missing keys are common. A filter of 10 bits per key then answers most without a disk read.
  bool has_filter = false;
};

struct DiskTablesOptions {
  static constexpr uint64_t kCacheBytesMin = 16 << 20;

  // The tables need this directory to themselves, and create it if necessary. Put it inside the node's data directory,
  // so that both are moved and deleted together.
  std::string folder;
  // The row cache, the block cache and the memtables share this memory budget. It must be at least kCacheBytesMin.
  uint64_t cache_bytes = 512 << 20;
  std::vector<DiskTable> tables;
  // Fills the empty tables from a snapshot. It may call only Put.
  std::function<absl::Status(SnapshotSource&)> load;
  // If this callback is set, the tables can also be restored from another node's checkpoint
  // (runtime/snapshot_source.h), which is much faster than from a snapshot. The callback then runs instead of `load`,
  // and must discard whatever the state machine has cached from the tables.
  std::function<void()> replaced;
  // This callback runs on an unrecoverable I/O error, and must not return. If it is null, the process prints the error
  // and terminates.
  std::function<void(const absl::Status& why)> failed;

  // The remaining options are for tests and the simulator.
  bool lasts = true;                     // If false, the tables start empty, whatever their directory holds.
  std::shared_ptr<rocksdb::Env> memory;  // This result of MakeFilesInMemory replaces the disk.
  bool is_killed = false;                // The destructor skips the final flush, as in a crash.
  // If `lasts` is false, the tables are discarded at every restart. Their changes are then written to RocksDB
  // whenever this many bytes have accumulated, without waiting for Commit.
  size_t batch_bytes = 256 << 10;
  int iterator_steps = 100'000;  // FrozenRows renews its iterator, which pins files and memory, after this many rows.
  uint64_t loaded_bytes_max = UINT64_MAX;  // A restore sorts at most this many bytes of a table at a time.
  std::shared_ptr<StorageEnvironment> environment;
  StorageThresholds thresholds;
};

namespace internal {

// From now on, DiskTables::Make lets `adapt` change the options of the calling thread's tables, unless it is null. The
// simulator moves a program's tables to its disk in this way.
void SetTablesAdapter(void (*adapt)(DiskTablesOptions& options));

}  // namespace internal

// DiskRows iterates over a table's rows in bytewise key order.
class DiskRows final {
 public:
  DiskRows(DiskRows&& other) noexcept;
  DiskRows& operator=(DiskRows&& other) noexcept;
  ~DiskRows();

  bool is_over() const;
  // The returned views remain valid until the next call of Next.
  std::string_view key() const;
  std::string_view value() const;
  void Next();

 private:
  friend class DiskTables;
  struct Walk;
  explicit DiskRows(std::unique_ptr<Walk> walk);

  std::unique_ptr<Walk> walk_;
};

// DiskTables is not thread-safe. Call it only from the state machine's methods.
class DiskTables final : public DurableMachine {
 public:
  // Opens the tables. Existing files are not changed until the node first commits, syncs, checkpoints or replaces
  // the stored state, so a failed startup leaves them intact.
  // Errors: InvalidArgument for invalid options; DataLoss; I/O errors.
  static absl::StatusOr<std::unique_ptr<DiskTables>> Make(const DiskTablesOptions& options);
  ~DiskTables() override;

  // Prefetches rows for later calls of Get. Rows that are not in memory are read from disk in parallel.
  void Expect(size_t table, const std::vector<std::string>& keys) const;
  // Reads a row into `value`, or returns false if it does not exist. `table` is an index into the options' `tables`.
  bool Get(size_t table, std::string_view key, std::string& value);
  void Put(size_t table, std::string_view key, std::string_view value) { Change(table, key, value); }
  void Delete(size_t table, std::string_view key) { Change(table, key, std::nullopt); }
  // Returns an iterator over the current rows whose keys begin with `prefix`.
  DiskRows Rows(size_t table, std::string_view prefix = {}) const { return WalkOver(table, prefix, false); }
  // Works like Rows, but suits long scans on any thread. It renews its RocksDB iterator periodically, so that the scan
  // does not pin memtables and files for its whole duration.
  DiskRows FrozenRows(size_t table, std::string_view prefix = {}) const { return WalkOver(table, prefix, true); }

  // Implements StateMachine::Restore, which is called only if the tables are not persistent.
  absl::Status Load(SnapshotSource& source) { return Restore({}, {}, source); }
  bool lasts() const { return options_.lasts; }
  StateFigures figures() const;

  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override;
  std::function<absl::Status()> Sync() override;
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override;
  std::string checkpoint_form() const override;
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override;

 private:
  friend class DiskRows;
  struct State;    // A State is one version of all the tables, with its own key prefix. A restore creates a new one.
  struct Changes;  // Changes holds the writes since the last Commit.

  DiskTables(const DiskTablesOptions& options, std::shared_ptr<StateFiles> files, std::shared_ptr<rocksdb::Cache> rows);
  std::string KeyOf(size_t table, std::string_view key) const;
  // Sets a row, or deletes it if `value` is nullopt.
  void Change(size_t table, std::string_view key, std::optional<std::string_view> value);
  DiskRows WalkOver(size_t table, std::string_view prefix, bool is_frozen) const;

  const DiskTablesOptions options_;
  std::shared_ptr<StateFiles> files_;
  std::unique_ptr<Retired<StateFiles>> retired_;
  std::shared_ptr<rocksdb::Cache> rows_;  // Caches rows that were read and have not changed since.
  std::shared_ptr<State> state_;
  const std::unique_ptr<Changes> changes_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_DISK_TABLES_H_
