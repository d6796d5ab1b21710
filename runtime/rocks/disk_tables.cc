#include "runtime/rocks/disk_tables.h"

#include <rocksdb/db.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <unordered_map>
#include <utility>

#include "core/check.h"
#include "runtime/machine/position_row.h"
#include "runtime/machine/retired.h"
#include "runtime/rocks/rocksdb_options.h"
#include "runtime/rocks/rocksdb_versions.h"
#include "runtime/rocks/sorted_files.h"
#include "runtime/rocks/state_files.h"

namespace lockstep::runtime {
namespace {

// The row cache and the memtables each get a fraction of the memory budget. These constants are the divisors.
constexpr uint64_t kRowsPart = 8;
constexpr uint64_t kUnwrittenPart = 4;
// A restore sorts rows in batches. A batch holds at most (memory budget / kLoadedPart) bytes.
constexpr uint64_t kLoadedPart = 8;

// These key prefixes mark the rows that belong to no table: 'P' for the position in the Raft log, and 'N' for the
// metadata that the Raft driver stores with the state (Note).
constexpr char kPositionRow = 'P';
constexpr char kNoteRow = 'N';

thread_local void (*tables_adapter)(DiskTablesOptions&) = nullptr;

std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }
rocksdb::Slice SliceOf(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

// A ChangedRow holds a row's full RocksDB key, and its new value, which is nullopt if the row was deleted.
using ChangedRow = std::pair<std::string, std::optional<std::string>>;

// LoadedTable fills one of the state machine's tables during a restore. It accepts rows in any order, sorts them
// in batches, and writes each batch as RocksDB SST files.
class LoadedTable final {
 public:
  LoadedTable(StateFiles& files, size_t family, uint64_t bytes_max) : files_(files, family), bytes_max_(bytes_max) {}

  void Put(std::string_view key, std::string_view value) {
    bytes_ += sizeof(Row) + key.size() + value.size();
    rows_.emplace_back(key, value);
    if (bytes_ >= bytes_max_) Write().IgnoreError();  // The next call reports the error.
  }
  // Errors: ResourceExhausted if the disk is full.
  absl::Status Write() {
    const auto is_before = [](const Row& a, const Row& b) { return a.first < b.first; };
    if (!std::is_sorted(rows_.begin(), rows_.end(), is_before)) {
      std::stable_sort(rows_.begin(), rows_.end(), is_before);
    }
    for (size_t i = 0; i < rows_.size(); ++i) {
      const bool is_newest = i + 1 == rows_.size() || rows_[i + 1].first != rows_[i].first;
      if (is_newest) files_.Put(rows_[i].first, rows_[i].second);
    }
    rows_.clear();
    bytes_ = 0;
    return files_.Ingest();
  }

 private:
  using Row = std::pair<std::string, std::string>;

  SortedFiles files_;
  const uint64_t bytes_max_;
  std::vector<Row> rows_;
  uint64_t bytes_ = 0;
};

}  // namespace

struct DiskTables::State {
  State(std::shared_ptr<StateFiles> in, StateNumber its_number)
      : files(std::move(in)), number(its_number), prefix(StatePrefix(number)) {}
  ~State() {
    if (is_discarded) files->RemoveStates(number, number + 1);
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  const std::shared_ptr<StateFiles> files;
  const StateNumber number;
  const std::string prefix;
  // If true, this copy of the tables is marked in the database as the active one, which a restart recovers.
  bool serves = false;
  bool is_discarded = false;  // If true, a restore has replaced this version, or failed while building it.
};

struct DiskTables::Changes {
  rocksdb::WriteBatch batch;
  // Indexes the changes in `batch` by cache key (KeyOf), for lookups. A deleted row has no value.
  std::unordered_map<std::string, std::optional<std::string>> newest;
  // Holds the tables of a state that is being restored and has no readers yet.
  std::deque<LoadedTable> loaded;
  // Holds the states that a restore has replaced. They are kept until their replacement is durable, because the node
  // may restart from any of them after a crash.
  std::vector<std::shared_ptr<State>> superseded;
};

// ---- Iteration over a table's rows.

// Walk merges the rows in the database with the uncommitted changes, in key order.
struct DiskRows::Walk {
  std::shared_ptr<DiskTables::State> state;
  rocksdb::ColumnFamilyHandle* family = nullptr;
  std::string end;                                     // All keys of the scan are less than this bound.
  std::unique_ptr<rocksdb::ManagedSnapshot> snapshot;  // Only FrozenRows sets a snapshot.

