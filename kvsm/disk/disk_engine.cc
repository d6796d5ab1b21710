#include "kvsm/disk/disk_engine.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/statistics.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {

namespace {

// So many keys in a row that are there no more, and a scan of what is there now leaps over stretches without any.
constexpr int kGoneMax = 64;
constexpr size_t kBatchBytesMax = 1 << 20;
// RocksDB takes about a millisecond to write so many records, however small they are.
constexpr uint32_t kBatchRecordsMax = 512;
constexpr size_t kRowsMax = 10'000;
// So many changes are in memory alone: a start after a crash takes them from the log again, which is a second's work.
constexpr int64_t kUnsyncedMax = 50'000;
constexpr uint64_t kStretchesPerUnit = 64;

// The engine's own rows: how many keys a stretch has, what compactions free of a stretch of revisions, and numbers.
constexpr std::string_view kCountRow = "\1c";
constexpr std::string_view kGarbageRow = "\1g";
constexpr std::string_view kNumbersRow = "\1n";
constexpr std::string_view kFormatRow = "\1f";  // DiskEngine::kFormat

}  // namespace

struct DiskEngine::Turn {
  rocksdb::WriteBatch batch;
  // Keys that it changes are held in the cache until it is written; false: not all of them.
  std::vector<HeldVersion> held;
  bool holds_all = true;
  std::map<std::string, std::string, std::less<>> rows;  // To be written at its end.

  // What was asked for last.
  HeldVersion found;
  std::unique_ptr<OwnVersion> found_in_the_past;
};

DiskEngine::DiskEngine(std::shared_ptr<DiskDatabase> database, StateNumber state)
    : database_(std::move(database)),
      state_(state),
      turn_(std::make_unique<Turn>()),
      counts_(database_->options_.counted_keys_max),
      collector_(std::make_unique<Collector>(*database_, state_, turn_->batch, [this] { Flush(); })) {
  work().SetClock(database_->options_.clock_micros);
}

DiskEngine::~DiskEngine() {
  // A state that never served, or that nobody will ask for at the next start.
  if (snapshot_ == nullptr && !(serves_ && lasts())) Dismantle(Slice::Whole(work()));
}

// ---- Turns.

void DiskEngine::Flush() const {
  if (turn_->batch.Count() > 0) database_->Write(turn_->batch, /*may_refuse=*/false).IgnoreError();
  turn_->held.clear();
  turn_->holds_all = true;
}

bool DiskEngine::has_unwritten() const { return turn_->batch.Count() > 0; }
bool DiskEngine::holds_all() const { return turn_->holds_all; }

absl::Status DiskEngine::EndTurn() {
  if (lasts()) AddRows();
  if (turn_->batch.Count() > 0) {
    // Whoever has loaded a state rather waits than do all of it again.
    absl::Status status = database_->Write(turn_->batch, /*may_refuse=*/serves_);
    if (!status.ok()) return status;
  }
  Flush();
  serves_ = true;
  compacted_before_ = compacted_;
  if (lasts() && unsynced_ >= kUnsyncedMax) {
    unsynced_ = 0;
    database_->files_->BeginSync();
  }
  return absl::OkStatus();
}

void DiskEngine::SetRow(std::string_view name, std::string_view value) {
  turn_->rows.insert_or_assign(std::string(name), std::string(value));
  // Nobody sees a state that does not serve yet: it need not wait for the end.
  if (serves_ || turn_->rows.size() < kRowsMax) return;
  WriteRows();
  Flush();
}

void DiskEngine::WriteRows() {
  for (const auto& [name, value] : turn_->rows) {
    const std::string place = RowPlace(state_, name);
    database_->Check(value.empty() ? turn_->batch.Delete(database_->rows_, place)
                                   : turn_->batch.Put(database_->rows_, place, value));
  }
  turn_->rows.clear();
}

