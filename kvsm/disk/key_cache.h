// The key cache holds the newest versions of frequently used keys.
#ifndef LOCKSTEP_KVSM_DISK_KEY_CACHE_H_
#define LOCKSTEP_KVSM_DISK_KEY_CACHE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/engine.h"
#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::kvsm {

// OwnVersion is one MVCC version of a key. Unlike VersionView, it owns a copy of the key and, optionally, of the value.
struct OwnVersion {
  explicit OwnVersion(const VersionView& from) : OwnVersion(from, true, BytesOf(from)) {}
  OwnVersion(const VersionView& from, bool with_value, int64_t counts_for);
  OwnVersion(const OwnVersion&) = delete;
  OwnVersion& operator=(const OwnVersion&) = delete;

  std::string bytes;
  VersionView view;
  const bool has_value;
  const int64_t counted;  // Holds the accounted size (BytesOf) of the version, including its value.
};

// Returns the cache entry for a key that has no versions: it never existed, or it was deleted and compacted.
std::unique_ptr<OwnVersion> NoVersion(std::string_view key);

// HeldVersion pins a version in the cache.
class HeldVersion {
 public:
  // Returns null on a cache miss.
  const OwnVersion* get() const {
    const Handle& handle = value_ != nullptr ? value_ : key_;
    return handle == nullptr ? nullptr
                             : static_cast<const OwnVersion*>(handle.get_deleter().cache->Value(handle.get()));
  }

 private:
  friend class KeyCache;
  struct Release {
    void operator()(rocksdb::Cache::Handle* handle) const { cache->Release(handle); }
    rocksdb::Cache* cache;
  };
  using Handle = std::unique_ptr<rocksdb::Cache::Handle, Release>;

  Handle key_;
  Handle value_;
};

// KeyCache keeps large values apart, so that they cannot evict the metadata that every write looks up.
//
// Each `prefix` is the result of KeyPrefix. This class is thread-safe.
class KeyCache {
 public:
  // A value is large if it has more than `small_bytes_max` bytes.
  KeyCache(uint64_t capacity_bytes, size_t small_bytes_max);

  // Returns the newest version of a key, with its value if that is cached too.
  HeldVersion Find(const std::string& prefix) const;
  // Returns any version that has a large value, even if it has been replaced.
  HeldVersion FindLarge(const std::string& prefix, ChangePosition position) const;
  // Requires: `version` is the newest one of its key.
  HeldVersion Insert(const std::string& prefix, std::unique_ptr<OwnVersion> version);
  void Erase(const std::string& prefix) { keys_->Erase(prefix); }

  void SetCapacity(uint64_t bytes);
  uint64_t used_bytes() const { return keys_->GetUsage() + values_->GetUsage(); }

 private:
  static HeldVersion::Handle Add(rocksdb::Cache& cache, const std::string& name, std::unique_ptr<OwnVersion> version);

  const size_t small_bytes_max_;
  const std::shared_ptr<rocksdb::Cache> keys_;
  const std::shared_ptr<rocksdb::Cache> values_;  // Its entries are named by VersionPlace, so none is ever outdated.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_KEY_CACHE_H_
