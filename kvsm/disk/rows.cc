#include "kvsm/disk/rows.h"

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <memory>
#include <utility>

#include "kvsm/disk/cursors.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

constexpr std::string_view kUndoRow = "\1u";
constexpr int kRowsPerUndoRecord = 128;  // Each is read first, which may take 10 microseconds.

// The latest comes first.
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
    visitor(View(files->key()).substr(from.size() - begin.size()), View(files->value()));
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

void Rows::WriteUndoably() {
  std::string undo;
  for (int i = 0; i < kRowsPerUndoRecord && !unwritten_.empty(); ++i, unwritten_.erase(unwritten_.begin())) {
    const auto& [name, value] = *unwritten_.begin();
    std::string before;
    const rocksdb::Status status = database_.db_->Get({}, database_.rows_, RowPlace(state_, name), &before);
    if (!status.IsNotFound()) database_.Check(status);
    AppendSized(undo, name);
    AppendSized(undo, before);
    WriteOne(name, value);
  }
  WriteOne(UndoName(undo_records_++), undo);
}

bool Rows::Undo() {
  bool is_whole = true;
  Scan(kUndoRow, [&](std::string_view record, std::string_view undo) {
    while (is_whole && !undo.empty()) {
      std::string_view name;
      std::string_view before;
      is_whole = TakeSized(undo, name) && TakeSized(undo, before);
      if (is_whole) WriteOne(name, before);
    }
    WriteOne(record, {});
  });
  return is_whole;
}

}  // namespace lockstep::kvsm