void DiskEngine::AddRows() {
  counts_.TakeChanged([this](const std::string& first, const KeyCounts::Stretch* stretch) {
    std::string row;
    if (stretch != nullptr) AppendVarint(row, static_cast<uint64_t>(stretch->count));
    if (stretch != nullptr && stretch->gone > 0) AppendVarint(row, static_cast<uint64_t>(stretch->gone));
    SetRow(std::string(kCountRow) + first, row);
  });
  garbage_.TakeChanged([this](int64_t stretch, std::optional<int64_t> bytes) {
    std::string row;
    if (bytes.has_value()) AppendVarint(row, static_cast<uint64_t>(*bytes));
    SetRow(std::string(kGarbageRow) + ChangePlace(0, {stretch, 0}), row);
  });
  std::string numbers;
  for (const int64_t number :
       {bytes_, compacted_, last_change_.revision, int64_t{last_change_.sub}, collector_->changes_begin()}) {
    AppendVarint(numbers, static_cast<uint64_t>(number));
  }
  SetRow(kNumbersRow, numbers);
  WriteRows();
  if (serves_) return;
  database_->Check(turn_->batch.Put(database_->rows_, RowPlace(state_, kFormatRow), kFormat));
  database_->SetServing(state_, turn_->batch);
}

void DiskEngine::ScanRows(std::string_view begin, RowVisitor visitor) const {
  const std::string from = RowPlace(state_, begin);
  const std::unique_ptr<rocksdb::Iterator> files = Iterate(database_->rows_, /*is_point=*/false);
  for (files->Seek(from); files->Valid() && View(files->key()).starts_with(from); files->Next()) {
    visitor(View(files->key()).substr(from.size() - begin.size()), View(files->value()));
  }
  database_->Check(files->status());
}

absl::Status DiskEngine::Load() {
  serves_ = true;
  bool is_whole = true;
  const auto take = [&is_whole](std::string_view& row) {
    uint64_t number = 0;
    is_whole = TakeVarint(row, number) && is_whole;
    return static_cast<int64_t>(number);
  };
  std::string format = "1";
  ScanRows(kFormatRow, [&format](std::string_view, std::string_view row) { format = row; });
  if (format != kFormat) {
    return absl::FailedPreconditionError(
        absl::StrCat(database_->options_.folder, ": the keys lie there in format ", format,
                     ", and this program knows format ", kFormat,
                     " alone: start the program that wrote them, or remove this member and add it again with an empty "
                     "folder"));
  }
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
    KeyCounts::Stretch stretch{std::string(name.substr(kCountRow.size())), take(row)};
    if (!row.empty()) stretch.gone = take(row);
    stretch.last_gone = last_change_.revision;  // At the latest.
    counts_.Load(stretch);
  });
  ScanRows(kGarbageRow, [&](std::string_view name, std::string_view row) {
    garbage_.Load(PositionOfChange(name).revision, take(row));
  });
  std::string collected;
  ScanRows(Collector::kRow, [&](std::string_view, std::string_view row) { collected = row; });
  if (!has_numbers || !is_whole || !collector_->Load(changes_begin, collected)) {
    return absl::DataLossError(database_->options_.folder + ": its numbers are damaged");
  }
  for (ChangeCursor later = ChangesFrom({last_change_.revision, last_change_.sub + 1}); !later.is_over();
       later.Next()) {
    const VersionView& change = later.change();
    const std::string place = VersionPlace(KeyPrefix(state_, change.key), change.mod_revision, change.sub);
    database_->Check(turn_->batch.Delete(database_->versions_, place));
    const ChangePosition position{change.mod_revision, change.sub};
    database_->Check(turn_->batch.Delete(database_->changes_, ChangePlace(state_, position)));
  }
  Flush();
  return absl::OkStatus();
}

std::unique_ptr<Engine> DiskEngine::Freeze() const {
  Flush();
  auto frozen = std::make_unique<DiskEngine>(database_, state_);
  frozen->snapshot_ = {database_->db_->GetSnapshot(), [database = database_](const rocksdb::Snapshot* snapshot) {
                         database->db_->ReleaseSnapshot(snapshot);
                       }};
  return frozen;
}

