#include "kvsm/disk/rows.h"

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "kvsm/disk/cursors.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

constexpr std::string_view kUndoRow = "\1u";
constexpr std::string_view kDroppedRow = "\1p";
constexpr uint64_t kSkippedMax = 8;

// Returns the row name of undo record `number`. The names sort so that the newest record comes first.
std::string UndoName(int64_t number) { return std::string(kUndoRow) + ChangePlace(0, {kNewest - number, 0}); }

}  // namespace

void Rows::Set(std::string_view name, std::string_view value) {
  unwritten_.insert_or_assign(std::string(name), std::string(value));
}

void Rows::Scan(std::string_view begin, Engine::RowVisitor visitor) const {
  const std::string from = RowPlace(state_, begin);
  const std::unique_ptr<rocksdb::Iterator> files =
      database_.Iterate(database_.rows_, /*is_point=*/false, /*snapshot=*/nullptr);
  for (files->Seek(from); files->Valid() && View(files->key()).starts_with(from); files->Next()) {
    const std::string_view name = View(files->key()).substr(from.size() - begin.size());
    if (!IsDropped(name)) visitor(name, View(files->value()));
  }
  database_.Check(files->status());
}

void Rows::WriteOne(std::string_view name, std::string_view value) {
  const std::string place = RowPlace(state_, name);
  database_.Check(value.empty() ? batch_.Delete(database_.rows_, place) : batch_.Put(database_.rows_, place, value));
}

void Rows::Write() {
  for (const auto& [name, value] : std::exchange(unwritten_, {})) WriteOne(name, value);
  while (undo_records_ > 0) WriteOne(UndoName(--undo_records_), {});
}

void Rows::WriteUndoably(const Work& work) {
  std::vector<std::string> places;
  for (const auto& [name, value] : unwritten_) {
    if (std::cmp_equal(places.size(), database_.thresholds().rows_per_undo_record)) break;
    places.push_back(RowPlace(state_, name));
  }
  std::vector<std::string> before;
  const auto describe = [&] {
    return CacheMisses::Miss{"undo " + absl::StrJoin(places, ""), [database = database_.shared_from_this(),
                                                                   places](uint64_t) { ReadAll(*database, places); }};
  };
  database_.ReadOrMiss(
      work, [&] { before = ReadAll(database_, places); }, describe);
  std::string undo;
  for (const std::string& old_value : before) {
    const auto row = unwritten_.extract(unwritten_.begin());
    AppendSized(undo, row.key());
    AppendSized(undo, old_value);
    WriteOne(row.key(), row.mapped());
  }
  WriteOne(UndoName(undo_records_++), undo);
}

// The rows are often adjacent, for example when they belong to one lease, and stepping to the next row is then cheaper
// than a point lookup.
std::vector<std::string> Rows::ReadAll(const DiskDatabase& database, const std::vector<std::string>& places) {
  const std::unique_ptr<rocksdb::Iterator> next = database.files_->Iterate(
      database.rows_, /*is_point=*/false, /*snapshot=*/nullptr, /*may_wait=*/true, kSkippedMax);
  std::vector<std::string> values;
  for (const std::string& place : places) {
    const bool may_seek = values.size() % static_cast<size_t>(database.thresholds().rows_per_seek) == 0;
    std::string& value = values.emplace_back();
    if (next->Valid()) next->Next();
    if (next->Valid() && next->key() == place) {
      value = View(next->value());
    } else if (const rocksdb::Status got = database.db_->Get({}, database.rows_, place, &value); !got.IsNotFound()) {
      database.Check(got);
      if (may_seek) next->Seek(place);
    }
  }
  return values;
}

bool Rows::Undo() {
  bool is_valid = true;
  Scan(kUndoRow, [&](std::string_view record, std::string_view undo) {
    while (is_valid && !undo.empty()) {
      std::string_view name;
      std::string_view before;
      is_valid = TakeSized(undo, name) && TakeSized(undo, before);
      if (is_valid) WriteOne(name, before);
    }
    WriteOne(record, {});
  });
  return is_valid;
}

// ---- Dropped rows.

Rows::Dropped::const_iterator Rows::FindDropped(std::string_view name) const {
  auto at = dropped_.upper_bound(name);
  if (at == dropped_.begin()) return dropped_.end();
  --at;
  return name.starts_with(at->first) ? at : dropped_.end();
}

void Rows::Drop(std::string_view prefix) {
  auto at = unwritten_.lower_bound(prefix);
  while (at != unwritten_.end() && at->first.starts_with(prefix)) at = unwritten_.erase(at);
  Set(std::string(kDroppedRow).append(prefix), "1");
  dropped_.emplace(prefix, prefix);
}

void Rows::Reuse(std::string_view name, const Work& work) {
  RemoveDropped(FindDropped(name)->first, SIZE_MAX, &Rows::Set, work);
}

void Rows::Collect(size_t rows_max, const Work& work) {
  RemoveDropped(dropped_.begin()->first, rows_max, &Rows::WriteOne, work);
}

void Rows::RemoveDropped(const std::string& prefix, size_t rows_max, Setter set, const Work& work) {
  const auto dropped = dropped_.find(prefix);
  std::string& next = dropped->second;
  const std::string place = RowPlace(state_, prefix);
  bool has_more = false;
  const auto remove = [&] {
    const std::unique_ptr<rocksdb::Iterator> files =
        database_.Iterate(database_.rows_, /*is_point=*/false, /*snapshot=*/nullptr);
    for (files->Seek(RowPlace(state_, next)); files->Valid() && View(files->key()).starts_with(place); files->Next()) {
      next = View(files->key()).substr(place.size() - prefix.size());
      has_more = rows_max-- == 0;
      if (has_more) return;
      (this->*set)(next, {});
    }
    database_.Check(files->status());
  };
  database_.ReadOrMiss(work, remove, [&] { return MissAt(RowPlace(state_, next)); });
  if (has_more) return;
  (this->*set)(std::string(kDroppedRow) + prefix, {});
  dropped_.erase(dropped);
}

CacheMisses::Miss Rows::MissAt(const std::string& place) const {
  const auto load = [database = database_.shared_from_this(), place](uint64_t units) {
    const std::unique_ptr<rocksdb::Iterator> files =
        database->Iterate(database->rows_, /*is_point=*/false, /*snapshot=*/nullptr);
    for (files->Seek(place); files->Valid() && units > 0; --units) files->Next();
    database->Check(files->status());
  };
  return {"row " + place, load};
}

void Rows::LoadDropped() {
  Scan(kDroppedRow, [this](std::string_view name, std::string_view) {
    name.remove_prefix(kDroppedRow.size());
    dropped_.emplace(name, name);
  });
}

}  // namespace lockstep::kvsm
