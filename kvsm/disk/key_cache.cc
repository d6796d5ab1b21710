#include "kvsm/disk/key_cache.h"

#include "core/check.h"

namespace lockstep::kvsm {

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

HeldVersion::HeldVersion(rocksdb::Cache& cache, const std::string& prefix)
    : cache_(&cache), handle_(cache.Lookup(prefix)) {}

HeldVersion::HeldVersion(rocksdb::Cache& cache, const std::string& prefix, std::unique_ptr<OwnVersion> version)
    : cache_(&cache) {
  auto* const own = version.release();
  constexpr size_t kHandleBytes = 80;
  const size_t charge = kHandleBytes + prefix.size() + sizeof(OwnVersion) + own->bytes.capacity();
  const rocksdb::Status status = runtime::InsertOwned(cache, prefix, own, charge, &handle_);
  LOCKSTEP_CHECK(status.ok());  // Insertion cannot fail, because the cache may exceed its capacity.
}

}  // namespace lockstep::kvsm