// ---- Questions.

std::unique_ptr<OwnVersion> DiskEngine::Read(const DiskDatabase& database, StateNumber state,
                                             const rocksdb::Iterator& files, std::string_view key, bool wants_value,
                                             bool may_wait) {
  ValueNote value;
  VersionView version = VersionAt(files, key, value);
  rocksdb::PinnableSlice space;
  const ChangePosition position{version.mod_revision, version.sub};
  const bool has_value = !value.is_elsewhere ||
                         (wants_value && database.ReadValue(state, nullptr, position, space, version.value, may_wait));
  return std::make_unique<OwnVersion>(version, has_value, BytesOf({key, {}}) + value.bytes);
}

bool DiskEngine::AddValue(const std::string& prefix, HeldVersion& held, bool may_wait) const {
  const OwnVersion& known = *held.get();
  VersionView version = known.view;
  rocksdb::PinnableSlice space;
  const ChangePosition position{version.mod_revision, version.sub};
  if (!database_->ReadValue(state_, nullptr, position, space, version.value, may_wait)) return false;
  held = HeldVersion(*database_->keys_, prefix, std::make_unique<OwnVersion>(version, true, known.counted));
  return true;
}

const OwnVersion* DiskEngine::Look(std::string_view key, const std::string& prefix, Revision at,
                                   bool wants_value) const {
  LOCKSTEP_CHECK(snapshot_ == nullptr);  // The cache knows what is newer.
  HeldVersion held(*database_->keys_, prefix);
  const OwnVersion* newest = held.get();
  if (wants_value && newest != nullptr && !newest->has_value && newest->view.mod_revision <= at &&
      AddValue(prefix, held, /*may_wait=*/true)) {
    newest = held.get();
  }
  const bool is_known = newest != nullptr && (newest->has_value || !wants_value);
  database_->statistics_->recordTick(is_known ? rocksdb::ROW_CACHE_HIT : rocksdb::ROW_CACHE_MISS, 1);
  if (!is_known || newest->view.mod_revision > at) {
    const bool is_written = at == kNewest ? turn_->holds_all : turn_->batch.Count() == 0;
    if (!is_written) Flush();
    const std::unique_ptr<rocksdb::Iterator> files = Iterate(database_->versions_, /*is_point=*/true);
    files->Seek(VersionPlace(prefix, at, kLastSub));
    if (!files->Valid()) {
      database_->Check(files->status());
      if (at == kNewest) held = HeldVersion(*database_->keys_, prefix, NoVersion(key));
      return nullptr;
    }
    std::unique_ptr<OwnVersion> version = Read(*database_, state_, *files, key, wants_value, /*may_wait=*/true);
    LOCKSTEP_CHECK(version->has_value || !wants_value);
    if (version->view.is_deletion()) return nullptr;
    if (at != kNewest) {
      turn_->found_in_the_past = std::move(version);
      return turn_->found_in_the_past.get();
    }
    held = HeldVersion(*database_->keys_, prefix, std::move(version));
    newest = held.get();
  }
  turn_->found = std::move(held);
  return newest->view.is_deletion() ? nullptr : newest;
}

bool DiskEngine::LookUp(std::string_view key, Revision at, bool wants_value, VersionView& found) const {
  work().Spend(1);
  const OwnVersion* const version = Look(key, KeyPrefix(state_, key), at, wants_value);
  if (version != nullptr) found = version->view;
  return version != nullptr;
}

