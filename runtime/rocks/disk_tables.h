// DiskTables: the state of your own state machine as tables in RocksDB, so that it may be larger than memory.
//
//     tables.Put(kNumbers, name, number);                           // in Apply
//     if (tables.Get(kNumbers, name, number)) return number;        // in Lookup
//     for (auto row = tables.Rows(kNumbers, "A"); !row.is_over(); row.Next()) ...
//
//     DurableMachine* durable() override { return &tables; }        // all that it asks for is done here
//
// What commands change is seen at once, and written when the driver commits: rows, position and notes in one piece. A
// snapshot is what the machine makes of FrozenRows, and fills the tables from: the same bytes as those of a machine in
// memory, if members are to differ.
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
#include "runtime/machine/retired.h"
#include "runtime/rocks/state_files.h"

namespace lockstep::runtime {

struct DiskTable {
  std::string name;
  // Often a key is asked for that is not there: a filter of 10 bits for each key answers without the disk.
  bool has_filter = false;
};

struct DiskTablesOptions {
  static constexpr uint64_t kCacheBytesMin = 16 << 20;

  std::string folder;  // Its files alone; made if need be. Below the node's, so that they go together.
  // All memory that the tables use: rows that are asked for often, blocks of files, and what is not in a file yet.
  uint64_t cache_bytes = 512 << 20;
  std::vector<DiskTable> tables;
  // Fills the tables, which are empty, from a snapshot, by calls of Put alone.
  std::function<absl::Status(SnapshotSource&)> load;
  // If it is there, a whole state may also come as the files of another node (runtime/checkpoint.h), which takes far
  // less time: then this is called instead of `load`, and what the machine keeps in memory of the tables is to be
  // forgotten.
  std::function<void()> replaced;
  // The files cannot be read or written any more. Must not return; null: the process says why and ends.
  std::function<void(const absl::Status& why)> failed;

  // The options from here on are for tests and the simulator. Those without a comment are as in StateFilesOptions.
  bool lasts = true;
  std::shared_ptr<rocksdb::Env> memory;
  bool is_killed = false;
  size_t batch_bytes = 256 << 10;  // Tables that do not last write their changes in batches of this size.
  int iterator_steps = 100'000;    // FrozenRows renews its iterator, which pins files and memory, after this many rows.
  uint64_t loaded_bytes_max = UINT64_MAX;  // A restore sorts at most this many bytes of a table at a time.
  std::shared_ptr<StorageEnvironment> environment;
  StorageThresholds thresholds;
};

// Rows of a table, in the order of their keys, which are compared as bytes.
class DiskRows final {
 public:
  DiskRows(DiskRows&& other) noexcept;
  DiskRows& operator=(DiskRows&& other) noexcept;
  ~DiskRows();

  bool is_over() const;
  // These last until Next.
  std::string_view key() const;
  std::string_view value() const;
  void Next();

 private:
  friend class DiskTables;
  struct Walk;
  explicit DiskRows(std::unique_ptr<Walk> walk);

  std::unique_ptr<Walk> walk_;
};

// Called as a state machine is.
class DiskTables final : public DurableMachine {
 public:
  // Existing files are not changed until the node has accepted their state, so a start that fails leaves them intact.
  // Errors: InvalidArgument for options that make no sense; DataLoss; those of the disk.
  static absl::StatusOr<std::unique_ptr<DiskTables>> Make(const DiskTablesOptions& options);
  ~DiskTables() override;

  // Get will be asked for these rows: those that only the disk has are read side by side.
  void Expect(size_t table, const std::vector<std::string>& keys) const;
  // `table` is the number of one in the options. False: there is no such row.
  bool Get(size_t table, std::string_view key, std::string& value);
  void Put(size_t table, std::string_view key, std::string_view value) { Change(table, key, value); }
  void Delete(size_t table, std::string_view key) { Change(table, key, std::nullopt); }
  // The rows whose keys begin with `prefix`, as they are now.
  DiskRows Rows(size_t table, std::string_view prefix = {}) const { return WalkOver(table, prefix, false); }
  // The same for whoever reads long, on any thread: they keep no memory and no files longer than need be.
  DiskRows FrozenRows(size_t table, std::string_view prefix = {}) const { return WalkOver(table, prefix, true); }

  // For StateMachine::Restore, which is called where states do not last.
  absl::Status Load(SnapshotSource& source) { return Restore({}, {}, source); }
  bool lasts() const { return options_.lasts; }
  StateFigures figures() const { return files_->figures(); }

  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override;
  std::function<absl::Status()> Sync() override;
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override;
  std::string checkpoint_form() const override;
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override;

 private:
  friend class DiskRows;
  struct State;    // One of those in the files.
  struct Changes;  // Since the last Commit.

  DiskTables(const DiskTablesOptions& options, std::shared_ptr<StateFiles> files, std::shared_ptr<rocksdb::Cache> rows);
  std::string KeyOf(size_t table, std::string_view key) const;
  // No value: there is no such row any more.
  void Change(size_t table, std::string_view key, std::optional<std::string_view> value);
  DiskRows WalkOver(size_t table, std::string_view prefix, bool is_frozen) const;

  const DiskTablesOptions options_;
  std::shared_ptr<StateFiles> files_;
  Retired<StateFiles> retired_;
  std::shared_ptr<rocksdb::Cache> rows_;  // Read before, and not changed since.
  std::shared_ptr<State> state_;
  const std::unique_ptr<Changes> changes_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_DISK_TABLES_H_
