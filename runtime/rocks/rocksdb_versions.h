// This header hides the differences between the APIs of RocksDB 7 to 11.
#ifndef LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_
#define LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <cstddef>
#include <memory>

namespace lockstep::runtime {

// Inserts `value` into `cache`, which takes ownership of it. `handle` is as in Cache::Insert.
template <typename Value>
rocksdb::Status InsertOwned(rocksdb::Cache& cache, const rocksdb::Slice& key, Value* value, size_t charge,
                            rocksdb::Cache::Handle** handle = nullptr) {
#if ROCKSDB_MAJOR >= 8
  static const rocksdb::Cache::CacheItemHelper kHelper(
      rocksdb::CacheEntryRole::kMisc, [](void* old, rocksdb::MemoryAllocator*) { delete static_cast<Value*>(old); });
  return cache.Insert(key, value, &kHelper, charge, handle);
#else
  return cache.Insert(
      key, value, charge, [](const rocksdb::Slice&, void* old) { delete static_cast<Value*>(old); }, handle);
#endif
}

// Calls `open` with the last argument of DB::Open or DB::OpenForReadOnly, and puts the database into `db`.
template <typename Open>
rocksdb::Status OpenOwned(std::unique_ptr<rocksdb::DB>& db, const Open& open) {
#if ROCKSDB_MAJOR >= 11
  return open(&db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = open(&opened);
  db.reset(opened);
  return status;
#endif
}

// Undoes one call of DisableFileDeletions.
inline rocksdb::Status ResumeFileDeletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  return db.EnableFileDeletions();
#else
  return db.EnableFileDeletions(/*force=*/false);
#endif
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_VERSIONS_H_