bool DiskEngine::ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                          std::string* next) const {
  if (range.kind == KeyRange::Kind::kOne) {
    VersionView found;
    if (!LookUp(range.begin, at, range.wants_values, found)) return false;
    // The visitor may ask for others.
    const HeldVersion held = std::move(turn_->found);
    const std::unique_ptr<OwnVersion> in_the_past = std::move(turn_->found_in_the_past);
    visitor(found);
    return false;
  }
  Flush();
  KeyCursor walk = KeysOf(range);
  bool enough = false;
  int gone = 0;
  while (!walk.is_over()) {
    if (enough || slice.is_over()) {
      if (next != nullptr) next->assign(walk.key());
      return true;
    }
    work().Spend(1);
    VersionView found;
    if (walk.Find(at, found)) {
      gone = 0;
      enough = !visitor(found);
      if (enough && next == nullptr) return false;
    } else if (at == kNewest && ++gone >= kGoneMax) {
      gone = 0;
      KeyCounts::Place place = counts_.Find(walk.key());
      if (counts_[place].count == 0) {
        while (counts_[place].count == 0) {
          if (!counts_.Next(place)) return false;
        }
        walk.Seek(counts_[place].first);
        continue;
      }
    }
    walk.Next();
  }
  return false;
}

void DiskEngine::ScanChanges(ChangePosition first, Revision last, Visitor visitor) const {
  Flush();
  for (ChangeCursor changes = ChangesFrom(first); !changes.is_over() && changes.change().mod_revision <= last;
       changes.Next()) {
    work().Spend(1);
    if (!visitor(changes.change())) return;
  }
}

// ---- Counting.

int64_t DiskEngine::CountWithin(std::string_view begin, std::string_view end) const {
  int64_t count = 0;
  VersionView found;
  for (KeyCursor walk = KeysOf(KeyRange::Between(begin, end).WithValues(false)); !walk.is_over(); walk.Next()) {
    work().Spend(1);
    if (walk.Find(kNewest, found)) ++count;
  }
  return count;
}

int64_t DiskEngine::CountBefore(std::string_view key) const {
  const KeyCounts::Place place = counts_.Find(key);
  const KeyCounts::Stretch& stretch = counts_[place];
  const bool has_any = stretch.count > 0 && stretch.first < key;
  return counts_.Before(place) + (has_any ? CountWithin(stretch.first, key) : 0);
}

int64_t DiskEngine::Count(const KeyRange& range, Revision at) const {
  int64_t count = 0;
  if (at != kNewest || range.kind == KeyRange::Kind::kOne) {
    Scan(range.WithValues(false), at, [&count](const VersionView&) {
      ++count;
      return true;
    });
    return count;
  }
  Flush();
  if (range.kind == KeyRange::Kind::kFrom) return counts_.total() - CountBefore(range.begin);
  if (range.end <= range.begin) return 0;
  const KeyCounts::Stretch& first = counts_[counts_.Find(range.begin)];
  const KeyCounts::Stretch& last = counts_[counts_.Find(range.end)];
  if (&first == &last) return first.count == 0 ? 0 : CountWithin(range.begin, range.end);
  return CountBefore(range.end) - CountBefore(range.begin);
}

// In the middle; or before `key`, which has just come, if it is the last one: then they come in their order, and there
// is nothing to be counted.
void DiskEngine::SplitStretch(std::string_view key) {
  Flush();
  const KeyCounts::Place place = counts_.Find(key);
  const KeyCounts::Stretch& stretch = counts_[place];
  KeyCounts::Place next = place;
  const std::string end = counts_.Next(next) ? counts_[next].first : std::string();
  const auto is_within = [&end](const KeyCursor& walk) { return !walk.is_over() && (end.empty() || walk.key() < end); };
  KeyCursor behind = KeysOf(KeyRange::From(key).WithValues(false));
  behind.Next();
  if (stretch.first < key && !is_within(behind)) return counts_.Split(key, 1, 0);
  const int64_t lower = (stretch.count + stretch.gone) / 2;
  int64_t passed = 0;
  int64_t there = 0;
  VersionView found;
  KeyCursor walk = KeysOf(KeyRange::From(stretch.first).WithValues(false));
  for (; passed < lower && is_within(walk); walk.Next(), ++passed) {
    if (walk.Find(kNewest, found)) ++there;
  }
  if (!is_within(walk)) return counts_.SetGone(place, passed - there);
  const int64_t gone_below = std::min(stretch.gone, passed - there);
  counts_.Split(walk.key(), stretch.count - there, stretch.gone - gone_below);
}

