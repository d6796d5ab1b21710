#include "kvsm/disk/loader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/check.h"
#include "kvsm/disk/cursors.h"

namespace lockstep::kvsm {
namespace {

constexpr size_t kVersionsFamily = 1;
constexpr size_t kChangesFamily = 2;

}  // namespace

Loader::Loader(DiskDatabase& database, StateNumber state, Replaced replaced)
    : database_(database),
      state_(state),
      replaced_(std::move(replaced)),
      versions_(*database.files_, kVersionsFamily),
      changes_(*database.files_, kChangesFamily),
      bytes_max_(std::min(database.options_.loaded_bytes_max, database.options_.cache_bytes / 4)),
      first_space_(std::make_unique_for_overwrite<char[]>(bytes_max_)),
      space_(first_space_.get(), bytes_max_) {}

void Loader::AddBase(const VersionView& version) {
  std::string record;
  AppendVersion(version, /*with_value=*/true, record);
  versions_.Put(VersionPlace(KeyPrefix(state_, version.key), version.mod_revision, version.sub), record);
}

std::string_view Loader::Keep(std::string_view bytes) {
  if (bytes.empty()) return {};
  char* const copy = static_cast<char*>(space_.allocate(bytes.size(), 1));
  bytes.copy(copy, bytes.size());
  return {copy, bytes.size()};
}

void Loader::AddChange(const VersionView& version) {
  Change& change = run_.emplace_back(Change{version, {}});
  change.version.key = Keep(version.key);
  change.version.value = Keep(version.value);
  bytes_ += sizeof(Change) + version.key.size() + version.value.size();
  if (bytes_ >= bytes_max_) Write();
}

Predecessor Loader::Find(rocksdb::Iterator& files, std::string_view key, const std::string& prefix) const {
  files.Seek(VersionPlace(prefix, kNewest, kLastSub));
  if (!files.Valid()) {
    database_.Check(files.status());
    return {};
  }
  VersionView version;
  ValueInfo value;
  LOCKSTEP_CHECK(ReadVersion(View(files.value()), version, value));
  if (version.is_deletion()) return {};
  return {true, PositionOfVersion(View(files.key())), BytesOf({key, {}}) + value.bytes};
}

void Loader::Write() {
  // The versions are sorted in database order: by key, with the newest version first.
  std::vector<Change*> sorted;
  sorted.reserve(run_.size());
  for (Change& change : run_) sorted.push_back(&change);
  std::sort(sorted.begin(), sorted.end(), [](const Change* a, const Change* b) {
    const int order = a->version.key.compare(b->version.key);
    return order != 0 ? order < 0 : a > b;
  });
  // Ingesting the versions written so far lets the iterator below find them.
  if (!versions_.Ingest().ok()) sorted.clear();
  const std::unique_ptr<rocksdb::Iterator> files = database_.Iterate(database_.versions_, /*is_point=*/true, nullptr);
  std::string record;
  for (size_t i = 0; i < sorted.size(); ++i) {
    const VersionView& version = sorted[i]->version;
    const std::string prefix = KeyPrefix(state_, version.key);
    Predecessor& before = sorted[i]->before;
    if (version.version == 1) {
      // This is the key's first version, so it has no predecessor.
    } else if (i + 1 == sorted.size() || sorted[i + 1]->version.key != version.key) {
      before = Find(*files, version.key, prefix);
    } else if (const VersionView& older = sorted[i + 1]->version; !older.is_deletion()) {
      before = {true, {older.mod_revision, older.sub}, BytesOf(older)};
    }
    if (before.exists) replaced_(version.mod_revision, before);
    record.clear();
    AppendVersion(version, /*with_value=*/version.is_deletion(), record);
    versions_.Put(VersionPlace(prefix, version.mod_revision, version.sub), record);
  }
  for (const Change& change : run_) {
    record.clear();
    AppendChange(change.version, change.before, record);
    changes_.Put(ChangePlace(state_, {change.version.mod_revision, change.version.sub}), record);
  }
  run_.clear();
  space_.release();
  bytes_ = 0;
}

absl::Status Loader::Finish() {
  Write();
  absl::Status status = versions_.Ingest();
  return status.ok() ? changes_.Ingest() : status;
}

}  // namespace lockstep::kvsm
