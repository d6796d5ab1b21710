// The disk engine checks here whether a key is in memory, and prefetches keys on other threads.
#include <rocksdb/db.h>

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/disk/disk_engine.h"
#include "kvsm/disk/pins.h"
#include "runtime/rocks/cached_only.h"

namespace lockstep::kvsm {
namespace {

bool SatisfiesLookup(const HeldVersion& held, bool wants_value) {
  return held.get() != nullptr && (held.get()->has_value || !wants_value);
}

// A guarded update names its key three times: in the comparison and in both branches.
std::vector<WantedKey> WithoutRepetitions(std::vector<WantedKey> keys) {
  std::vector<WantedKey> distinct;
  distinct.reserve(keys.size());
  for (WantedKey& wanted : keys) {
    if (distinct.empty() || distinct.back().key != wanted.key) {
      distinct.push_back(std::move(wanted));
    } else if (wanted.wants_value) {
      distinct.back().wants_value = true;
    }
  }
  return distinct;
}

}  // namespace

bool DiskEngine::IsAtHand(const WantedKey& wanted) const {
  // This method must not run on a read-only snapshot. It adds the version that it reads to the key cache, which must
  // hold only the newest version of each key, and a snapshot's version may be older.
  LOCKSTEP_CHECK(snapshot_ == nullptr);
  const std::string prefix = KeyPrefix(state_, wanted.key);
  HeldVersion held = database_->keys_->Find(prefix);
  if (SatisfiesLookup(held, wanted.wants_value)) return true;
  // With an in-memory file system, treat every key cache miss as a disk read, as if the block cache were always cold.
  if (database_->options_.memory != nullptr) return false;
  if (held.get() != nullptr) return AddValue(prefix, held, /*may_wait=*/false);
  const runtime::CachedOnly cached_only;
  const std::unique_ptr<rocksdb::Iterator> files =
      database_->Iterate(database_->versions_, /*is_point=*/true, nullptr, /*may_wait=*/false);
  files->Seek(VersionPlace(prefix, kNewest, kLastSub));
  if (!files->status().ok()) return false;
  if (!turn_->holds_all) return true;
  // Caching the result saves the next lookup a seek.
  std::unique_ptr<OwnVersion> version =
      files->Valid() ? Read(*database_, state_, *files, wanted.key, wanted.wants_value, /*may_wait=*/false)
                     : NoVersion(wanted.key);
  const bool is_at_hand = version->has_value || !wanted.wants_value;
  database_->keys_->Insert(prefix, std::move(version));
  return is_at_hand;
}

CacheMisses::Miss DiskEngine::MissOf(std::string_view key, Revision at, bool wants_value) const {
  const std::string place = VersionPlace(KeyPrefix(state_, key), at, kLastSub);
  const auto load = [pins = std::make_shared<Pins>(*database_), state = state_, place, wants_value](uint64_t) {
    const rocksdb::Iterator& files = pins->SeekVersion(place);
    // A lookup tries the change record even after the value has moved, if the key cache does not know that.
    if (files.Valid() && wants_value) pins->ReadChanges({ChangePlace(state, PositionOfVersion(View(files.key())))});
  };
  return {absl::StrCat("version ", place), load};
}

// The returned task reads in two passes. It first looks up the uncached keys in the `versions` column family, and then
// reads the values that are stored separately in the `changes` column family.
std::function<void()> DiskEngine::Prefetch(std::vector<WantedKey> keys) const {
  std::vector<std::string> places;
  std::vector<std::string> with_values;
  std::vector<std::string> known;
  for (const WantedKey& wanted : keys) {
    const std::string prefix = KeyPrefix(state_, wanted.key);
    const HeldVersion held = database_->keys_->Find(prefix);
    if (held.get() != nullptr) {
      known.push_back(ChangePlace(state_, {held.get()->view.mod_revision, held.get()->view.sub}));
      continue;
    }
    places.push_back(VersionPlace(prefix, kNewest, kLastSub));
    if (wanted.wants_value) with_values.push_back(places.back());
  }
  return [database = database_, state = state_, places = std::move(places), with_values = std::move(with_values),
          known = std::move(known)] {
    database->files_->Read(database->versions_, places, /*is_exact=*/false);
    std::vector<std::string> changes = known;
    const std::unique_ptr<rocksdb::Iterator> files =
        with_values.empty() ? nullptr : database->Iterate(database->versions_, /*is_point=*/true, /*snapshot=*/nullptr);
    for (const std::string& place : with_values) {
      files->Seek(place);
      ValueInfo value;
      if (!files->Valid()) continue;
      const VersionView version = VersionAt(*files, {}, value);
      if (value.is_elsewhere) changes.push_back(ChangePlace(state, {version.mod_revision, version.sub}));
    }
    database->files_->Read(database->changes_, changes, /*is_exact=*/true);
  };
}

// The returned task puts the versions that it reads into the key cache, which must never hold an outdated version of a
// key. This is safe because these versions stay the newest until the prefetched commands are applied.
std::function<void()> DiskEngine::PrefetchForCommands(std::vector<WantedKey> keys) const {
  // Skip the keys that a range tombstone covers. While the task runs, the tombstone may be expanded into per-key
  // deletions, which are newer versions of those keys.
  std::erase_if(keys, [this](const WantedKey& wanted) { return tombstones_.Over(wanted.key) != nullptr; });
  const bool is_small = keys.size() <= database_->thresholds().prefetch_probes;
  keys = WithoutRepetitions(std::move(keys));
  if (is_small) std::erase_if(keys, [this](const WantedKey& wanted) { return IsAtHand(wanted); });
  if (keys.empty()) return nullptr;
  if (turn_->batch.Count() > 0) Flush();
  return [database = database_, state = state_, keys = std::move(keys)] {
    database->files_->SideBySide(keys.size(), [&](runtime::StateFiles::Next next) {
      const std::unique_ptr<rocksdb::Iterator> files =
          database->Iterate(database->versions_, /*is_point=*/true, /*snapshot=*/nullptr);
      for (size_t i = 0; next(i);) {
        const auto& [key, wants_value] = keys[i];
        const std::string prefix = KeyPrefix(state, key);
        if (SatisfiesLookup(database->keys_->Find(prefix), wants_value)) continue;
        files->Seek(VersionPlace(prefix, kNewest, kLastSub));
        if (!files->status().ok()) continue;  // A later lookup of this key reports the error.
        std::unique_ptr<OwnVersion> version =
            files->Valid() ? Read(*database, state, *files, key, wants_value, /*may_wait=*/true) : NoVersion(key);
        // Skip the key if the garbage collector has meanwhile moved its value out of the change record.
        if (!version->has_value && wants_value) continue;
        database->keys_->Insert(prefix, std::move(version));
      }
    });
  };
}

}  // namespace lockstep::kvsm