// ---- Changes.

void DiskEngine::Measure(const VersionView& version) {
  const int64_t bytes = BytesOf(version);
  last_change_ = {version.mod_revision, version.sub};
  bytes_ += bytes;
  garbage_.BeginAt(version.mod_revision);
  // A version goes with the compaction that its successor survives, a deletion one revision later than that.
  if (version.is_deletion()) garbage_.Add(version.mod_revision + 1, bytes);
}

void DiskEngine::MeasureReplaced(Revision revision, const Predecessor& before) {
  garbage_.Add(before.position.revision == revision ? revision + 1 : revision, before.bytes);
}

void DiskEngine::Enter(const std::string& prefix, const VersionView& version, const Predecessor& before) {
  const Revision revision = version.mod_revision;
  ++unsynced_;
  Measure(version);
  if (before.exists) MeasureReplaced(revision, before);

  std::string record;
  record.reserve(version.key.size() + version.value.size() + 40);
  AppendVersion(version, /*with_value=*/version.is_deletion(), record);
  rocksdb::WriteBatch& batch = turn_->batch;
  database_->Check(batch.Put(database_->versions_, VersionPlace(prefix, revision, version.sub), record));
  record.clear();
  AppendChange(version, before, record);
  database_->Check(batch.Put(database_->changes_, ChangePlace(state_, {revision, version.sub}), record));
}

void DiskEngine::Append(const VersionView& version) {
  work().Spend(1);
  if (loader_ != nullptr) {
    Measure(version);
    // It is heard later what the first ones have replaced.
    if (garbage_.empty()) garbage_.Add(version.mod_revision, 0);
    return loader_->AddChange(version);
  }
  // What a full disk refuses now stays for the end of the turn, which can wait for space.
  if (turn_->batch.Count() >= kBatchRecordsMax && database_->Write(turn_->batch, /*may_refuse=*/true).ok()) Flush();
  const std::string prefix = KeyPrefix(state_, version.key);
  const OwnVersion* const found =
      version.version == 1 ? nullptr : Look(version.key, prefix, kNewest, /*wants_value=*/false);
  Predecessor before;
  if (found != nullptr) before = {true, {found->view.mod_revision, found->view.sub}, found->counted};
  Enter(prefix, version, before);
  turn_->held.emplace_back(*database_->keys_, prefix, std::make_unique<OwnVersion>(version));
  if (version.is_deletion()) {
    if (before.exists) counts_.Remove(version.key, version.mod_revision);
  } else if (!before.exists && counts_.Add(version.key)) {
    SplitStretch(version.key);
  }
  if (turn_->batch.GetDataSize() > kBatchBytesMax) Flush();
}

bool DiskEngine::DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                            std::string& next) {
  if (range.kind == KeyRange::Kind::kOne) {
    if (slice.is_over()) {
      next.assign(range.begin);
      return true;
    }
    VersionView found;
    if (!LookUp(range.begin, kNewest, range.wants_values, found)) return false;
    before(found);
    Append({range.begin, {}, 0, revision, 0, 0, sub++});
    return false;
  }
  Flush();
  for (KeyCursor walk = KeysOf(range); !walk.is_over(); walk.Next()) {
    if (slice.is_over()) {
      next.assign(walk.key());
      return true;
    }
    work().Spend(1);
    VersionView found;
    if (!walk.Find(kNewest, found)) continue;
    work().Spend(1);
    before(found);
    // What there will be many of is not worth a place in the cache.
    database_->keys_->Erase(walk.prefix());
    turn_->holds_all = false;
    const Predecessor predecessor{true, {found.mod_revision, found.sub}, walk.bytes_found()};
    Enter(walk.prefix(), {walk.key(), {}, 0, revision, 0, 0, sub++}, predecessor);
    counts_.Remove(walk.key(), revision);
    if (turn_->batch.GetDataSize() > kBatchBytesMax) Flush();
  }
  return false;
}

