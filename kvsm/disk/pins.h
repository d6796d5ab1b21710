// Pins keeps the blocks that a load (kvsm/cache_misses.h) has read in the cache, until the step that needs them has
// run. The cache may exceed its size meanwhile. Any one thread at a time may use or destroy the object.
#ifndef LOCKSTEP_KVSM_DISK_PINS_H_
#define LOCKSTEP_KVSM_DISK_PINS_H_

#include <rocksdb/iterator.h>
#include <rocksdb/slice.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/disk/database.h"

namespace lockstep::kvsm {

class Pins {
 public:
  explicit Pins(const DiskDatabase& database) : database_(database.shared_from_this()) {}

  const DiskDatabase& database() const { return *database_; }
  // Looks up the first version at or after `place` among those of its key.
  rocksdb::Iterator& SeekVersion(const std::string& place) {
    rocksdb::Iterator& files = Keep(database_->Iterate(database_->versions_, /*is_point=*/true, /*snapshot=*/nullptr));
    files.Seek(place);
    database_->Check(files.status());
    return files;
  }
  // Reads the change records at `places`. Call it at most once.
  void ReadChanges(const std::vector<std::string>& places) {
    values_.resize(places.size());
    database_->files_->Read(database_->changes_, places, /*is_exact=*/true, values_.data());
  }
  rocksdb::Iterator& Keep(std::unique_ptr<rocksdb::Iterator> files) {
    return *iterators_.emplace_back(std::move(files));
  }

 private:
  const std::shared_ptr<const DiskDatabase> database_;
  std::vector<std::unique_ptr<rocksdb::Iterator>> iterators_;
  std::vector<rocksdb::PinnableSlice> values_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_PINS_H_
