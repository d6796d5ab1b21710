// The key cache holds the newest versions of frequently used keys in a rocksdb::Cache.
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

// HeldVersion pins the newest version of a key in the cache. `prefix` is the result of KeyPrefix.
class HeldVersion {
 public:
  HeldVersion() = default;
  HeldVersion(rocksdb::Cache& cache, const std::string& prefix);
  // Inserts `version` into the cache and pins it.
  HeldVersion(rocksdb::Cache& cache, const std::string& prefix, std::unique_ptr<OwnVersion> version);
  HeldVersion(HeldVersion&& other) noexcept : cache_(other.cache_), handle_(std::exchange(other.handle_, nullptr)) {}
  HeldVersion& operator=(HeldVersion&& other) noexcept {
    std::swap(cache_, other.cache_);
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~HeldVersion() {
    if (handle_ != nullptr) cache_->Release(handle_);
  }

  // Returns null on a cache miss.
  const OwnVersion* get() const {
    return handle_ == nullptr ? nullptr : static_cast<const OwnVersion*>(cache_->Value(handle_));
  }

 private:
  rocksdb::Cache* cache_ = nullptr;
  rocksdb::Cache::Handle* handle_ = nullptr;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_KEY_CACHE_H_
