#include "kvsm/disk/key_cache.h"

#include "core/check.h"
#include "kvsm/disk/records.h"

namespace lockstep::kvsm {
namespace {

// Large values get a quarter of the capacity. RocksDB's block cache has them too.
constexpr uint64_t kValuesDivisor = 4;

// RocksDB's metadata accounting is disabled, because it asks the allocator for block sizes, which are not
// deterministic. KeyCache adds the metadata's size to each entry's charge instead.
std::shared_ptr<rocksdb::Cache> MakeCache(uint64_t capacity_bytes) {
  rocksdb::LRUCacheOptions cache;
  cache.capacity = capacity_bytes;
  cache.metadata_charge_policy = rocksdb::kDontChargeCacheMetadata;
  return rocksdb::NewLRUCache(cache);
}

}  // namespace

OwnVersion::OwnVersion(const VersionView& from, bool with_value, int64_t counts_for)
    : view(from), has_value(with_value), counted(counts_for) {
  bytes.reserve(from.key.size() + from.value.size());
  bytes.append(from.key).append(from.value);
  view.key = std::string_view(bytes).substr(0, from.key.size());
  view.value = std::string_view(bytes).substr(from.key.size());
}

std::unique_ptr<OwnVersion> NoVersion(std::string_view key) {
  return std::make_unique<OwnVersion>(VersionView{key, {}, 0, 0, 0, 0, 0});
}

KeyCache::KeyCache(uint64_t capacity_bytes, size_t small_bytes_max)
    : small_bytes_max_(small_bytes_max),
      keys_(MakeCache(capacity_bytes - capacity_bytes / kValuesDivisor)),
      values_(MakeCache(capacity_bytes / kValuesDivisor)) {}

HeldVersion KeyCache::Find(const std::string& prefix) const {
  HeldVersion held;
  held.key_ = {keys_->Lookup(prefix), {keys_.get()}};
  if (const OwnVersion* const newest = held.get(); newest != nullptr && !newest->has_value)
    held.value_ = FindLarge(prefix, {newest->view.mod_revision, newest->view.sub}).value_;
  return held;
}

HeldVersion KeyCache::FindLarge(const std::string& prefix, ChangePosition position) const {
  HeldVersion held;
  held.value_ = {values_->Lookup(VersionPlace(prefix, position.revision, position.sub)), {values_.get()}};
  return held;
}

HeldVersion KeyCache::Insert(const std::string& prefix, std::unique_ptr<OwnVersion> version) {
  HeldVersion held;
  if (VersionView view = version->view; view.value.size() > small_bytes_max_) {
    view.value = {};
    auto bare = std::make_unique<OwnVersion>(view, /*with_value=*/false, version->counted);
    const std::string place = VersionPlace(prefix, view.mod_revision, view.sub);
    held.value_ = Add(*values_, place, std::exchange(version, std::move(bare)));
  }
  held.key_ = Add(*keys_, prefix, std::move(version));
  return held;
}

HeldVersion::Handle KeyCache::Add(rocksdb::Cache& cache, const std::string& name, std::unique_ptr<OwnVersion> version) {
  constexpr size_t kHandleBytes = 80;
  const size_t charge = kHandleBytes + name.size() + sizeof(OwnVersion) + version->bytes.capacity();
  rocksdb::Cache::Handle* handle = nullptr;
  const rocksdb::Status status = runtime::InsertOwned(cache, name, version.release(), charge, &handle);
  LOCKSTEP_CHECK(status.ok());  // Insertion cannot fail, because the cache may exceed its capacity.
  return {handle, {&cache}};
}

void KeyCache::SetCapacity(uint64_t bytes) {
  keys_->SetCapacity(bytes - bytes / kValuesDivisor);
  values_->SetCapacity(bytes / kValuesDivisor);
}

}  // namespace lockstep::kvsm