  rocksdb::Slice bound;
  std::unique_ptr<rocksdb::Iterator> files;
  int steps = 0;
  int steps_max = 0;
  std::vector<ChangedRow> changed;  // The uncommitted changes are sorted by key.
  size_t next_changed = 0;
  bool is_changed = false;  // If true, the current row is an uncommitted change, not a row from the database.

  void Seek(const std::string& key) {
    bound = end;
    rocksdb::ReadOptions options = MakeScanOptions(snapshot != nullptr ? snapshot->snapshot() : nullptr);
    options.iterate_upper_bound = &bound;
    files.reset();
    files.reset(state->files->db().NewIterator(options, family));
    files->Seek(key);
    steps = 0;
  }
  // Positions the iterator on the smallest remaining key, whether it comes from the database or from `changed`.
  void Settle() {
    for (;; ++next_changed) {
      if (!files->Valid()) state->files->Check(files->status());
      is_changed =
          next_changed < changed.size() && (!files->Valid() || files->key().compare(changed[next_changed].first) >= 0);
      if (!is_changed) return;
      if (files->Valid() && files->key() == changed[next_changed].first) files->Next();
      if (changed[next_changed].second.has_value()) return;
    }
  }
  void Next() {
    if (is_changed) {
      ++next_changed;
    } else {
      files->Next();
      if (snapshot != nullptr && ++steps >= steps_max && files->Valid()) Seek(files->key().ToString());
    }
    Settle();
  }
};

DiskRows::DiskRows(std::unique_ptr<Walk> walk) : walk_(std::move(walk)) {}
DiskRows::DiskRows(DiskRows&& other) noexcept = default;
DiskRows& DiskRows::operator=(DiskRows&& other) noexcept = default;
DiskRows::~DiskRows() = default;

bool DiskRows::is_over() const { return !walk_->is_changed && !walk_->files->Valid(); }
std::string_view DiskRows::key() const {
  const std::string_view key =
      walk_->is_changed ? std::string_view(walk_->changed[walk_->next_changed].first) : View(walk_->files->key());
  return key.substr(walk_->state->prefix.size());
}
std::string_view DiskRows::value() const {
  return walk_->is_changed ? std::string_view(*walk_->changed[walk_->next_changed].second)
                           : View(walk_->files->value());
}
void DiskRows::Next() { walk_->Next(); }

DiskRows DiskTables::WalkOver(size_t table, std::string_view prefix, bool is_frozen) const {
  auto walk = std::make_unique<DiskRows::Walk>();
  walk->state = state_;
  walk->steps_max = options_.iterator_steps;
  walk->family = files_->family(table + 1);
  const std::string place = KeyOf(table, prefix);
  const std::string begin = place.substr(1);
  // Compute the scan's upper bound by incrementing the prefix. The prefix starts with the state number, which is never
  // the maximum, so it cannot consist only of 0xff bytes.
  walk->end = begin;
  while (walk->end.back() == '\xff') walk->end.pop_back();
  ++walk->end.back();
  for (const auto& [changed, value] : changes_->newest) {
    if (changed.starts_with(place)) walk->changed.emplace_back(changed.substr(1), value);
  }
  std::sort(walk->changed.begin(), walk->changed.end());
  if (is_frozen) walk->snapshot = std::make_unique<rocksdb::ManagedSnapshot>(&files_->db());
  walk->Seek(begin);
  walk->Settle();
  return DiskRows(std::move(walk));
}

// ---- Tables.

void internal::SetTablesAdapter(void (*adapt)(DiskTablesOptions& options)) { tables_adapter = adapt; }

absl::StatusOr<std::unique_ptr<DiskTables>> DiskTables::Make(const DiskTablesOptions& given) {
  DiskTablesOptions options = given;
  if (tables_adapter != nullptr) tables_adapter(options);
  if (options.cache_bytes < DiskTablesOptions::kCacheBytesMin) {
    return absl::InvalidArgumentError("DiskTables needs at least " + std::to_string(DiskTablesOptions::kCacheBytesMin) +
                                      " bytes of cache");
  }
  if (options.tables.empty() || !options.load) {
    return absl::InvalidArgumentError("DiskTablesOptions needs at least one table and a `load` function");
  }
  std::vector<StateFamily> families;
  families.reserve(options.tables.size());
  for (const DiskTable& table : options.tables) {
    families.push_back({.name = table.name, .has_filter = table.has_filter, .is_kept = true, .is_dense = true});
  }
  const uint64_t rows_bytes = options.cache_bytes / kRowsPart;
  auto files = StateFiles::Open({.folder = options.folder,
                                 .cache_bytes = options.cache_bytes - rows_bytes,
                                 .unwritten_bytes = options.cache_bytes / kUnwrittenPart,
                                 .lasts = options.lasts,
                                 .failed = options.failed,
                                 .memory = options.memory,
                                 .is_killed = options.is_killed,
                                 .environment = options.environment,
                                 .thresholds = options.thresholds},
                                families);
  if (!files.ok()) return files.status();
  return std::unique_ptr<DiskTables>(new DiskTables(options, *std::move(files), rocksdb::NewLRUCache(rows_bytes)));
}

DiskTables::DiskTables(const DiskTablesOptions& options, std::shared_ptr<StateFiles> files,
                       std::shared_ptr<rocksdb::Cache> rows)
    : options_(options),
      files_(std::move(files)),
      retired_(std::make_unique<Retired<StateFiles>>()),
      rows_(std::move(rows)),
      state_(std::make_shared<State>(files_, files_->kept_state() != 0 ? files_->kept_state() : files_->MakeState())),
      changes_(std::make_unique<Changes>()) {
  state_->serves = files_->kept_state() != 0;
}

DiskTables::~DiskTables() = default;

StateFigures DiskTables::figures() const { return files_->figures(); }

// Returns a row's cache key: the table number (one byte), the state's key prefix, and `key`. The row's RocksDB key is
// the same string without the first byte.
std::string DiskTables::KeyOf(size_t table, std::string_view key) const {
  std::string place;
  place.reserve(state_->prefix.size() + 1 + key.size());
  place.push_back(static_cast<char>(table));
  place.append(state_->prefix).append(key);
  return place;
}

void DiskTables::Expect(size_t table, const std::vector<std::string>& keys) const {
  std::vector<std::string> unknown;
  for (const std::string& key : keys) {
    const std::string place = KeyOf(table, key);
    if (changes_->newest.contains(place)) continue;
    if (rocksdb::Cache::Handle* const known = rows_->Lookup(place); known != nullptr) {
      rows_->Release(known);
    } else {
      unknown.push_back(place.substr(1));
    }
  }
  if (unknown.size() > 1) files_->Read(files_->family(table + 1), unknown, /*is_exact=*/true);
}

bool DiskTables::Get(size_t table, std::string_view key, std::string& value) {
  const std::string place = KeyOf(table, key);
  if (const auto changed = changes_->newest.find(place); changed != changes_->newest.end()) {
    if (changed->second.has_value()) value = *changed->second;
    return changed->second.has_value();
  }
  if (rocksdb::Cache::Handle* const known = rows_->Lookup(place); known != nullptr) {
    value = *static_cast<const std::string*>(rows_->Value(known));
    rows_->Release(known);
    return true;
  }
  const rocksdb::Status status =
      files_->db().Get({}, files_->family(table + 1), SliceOf(std::string_view(place).substr(1)), &value);
  if (status.IsNotFound()) return false;
  files_->Check(status);
  auto* const row = new std::string(value);
  // If the cache has no room, the row is read from the database next time.
  InsertOwned(*rows_, place, row, place.size() + sizeof *row + row->capacity()).PermitUncheckedError();
  return true;
}

void DiskTables::Change(size_t table, std::string_view key, std::optional<std::string_view> value) {
  std::string place = KeyOf(table, key);
  if (!changes_->loaded.empty()) {
    LOCKSTEP_CHECK(value.has_value());
    return changes_->loaded[table].Put(std::string_view(place).substr(1), *value);
  }
  const rocksdb::Slice in_files = SliceOf(std::string_view(place).substr(1));
  rocksdb::ColumnFamilyHandle* const family = files_->family(table + 1);
  rocksdb::WriteBatch& batch = changes_->batch;
  files_->Check(value.has_value() ? batch.Put(family, in_files, SliceOf(*value)) : batch.Delete(family, in_files));
  rows_->Erase(place);
  changes_->newest.insert_or_assign(std::move(place), value);
  // Tables that are discarded at every restart need not be crash-consistent, so their changes can be written to
  // RocksDB before Commit.
  if (!options_.lasts && batch.GetDataSize() >= options_.batch_bytes) {
    files_->Write(batch, /*may_refuse=*/false).IgnoreError();
    changes_->newest.clear();
  }
}

// ---- Persistence.

absl::StatusOr<LogPosition> DiskTables::Open(std::vector<Note>& notes) {
  if (!state_->serves) return LogPosition{};
  LogPosition last;
  const std::unique_ptr<rocksdb::Iterator> rows = files_->Iterate(files_->family(0), /*is_point=*/false, nullptr);
  for (rows->Seek(state_->prefix); rows->Valid() && rows->key().starts_with(state_->prefix); rows->Next()) {
    const std::string_view name = View(rows->key()).substr(state_->prefix.size());
    const std::string_view value = View(rows->value());
    if (name.starts_with(kNoteRow)) notes.push_back({std::string(name.substr(1)), std::string(value)});
    if (name.starts_with(kPositionRow)) last = DecodePosition(value).value_or(last);
  }
  files_->Check(rows->status());
  if (last.index == 0) return absl::DataLossError(options_.folder + " has no valid log position for its state");
  return last;
}

absl::Status DiskTables::Commit(LogPosition last, std::span<const Note> notes) {
  rocksdb::WriteBatch& batch = changes_->batch;
  const auto put = [&](char kind, std::string_view name, std::string_view value) {
    std::string key = state_->prefix;
    key.push_back(kind);
    key.append(name);
    files_->Check(value.empty() ? batch.Delete(files_->family(0), key)
                                : batch.Put(files_->family(0), key, SliceOf(value)));
  };
  put(kPositionRow, {}, EncodePosition(last));
  for (const Note& note : notes) put(kNoteRow, note.key, note.value);
  if (!state_->serves) files_->SetServing(state_->number, batch);
  // Write normally refuses a batch while RocksDB's flushes or compactions lag far behind. The first commit after a
  // restore waits instead, because failing would mean repeating the whole restore.
  absl::Status status = files_->Write(batch, /*may_refuse=*/changes_->loaded.empty());
  if (!status.ok()) return status;
  changes_->newest.clear();
  state_->serves = true;
  return status;
}

std::function<absl::Status()> DiskTables::Sync() {
  return retired_->CloseWith([files = files_] { return files->Sync(); });
}

std::string DiskTables::checkpoint_form() const {
  if (!options_.lasts || !options_.replaced) return {};
  std::string rows = "lockstep tables";
  for (const DiskTable& table : options_.tables) rows += " " + table.name;
  return StateFiles::FormOf(rows);
}

std::function<absl::StatusOr<DurableMachine::Copied>()> DiskTables::Copy() {
  return [files = files_, form = checkpoint_form()]() -> absl::StatusOr<Copied> {
    std::string row;
    auto copy = files->Copy(form, std::string(1, kPositionRow), row);
    if (!copy.ok()) return copy.status();
    const auto last = DecodePosition(row);
    if (!last.has_value()) return absl::DataLossError("the tables have no valid log position");
    return Copied{*last, *std::move(copy)};
  };
}

absl::Status DiskTables::RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) {
  auto next = files_->Replace(files);
  if (!next.ok()) return next.status();
  retired_->Add(std::exchange(files_, *std::move(next)));
  rows_ = rocksdb::NewLRUCache(options_.cache_bytes / kRowsPart);
  state_ = std::make_shared<State>(files_, files_->kept_state());
  state_->serves = true;
  changes_->superseded.clear();
  changes_->batch.Clear();
  changes_->newest.clear();
  const auto found = Open(notes);
  if (!found.ok()) return found.status();
  if (*found != last) {
    return absl::DataLossError("the tables are at log position " + ToString(*found) + ", expected " + ToString(last));
  }
  options_.replaced();
  return absl::OkStatus();
}

absl::Status DiskTables::Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) {
  std::vector<std::shared_ptr<State>>& superseded = changes_->superseded;
  superseded.push_back(std::exchange(state_, std::make_shared<State>(files_, files_->MakeState())));
  changes_->batch.Clear();
  changes_->newest.clear();
  std::deque<LoadedTable>& loaded = changes_->loaded;
  const size_t tables = options_.tables.size();
  const uint64_t bytes_max = std::min(options_.loaded_bytes_max, options_.cache_bytes / kLoadedPart / tables);
  for (size_t i = 0; i < tables; ++i) loaded.emplace_back(*files_, i + 1, bytes_max);
  absl::Status status = options_.load(source);
  for (LoadedTable& table : loaded) {
    if (status.ok()) status = table.Write();
  }
  if (status.ok()) status = Commit(last, notes);
  loaded.clear();
  if (status.ok() && options_.lasts) status = files_->Sync();
  changes_->batch.Clear();
  if (status.ok()) {
    for (const std::shared_ptr<State>& old : std::exchange(superseded, {})) old->is_discarded = true;
  } else if (!state_->serves) {
    state_->is_discarded = true;
    state_ = std::move(superseded.back());
    superseded.pop_back();
  }
  return status;
}

}  // namespace lockstep::runtime
