// DiskDatabase holds the disk engine's RocksDB database and its key cache. The database can hold several complete
// states of the store at once, such as the active one and one being restored from a snapshot (see StateFiles).
#ifndef LOCKSTEP_KVSM_DISK_DATABASE_H_
#define LOCKSTEP_KVSM_DISK_DATABASE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/cache_misses.h"
#include "kvsm/disk/disk_options.h"
#include "kvsm/disk/records.h"
#include "kvsm/storage.h"
#include "runtime/rocks/state_files.h"

namespace rocksdb {
class PinnableSlice;
}  // namespace rocksdb

namespace lockstep::kvsm {

using runtime::MakeFilesInMemory;

struct DiskStatistics : runtime::StateFigures {
  uint64_t key_hits = 0;  // Counts the lookups that the key cache answered without RocksDB.
  uint64_t key_misses = 0;
};

class KeyCache;

class DiskDatabase final : public Storage, public std::enable_shared_from_this<DiskDatabase> {
 public:
  // Opens or creates the database. Errors: InvalidArgument for invalid options, DataLoss, and I/O errors.
  static absl::StatusOr<std::shared_ptr<DiskDatabase>> Open(const DiskOptions& options);
  // Removes the database files in `folder`, if there are any.
  static absl::Status Remove(const std::string& folder) { return runtime::StateFiles::Remove(folder); }
  static absl::Status Remove(const std::string& folder,
                             const std::shared_ptr<runtime::StorageEnvironment>& environment) {
    return runtime::StateFiles::Remove(folder, environment);
  }
  ~DiskDatabase() override;
  DiskDatabase(const DiskDatabase&) = delete;
  DiskDatabase& operator=(const DiskDatabase&) = delete;

  // Each returned engine keeps this database alive. Calls to MakeEngine must not be concurrent.
  std::unique_ptr<Engine> MakeEngine() override;
  bool is_persistent() const override { return options_.is_persistent; }
  absl::StatusOr<std::unique_ptr<Engine>> OpenEngine() override;
  std::function<absl::Status()> Sync() override;
  std::string checkpoint_form() const override;
  std::function<absl::StatusOr<Copied>()> Copy(const std::string& name) override;
  absl::StatusOr<std::shared_ptr<Storage>> Replace(const runtime::Checkpoint& files) override;
  int64_t stored_bytes() const override { return static_cast<int64_t>(figures().file_bytes); }
  absl::Status space() const override { return files_->space(); }
  void RetryWrites() const override { files_->RetryWrites(); }
  Poll Defragment() const override;

  // Returns true if Open has created the database.
  bool is_new() const { return files_->is_new(); }
  // Returns true if Open found a stored state in the database.
  bool has_state() const { return files_->kept_state() != 0; }
  DiskStatistics figures() const;
  void SetCacheBytes(uint64_t bytes) const override;

 private:
  friend class ChangeCursor;
  friend class Collector;
  friend class DiskEngine;
  friend class KeyCursor;
  friend class Loader;
  friend class Pins;
  friend class Rows;

  DiskDatabase(const DiskOptions& options, std::unique_ptr<runtime::StateFiles> files);

  const DiskThresholds& thresholds() const { return options_.thresholds; }
  // A value counts as large if a block holds fewer than sixteen of its size.
  size_t small_bytes_max() const { return thresholds().block_bytes / 16; }
  // Lets the next Sync drop the files of the changes before `changes_begin`. Requires: their collection is committed.
  // Returns false instead while a frozen view may still read them.
  bool ReleaseChanges(StateNumber state, Revision changes_begin);
  // Runs `read`, which must not write. During an attempt (kvsm/cache_misses.h), it throws what `describe` returns as
  // soon as `read` needs a file.
  void ReadOrMiss(const Work& work, absl::FunctionRef<void()> read,
                  absl::FunctionRef<CacheMisses::Miss()> describe) const;
  // Returns `miss` with a load that enlarges the cache for as long as it lives, if it repeats one that was in vain.
  CacheMisses::Miss WithRoomToRepeat(CacheMisses::Miss miss) const;
  // Ends the process after an error, except for the refusal of a file within ReadOrMiss.
  void Check(const rocksdb::Status& status) const;
  // These methods forward to StateFiles.
  absl::Status Write(rocksdb::WriteBatch& batch, bool may_refuse) { return files_->Write(batch, may_refuse); }
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family, bool is_point,
                                             const rocksdb::Snapshot* snapshot, bool may_wait = true) const;
  // Reads a version's value from its change record into `space`, and points `value` at it. Returns false if the value
  // has been moved to the version record, or if `may_wait` is false and the read would need file I/O.
  bool ReadValue(StateNumber state, const rocksdb::Snapshot* snapshot, ChangePosition position,
                 rocksdb::PinnableSlice& space, std::string_view& value, bool may_wait = true) const;
  void SetServing(StateNumber state, rocksdb::WriteBatch& batch) const { files_->SetServing(state, batch); }

  const DiskOptions options_;
  const std::unique_ptr<runtime::StateFiles> files_;
  const std::unique_ptr<KeyCache> keys_;
  const std::shared_ptr<rocksdb::Statistics> statistics_;
  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const rows_;
  rocksdb::ColumnFamilyHandle* const versions_;
  rocksdb::ColumnFamilyHandle* const changes_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_DATABASE_H_
