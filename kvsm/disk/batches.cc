// The disk engine commits its batches here, and recovers the state of the last committed batch at startup.
#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/disk/disk_engine.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

// These constants name the engine's metadata rows. In order, the rows hold: the key counts of each bucket of keys
// (key_counts.h); the bytes that a compaction would free in each bucket of revisions, and in each revision with very
// many changes (garbage.h); and the engine's counters.
constexpr std::string_view kCountRow = "\1c";
constexpr std::string_view kGarbageRow = "\1g";
constexpr std::string_view kSummaryRow = "\1s";
constexpr std::string_view kNumbersRow = "\1n";

std::string RowOf(std::initializer_list<int64_t> numbers) {
  std::string row;
  for (const int64_t number : numbers) AppendVarint(row, static_cast<uint64_t>(number));
  return row;
}

}  // namespace

void DiskEngine::Flush() const {
  if (turn_->batch.Count() > 0) database_->Write(turn_->batch, /*may_refuse=*/false).IgnoreError();
  turn_->held.clear();
  turn_->holds_all = true;
}

bool DiskEngine::TryFlush() const {
  if (turn_->batch.Count() > 0 && !database_->Write(turn_->batch, /*may_refuse=*/true).ok()) return false;
  Flush();
  return true;
}

// Writes the pending write batch to RocksDB before its commit if the batch has grown large. If the disk is full, the
// writes stay in the batch until the commit (EndTurn), whose caller can wait for free space.
void DiskEngine::WriteEarly() {
  if (is_persistent() && rows_.unwritten() + counts_.changed() >= database_->options_.unwritten_rows_max &&
      !CacheMisses::HasMissed(work()) && TryFlush()) {
    SetCountRows();
    CacheMisses::Attempt(work(), [this] { rows_.WriteUndoably(work()); });
  }
  if (turn_->batch.Count() >= database_->thresholds().batch_records) TryFlush();
  if (turn_->batch.GetDataSize() > database_->thresholds().batch_bytes) Flush();
}

absl::Status DiskEngine::EndTurn() {
  if (is_persistent()) AddRows();
  if (turn_->batch.Count() > 0) {
    // The first commit of a state that was just loaded from a snapshot waits for a slow disk instead of failing,
    // because a failure would mean loading the snapshot again.
    absl::Status status = database_->Write(turn_->batch, /*may_refuse=*/is_active_);
    if (!status.ok()) return status;
  }
  Flush();
  is_active_ = true;
  compacted_before_ = compacted_;
  if (const Revision begin = collector_->changes_begin();
      begin != droppable_before_ && database_->ReleaseChanges(state_, begin))
    droppable_before_ = begin;
  if (is_persistent() && unsynced_ >= database_->thresholds().unsynced_changes) {
    unsynced_ = 0;
    may_be_replaying_ = false;
    database_->files_->BeginSync();
  }
  return absl::OkStatus();
}

bool DiskEngine::ReuseRows(std::string_view name) {
  if (!rows_.IsDropped(name)) return true;
  Flush();
  if (!CacheMisses::Attempt(work(), [&] { rows_.Reuse(name, work()); })) return false;
  rows_.Set(kFormatRow, CurrentFormat());
  return true;
}

void DiskEngine::SetRow(std::string_view name, std::string_view value) {
  if (rows_.IsDropped(name)) {
    const CacheMisses::Scope may_wait(work(), nullptr);
    ReuseRows(name);
  }
  rows_.Set(name, value);
  // A state that is being loaded from a snapshot is ignored by crash recovery until its first commit, which sets
  // `is_active_`. Before that commit, rows can therefore be written without undo records.
  if (is_active_ || rows_.unwritten() < database_->thresholds().loaded_rows) return;
  rows_.Write();
  Flush();
}

void DiskEngine::DropRows(std::string_view prefix) {
  rows_.Drop(prefix);
  rows_.Set(kFormatRow, CurrentFormat());
}

void DiskEngine::CollectRows(size_t rows_max) {
  const uint64_t step = std::min<uint64_t>(database_->thresholds().collected_records, work().slice());
  row_budget_ += std::min<uint64_t>(rows_max, step);
  if (row_budget_ < step || !TryFlush()) return;
  row_budget_ = 0;
  CacheMisses::Attempt(work(), [&] { rows_.Collect(step, work()); });
  work().Spend(step);
  if (!rows_.has_dropped()) rows_.WriteOne(kFormatRow, CurrentFormat());
  TryFlush();
}

const char* DiskEngine::CurrentFormat() const {
  if (rows_.has_dropped()) return has_bulk_rows_ ? kFormatWithBulkAndDroppedRows : kFormatWithDroppedRows;
  return has_bulk_rows_ ? kFormatWithBulkRows : kFormat;
}

void DiskEngine::SetCountRows() {
  counts_.TakeChanged([this](const std::string& first, const KeyCounts::Bucket* bucket) {
    if (bucket == nullptr) return SetRow(std::string(kCountRow) + first, {});
    const KeyWeight& weight = bucket->weight;
    SetRow(std::string(kCountRow) + first,
           RowOf({bucket->count, bucket->gone, weight.bytes, weight.deletion_bytes, weight.leased}));
  });
}