// ---- A whole state.

void DiskEngine::BeginLoad() {
  loader_ = std::make_unique<Loader>(
      *database_, state_, [this](Revision revision, const Predecessor& before) { MeasureReplaced(revision, before); });
}

void DiskEngine::LoadBase(const VersionView& version) {
  bytes_ += BytesOf(version);
  loader_->AddBase(version);
}

absl::Status DiskEngine::EndLoad(Visitor visitor) {
  absl::Status status = loader_->Finish();
  loader_.reset();
  if (!status.ok()) return status;
  // Each stretch is cut where it has enough.
  const int64_t enough = std::max<int64_t>(1, counts_.keys_max() / 2);
  int64_t passed = 0;
  bool goes_on = true;
  VersionView found;
  for (KeyCursor walk = KeysOf(KeyRange::From("").WithValues(false)); !walk.is_over(); walk.Next(), ++passed) {
    if (passed > 0 && passed % enough == 0) counts_.Split(walk.key(), 0, 0);
    counts_.Add(walk.key());
    if (walk.Find(kNewest, found)) {
      goes_on = goes_on && visitor(found);
    } else {
      counts_.Remove(walk.key(), found.mod_revision);
    }
  }
  return status;
}

// ---- Forgetting.

// Whole stretches of revisions are subtracted at once; of the last one the changes tell what belongs to which revision.
bool DiskEngine::CompactSome(Revision revision, const Slice& slice) {
  LOCKSTEP_CHECK(revision >= compacted_);
  if (revision == compacted_) return false;
  while (garbage_.FirstEndsBy(revision)) {
    if (slice.is_over()) return true;
    for (uint64_t i = 0; i < kStretchesPerUnit && garbage_.FirstEndsBy(revision); ++i) bytes_ -= garbage_.TakeFirst();
    work().Spend(1);
  }
  if (garbage_.FirstContains(revision)) {
    const Revision after = std::max(compacted_, garbage_.first_revision() - 1);
    if (!compacting_.has_value()) compacting_ = ChangePosition{std::max<Revision>(0, after), 0};
    Flush();
    for (ChangeCursor changes = ChangesFrom(*compacting_); !changes.is_over(); changes.Next()) {
      const VersionView& change = changes.change();
      const Predecessor& before = changes.before();
      if (change.mod_revision > revision) break;
      compacting_ = {change.mod_revision, change.sub};
      if (slice.is_over()) return true;
      work().Spend(1);
      const auto free = [&](Revision at, int64_t bytes) {
        if (at <= after || at > revision) return;
        bytes_ -= bytes;
        garbage_.Add(at, -bytes);
      };
      if (before.exists) free(change.mod_revision + (before.position.revision == change.mod_revision), before.bytes);
      if (change.is_deletion()) free(change.mod_revision + 1, BytesOf(change));
    }
  }
  compacting_.reset();
  compacted_ = revision;
  return false;
}

void DiskEngine::Unpin(Revision revision) {
  const auto at = pins_.find(revision);
  LOCKSTEP_CHECK(at != pins_.end());
  if (--at->second == 0) pins_.erase(at);
}

bool DiskEngine::Collect(size_t versions_max) {
  const Revision horizon = pins_.empty() ? compacted_before_ : std::min(compacted_before_, pins_.begin()->first);
  const Revision before = collector_->changes_begin();
  const bool more = collector_->Collect(horizon, versions_max, work());
  if (collector_->changes_begin() != before) counts_.Join(collector_->changes_begin());
  return more;
}

bool DiskEngine::Dismantle(const Slice&) {
  if (collector_ == nullptr) return false;
  collector_.reset();
  loader_.reset();
  turn_->batch.Clear();
  turn_->held.clear();
  database_->RemoveStates(state_, state_ + 1);
  return false;
}

}  // namespace lockstep::kvsm
