#include "kvsm/disk/cursors.h"

#include <rocksdb/statistics.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/disk/pins.h"

namespace lockstep::kvsm {

VersionView VersionAt(const rocksdb::Iterator& files, std::string_view key, ValueInfo& value) {
  const ChangePosition position = PositionOfVersion(View(files.key()));
  VersionView version{key, {}, 0, position.revision, 0, 0, position.sub};
  LOCKSTEP_CHECK(ReadVersion(View(files.value()), version, value));
  return version;
}

// ---- KeyCursor: iteration over keys in key order.

KeyCursor::KeyCursor(const DiskDatabase& database, const Work& work, StateNumber state,
                     const rocksdb::Snapshot* snapshot, const Tombstones& tombstones, const KeyRange& range,
                     bool pins_blocks)
    : database_(database),
      work_(work),
      state_(state),
      snapshot_(snapshot),
      tombstones_(tombstones),
      wants_values_(range.wants_values),
      pins_blocks_(pins_blocks),
      bound_(range.kind == KeyRange::Kind::kBetween ? KeyPrefix(state, range.end) : EndOfState(state)),
      ahead_(range.goes_on ? database_.thresholds().read_ahead_max : database_.thresholds().read_ahead_min) {
  Seek(range.begin);
}

void KeyCursor::Seek(std::string_view key) {
  const auto seek = [&] {
    if (files_ == nullptr) {
      files_ = database_.files_->Iterate(database_.versions_, /*is_point=*/false, snapshot_, /*may_wait=*/true,
                                         database_.thresholds().skipped_entries, pins_blocks_);
    }
    files_->Seek(KeyPrefix(state_, key));
    Settle();
  };
  database_.ReadOrMiss(work_, seek, [&] { return MissAt(key); });
}

CacheMisses::Miss KeyCursor::MissAt(std::string_view key) const {
  const auto load = [pins = std::make_shared<Pins>(database_), state = state_, first = std::string(key), bound = bound_,
                     at = at_, wants_values = wants_values_](uint64_t units) {
    const Tombstones none;
    Work work;
    KeyCursor walk(pins->database(), work, state, /*snapshot=*/nullptr, none, KeyRange::From(first).WithValues(false),
                   /*pins_blocks=*/true);
    walk.bound_ = bound;
    walk.Load(work, at, wants_values, units, *pins);
    pins->Keep(std::move(walk.files_));
  };
  return {absl::StrCat("key ", at_, " ", std::string(key)), load};
}

// The values are read apart, because the garbage collector may move them meanwhile. The blocks count by their size,
// because they may hold the values of deleted keys.
void KeyCursor::Load(Work& work, Revision at, bool wants_values, uint64_t units, Pins& pins) {
  const auto cached_bytes = [this] {
    return database_.statistics_->getTickerCount(rocksdb::BLOCK_CACHE_DATA_BYTES_INSERT);
  };
  const uint64_t bytes_before = cached_bytes();
  std::vector<std::string> values;
  Settle();
  while (!is_over_) {
    work.Spend(1);
    if (VersionView found; Find(at, found) && is_value_elsewhere_ && wants_values) {
      work.SpendBytes(static_cast<uint64_t>(bytes_found_));
      values.push_back(ChangePlace(state_, {found.mod_revision, found.sub}));
    }
    Next();
    if (work.done() + Work::UnitsOf(cached_bytes() - bytes_before) >= units) break;
  }
  pins.ReadChanges(values);
}

bool KeyCursor::Find(Revision at, VersionView& found) {
  at_ = at;
  bool exists = false;
  database_.ReadOrMiss(
      work_, [&] { exists = FindNow(found); }, [this] { return MissAt(key_); });
  return exists;
}

bool KeyCursor::FindNow(VersionView& found) {
  const Revision at = at_;
  for (int steps = 0; IsAtKey(); ++steps) {
    if (!files_->Valid()) {
      files_->Seek(stopped_);
      continue;
    }
    const ChangePosition position = PositionOfVersion(View(files_->key()));
    if (position.revision <= at) {
      found.key = key_;
      found.mod_revision = position.revision;
      found.sub = position.sub;
      if (tombstones_.Hide(found, at)) return false;
      ValueInfo value;
      LOCKSTEP_CHECK(ReadVersion(View(files_->value()), found, value));
      if (value.is_elsewhere && wants_values_) {
        found.value = TakeValue(position);
      }
      bytes_found_ = BytesOf({found.key, {}}) + value.bytes;
      is_value_elsewhere_ = value.is_elsewhere;
      return !found.is_deletion();
    }
    if (steps < database_.thresholds().steps_before_seek) {
      files_->Next();
    } else {
      files_->Seek(VersionPlace(prefix_, at, kLastSub));
    }
  }
  return false;
}

std::string_view KeyCursor::TakeValue(ChangePosition position) {
  std::string_view value;
  if (database_.ReadValue(state_, snapshot_, position, value_, value, /*may_wait=*/false)) return value;
  // The threads that help with reading ahead would wait for the disk.
  if (!CacheMisses::IsAttempting(work_)) ReadAhead();
  LOCKSTEP_CHECK(database_.ReadValue(state_, snapshot_, position, value_, value));
  return value;
}

// Reads the values of the next keys into the block cache. The reads run in parallel, because a disk serves several
// concurrent reads in about the time of one.
void KeyCursor::ReadAhead() {
  std::vector<std::string> places;
  const std::unique_ptr<rocksdb::Iterator> next = database_.files_->Iterate(
      database_.versions_, /*is_point=*/false, snapshot_, /*may_wait=*/true, database_.thresholds().skipped_entries);
  next->Seek(files_->key());
  for (size_t i = 0; i < ahead_ && next->Valid() && View(next->key()) < bound_; ++i, next->Next()) {
    VersionView version;
    ValueInfo value;
    LOCKSTEP_CHECK(ReadVersion(View(next->value()), version, value));
    if (value.is_elsewhere) places.push_back(ChangePlace(state_, PositionOfVersion(View(next->key()))));
  }
  database_.files_->Read(database_.changes_, places, /*is_exact=*/true);
  ahead_ = std::min(2 * ahead_, database_.thresholds().read_ahead_max);
}

void KeyCursor::Next() {
  const auto next = [this] {
    for (int steps = 0; IsAtKey(); ++steps) {
      if (steps < database_.thresholds().steps_before_seek && files_->Valid()) {
        files_->Next();
      } else {
        std::string behind = prefix_;
        ++behind.back();
        files_->Seek(behind);
      }
    }
    Settle();
  };
  database_.ReadOrMiss(work_, next, [this] { return MissAt(key_); });
}

std::string_view KeyCursor::Place() {
  if (files_->Valid()) return View(files_->key());
  stopped_.clear();
  const rocksdb::Status status = files_->status();
  database_.Check(status.IsIncomplete() ? files_->GetProperty("rocksdb.iterator.internal-key", &stopped_) : status);
  return stopped_;
}

bool KeyCursor::IsAtKey() {
  const std::string_view place = Place();
  return place.size() == prefix_.size() + kPlaceBytes && place.starts_with(prefix_);
}

void KeyCursor::Settle() {
  const std::string_view place = Place();
  is_over_ = place.empty() || place >= bound_;
  if (is_over_) return;
  prefix_.assign(place.substr(0, place.size() - kPlaceBytes));
  key_ = KeyIn(prefix_, space_);
}

// ---- ChangeCursor: iteration over puts and deletions in revision order.

ChangeCursor::ChangeCursor(const DiskDatabase& database, const Work& work, StateNumber state,
                           const rocksdb::Snapshot* snapshot, ChangePosition first, bool pins_blocks)
    : database_(database), work_(work), state_(state), bound_(EndOfState(state)) {
  const auto open = [&] {
    files_ = database.files_->Iterate(database.changes_, /*is_point=*/false, snapshot, /*may_wait=*/true,
                                      /*skipped_max=*/0, pins_blocks);
    Seek(first);
  };
  database_.ReadOrMiss(work_, open, [&] { return MissAt(first); });
}

void ChangeCursor::Seek(ChangePosition position) {
  const auto seek = [&] {
    files_->Seek(ChangePlace(state_, position));
    Read();
  };
  database_.ReadOrMiss(work_, seek, [&] { return MissAt(position); });
}

void ChangeCursor::Next() {
  const auto next = [this] {
    files_->Next();
    Read();
  };
  database_.ReadOrMiss(work_, next, [this] { return MissAt({change_.mod_revision, change_.sub + 1}); });
}

CacheMisses::Miss ChangeCursor::MissAt(ChangePosition position) const {
  const auto load = [pins = std::make_shared<Pins>(database_), state = state_, position](uint64_t units) {
    Work work;
    ChangeCursor changes(pins->database(), work, state, /*snapshot=*/nullptr, position, /*pins_blocks=*/true);
    for (; !changes.is_over() && work.done() < units; changes.Next()) {
      work.Spend(1);
      work.SpendBytes(changes.change().value.size());
    }
    pins->Keep(std::move(changes.files_));
  };
  return {absl::StrCat("change ", position.revision, " ", position.sub), load};
}

void ChangeCursor::Read() {
  if (!files_->Valid()) database_.Check(files_->status());
  is_over_ = !files_->Valid() || View(files_->key()) >= bound_;
  if (is_over_) return;
  const ChangePosition position = PositionOfChange(View(files_->key()));
  change_.mod_revision = position.revision;
  change_.sub = position.sub;
  LOCKSTEP_CHECK(ReadChange(View(files_->value()), change_, before_));
}

}  // namespace lockstep::kvsm