void DiskEngine::MarkHasBulkRows() {
  if (!std::exchange(has_bulk_rows_, true) && is_active_) rows_.Set(kFormatRow, CurrentFormat());
}

void DiskEngine::AddRows() {
  SetCountRows();
  garbage_.TakeChanged([this](int64_t bucket, std::optional<int64_t> bytes) {
    SetRow(std::string(kGarbageRow) + ChangePlace(0, {bucket, 0}), bytes.has_value() ? RowOf({*bytes}) : "");
  });
  garbage_.TakeChangedSummaries([this](Revision revision, const Garbage::Freed* freed) {
    SetRow(std::string(kSummaryRow) + ChangePlace(0, {revision, 0}),
           freed != nullptr ? RowOf({freed->at_once, freed->later}) : "");
  });
  SetRow(kNumbersRow,
         RowOf({bytes_, compacted_, last_change_.revision, last_change_.sub, collector_->changes_begin()}));
  rows_.Write();
  if (is_active_) return;
  rows_.WriteOne(kFormatRow, CurrentFormat());
  database_->SetServing(state_, turn_->batch);
}

// ---- Recovery of the last committed state from disk at startup.

absl::Status DiskEngine::Load() {
  is_active_ = true;
  const std::string& folder = database_->options_.folder;
  std::string format = "1";
  ScanRows(kFormatRow, [&format](std::string_view, std::string_view row) { format = row; });
  if (format.size() != 1 || format < "2" || format > kFormatWithBulkAndDroppedRows) {
    return absl::FailedPreconditionError(absl::StrCat(
        folder, ": the keys are stored in format ", format, ", but this program supports formats 2 to ",
        kFormatWithBulkAndDroppedRows,
        ": start the program that wrote them, or remove this member and add it again with an empty directory"));
  }
  if (!rows_.Undo()) return absl::DataLossError(folder + ": an undo record is damaged");
  Flush();
  if (!LoadRows()) return absl::DataLossError(folder + ": the metadata rows are damaged");
  RemoveUnended();
  delay_.OnCompacted(compacted_, bytes_);  // Nothing has been written, so nothing is delayed.
  // The format row is read again, because rolling back an uncommitted batch may have changed it.
  ScanRows(kFormatRow, [this](std::string_view, std::string_view row) {
    has_bulk_rows_ = row == kFormatWithBulkRows || row == kFormatWithBulkAndDroppedRows;
  });
  rows_.LoadDropped();
  if (format == "2") WeighAll();
  may_be_replaying_ = true;
  return absl::OkStatus();
}

bool DiskEngine::LoadRows() {
  bool is_valid = true;
  const auto take = [&is_valid](std::string_view& row) {
    uint64_t number = 0;
    is_valid = TakeVarint(row, number) && is_valid;
    return static_cast<int64_t>(number);
  };
  bool has_numbers = false;
  Revision changes_begin = 0;
  ScanRows(kNumbersRow, [&](std::string_view, std::string_view row) {
    has_numbers = true;
    bytes_ = take(row);
    compacted_ = compacted_before_ = take(row);
    last_change_.revision = take(row);
    last_change_.sub = static_cast<uint32_t>(take(row));
    changes_begin = take(row);
  });
  ScanRows(kCountRow, [&](std::string_view name, std::string_view row) {
    KeyCounts::Bucket bucket{std::string(name.substr(kCountRow.size())), take(row)};
    if (!row.empty()) bucket.gone = take(row);
    if (!row.empty()) bucket.weight = {take(row), take(row), take(row)};
    // `bucket` holds the key counts of one key range. The revision of the last deletion in that range is not stored, so
    // use the newest revision as an upper bound.
    bucket.last_deleted = last_change_.revision;
    counts_.Load(bucket);
  });
  ScanRows(kGarbageRow, [&](std::string_view name, std::string_view row) {
    garbage_.Load(PositionOfChange(name).revision, take(row));
  });
  ScanRows(kSummaryRow, [&](std::string_view name, std::string_view row) {
    garbage_.LoadSummary(PositionOfChange(name).revision, {take(row), take(row)});
  });
  ScanRows(Tombstone::kRow, [&](std::string_view name, std::string_view row) {
    std::optional<Tombstone> tombstone = Tombstone::FromRow(row);
    if (!tombstone.has_value()) {
      is_valid = false;
    } else if (tombstone->revision > last_change_.revision) {
      rows_.WriteOne(name, {});  // The row belongs to a batch that was never committed.
    } else {
      tombstones_.Add(*std::move(tombstone));
    }
  });
  std::string collected;
  ScanRows(Collector::kRow, [&](std::string_view, std::string_view row) { collected = row; });
  return has_numbers && is_valid && collector_->Load(changes_begin, collected);
}

void DiskEngine::RemoveUnended() {
  for (ChangeCursor later = ChangesFrom({last_change_.revision, last_change_.sub + 1}); !later.is_over();
       later.Next()) {
    const VersionView& change = later.change();
    const std::string place = VersionPlace(KeyPrefix(state_, change.key), change.mod_revision, change.sub);
    database_->Check(turn_->batch.Delete(database_->versions_, place));
    const ChangePosition position{change.mod_revision, change.sub};
    database_->Check(turn_->batch.Delete(database_->changes_, ChangePlace(state_, position)));
  }
  Flush();
}

}  // namespace lockstep::kvsm
