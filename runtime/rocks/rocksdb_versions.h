// This header hides the differences between the APIs of RocksDB 7 to 11.
#ifndef LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_
#define LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_

#include <rocksdb/db.h>
// secondary_cache.h is included to get rocksdb::Cache, whose header it includes in every RocksDB version.
#include <rocksdb/secondary_cache.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace lockstep::runtime {

// New table files have this format. In format 6, a block's checksum also covers its file and its offset, so a block
// that the disk has misdirected is detected. RocksDB 8.6 introduced that format, but members exchange their files
// within a major version.
inline constexpr uint32_t kTableFormat = ROCKSDB_MAJOR >= 9 ? 6 : 5;

// Inserts `value` into `cache`, which takes ownership of it. `handle` is as in Cache::Insert.
template <typename Cache, typename Value>
rocksdb::Status InsertOwned(Cache& cache, const rocksdb::Slice& key, Value* value, size_t charge,
                            typename Cache::Handle** handle = nullptr) {
  if constexpr (requires { typename Cache::ObjectPtr; }) {
    static const typename Cache::CacheItemHelper kHelper(
        rocksdb::CacheEntryRole::kMisc, [](void* old, rocksdb::MemoryAllocator*) { delete static_cast<Value*>(old); });
    return cache.Insert(key, value, &kHelper, charge, handle);
  } else {
    const auto destroy = [](const rocksdb::Slice&, void* old) { delete static_cast<Value*>(old); };
    return cache.Insert(key, value, charge, destroy, handle);
  }
}

// Opens a database into `db` by calling `open`. `open` receives the output argument for DB::Open or
// DB::OpenForReadOnly, whose type depends on the RocksDB version.
template <typename Db, typename Open>
rocksdb::Status OpenOwned(std::unique_ptr<Db>& db, const Open& open) {
  if constexpr (requires(const rocksdb::Options& options) { Db::Open(options, "", &db); }) {
    return open(&db);
  } else {
    Db* opened = nullptr;
    rocksdb::Status status = open(&opened);
    db.reset(opened);
    return status;
  }
}

// Is true if this version of RocksDB can open a database without writing an OPTIONS file.
template <typename Options = rocksdb::DBOptions>
inline constexpr bool kOptionsFileIsOptional = requires(Options options) {
  options.fail_if_options_file_error;
};

// Makes RocksDB tolerate a failure to write its OPTIONS file, if this version can.
template <typename Options>
void TolerateMissingOptionsFile(Options& options) {
  if constexpr (kOptionsFileIsOptional<Options>) options.fail_if_options_file_error = false;
}

// Undoes one call of DisableFileDeletions.
template <typename Db>
rocksdb::Status ResumeFileDeletions(Db& db) {
  if constexpr (requires { db.EnableFileDeletions(false); }) {
    return db.EnableFileDeletions(/*force=*/false);
  } else {
    return db.EnableFileDeletions();
  }
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_
