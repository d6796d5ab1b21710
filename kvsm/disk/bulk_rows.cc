// This file implements the disk engine's bulk rows (engine.h): name-value pairs that hold large data sets other than
// etcd's keys, such as the znodes. They are stored like the engine's metadata rows, under a common name prefix.
#include <rocksdb/db.h>

#include <memory>
#include <string>
#include <utility>

#include "kvsm/disk/disk_engine.h"

namespace lockstep::kvsm {
namespace {

constexpr std::string_view kBulkRow = "Z";

}  // namespace

// BulkCursor opens a new RocksDB iterator for each call, because a long-lived one would pin files and memtables.
class DiskEngine::BulkCursor final : public RowCursor {
 public:
  BulkCursor(std::shared_ptr<DiskDatabase> database, StateNumber state)
      : database_(std::move(database)),
        snapshot_(database_->db_->GetSnapshot()),
        prefix_(RowPlace(state, kBulkRow)),
        next_(prefix_) {}
  ~BulkCursor() override { database_->db_->ReleaseSnapshot(snapshot_); }
  BulkCursor(const BulkCursor&) = delete;
  BulkCursor& operator=(const BulkCursor&) = delete;

  bool ReadSome(uint64_t units, RowVisitor visitor) override {
    const std::unique_ptr<rocksdb::Iterator> rows = database_->Iterate(database_->rows_, /*is_point=*/false, snapshot_);
    Work work;
    for (rows->Seek(next_); rows->Valid() && View(rows->key()).starts_with(prefix_); rows->Next()) {
      if (work.done() > 0 && work.done() >= units) {
        next_ = View(rows->key());
        return true;
      }
      visitor(View(rows->key()).substr(prefix_.size()), View(rows->value()));
      work.Spend(1);
      work.SpendBytes(rows->key().size() + rows->value().size());
    }
    database_->Check(rows->status());
    return false;
  }

 private:
  const std::shared_ptr<DiskDatabase> database_;
  const rocksdb::Snapshot* const snapshot_;
  const std::string prefix_;
  std::string next_;
};

void DiskEngine::SetBulkRow(std::string_view name, std::string_view value) {
  MarkHasBulkRows();
  const std::string row = std::string(kBulkRow).append(name);
  if (is_active_) {
    rows_.Set(row, value);
    ++unsynced_;
    return WriteEarly();
  }
  // Crash recovery ignores a newly loaded state until its first commit makes it active. Before that commit, rows
  // therefore go straight into the write batch, without undo records.
  rows_.WriteOne(row, value);
  const DiskThresholds& thresholds = database_->thresholds();
  if (turn_->batch.Count() >= thresholds.loaded_rows || turn_->batch.GetDataSize() > thresholds.batch_bytes) Flush();
}

std::unique_ptr<Engine::RowCursor> DiskEngine::FreezeBulkRows() {
  // Write any uncommitted rows, so that the cursor sees them. There are none unless commands have been applied since
  // the last commit (EndTurn).
  for (Flush(); rows_.unwritten() > 0; Flush()) rows_.WriteUndoably(work());
  return std::make_unique<BulkCursor>(database_, state_);
}

}  // namespace lockstep::kvsm
