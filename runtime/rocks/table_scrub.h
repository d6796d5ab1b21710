// TableScrub compares a database's table files with their whole-file checksums, in the background.
//
// Before table format 6, a block's checksum does not cover its place, so only this finds a block that the disk has
// written over another of the same size. All methods are thread-safe.
#ifndef LOCKSTEP_RUNTIME_ROCKS_TABLE_SCRUB_H_
#define LOCKSTEP_RUNTIME_ROCKS_TABLE_SCRUB_H_

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {

class BackgroundCall;

class TableScrub {
 public:
  // `db` outlives this object. The scrub rests for at least `rest_micros` before each pass, and long enough to read for
  // only a hundredth of the time.
  TableScrub(std::shared_ptr<StorageEnvironment> environment, rocksdb::DB& db, uint64_t rest_micros);
  ~TableScrub();

  // Begins a pass if one is due. Returns Corruption once a pass has found a damaged file.
  rocksdb::Status Poll();
  uint64_t passes() const { return passes_; }

 private:
  rocksdb::Status RunPass();
  bool IsDamaged(const rocksdb::LiveFileMetaData& table) const;

  const std::shared_ptr<StorageEnvironment> environment_;
  rocksdb::DB& db_;
  const uint64_t rest_micros_;
  std::atomic<uint64_t> due_micros_;
  std::atomic<uint64_t> passes_ = 0;
  std::atomic<bool> is_ending_ = false;
  std::mutex mutex_;
  std::unique_ptr<BackgroundCall> pass_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_TABLE_SCRUB_H_
