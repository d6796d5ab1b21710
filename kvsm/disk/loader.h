// Loader bulk-loads a whole state into sorted files, which RocksDB ingests unchanged (runtime/rocks/sorted_files.h).
//
//     base versions   arrive by key        -> written to `versions` directly
//     changes         arrive by revision   -> written to `changes`, and to `versions` in runs that are sorted in memory
//
// A change record names the version that it replaced. That version is either adjacent in the sorted run or already in
// the database, where it is looked up in key order.
#ifndef LOCKSTEP_KVSM_DISK_LOADER_H_
#define LOCKSTEP_KVSM_DISK_LOADER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <memory_resource>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvsm/disk/database.h"
#include "kvsm/disk/records.h"
#include "kvsm/engine.h"
#include "runtime/rocks/sorted_files.h"

namespace lockstep::kvsm {

class Loader {
 public:
  // This callback is called, before Finish returns, for each version that a change at `revision` replaced.
  using Replaced = std::function<void(Revision revision, const Predecessor& before)>;
  Loader(DiskDatabase& database, StateNumber state, Replaced replaced);

  // These two methods correspond to Engine::LoadBase and Engine::Append.
  void AddBase(const VersionView& version);
  void AddChange(const VersionView& version);
  // Makes everything that was added readable. Errors: ResourceExhausted if the disk is full.
  absl::Status Finish();

 private:
  struct Change {
    VersionView version;
    Predecessor before;
  };

  std::string_view Keep(std::string_view bytes);
  // Writes the buffered changes.
  void Write();
  // Returns the newest version of `key` in the database.
  Predecessor Find(rocksdb::Iterator& files, std::string_view key, const std::string& prefix) const;

  DiskDatabase& database_;
  const StateNumber state_;
  const Replaced replaced_;
  runtime::SortedFiles versions_;
  runtime::SortedFiles changes_;

  const uint64_t bytes_max_;
  uint64_t bytes_ = 0;
  // This is the initial buffer of the arena allocator `space_`, which holds copies of the keys and values waiting to be
  // written. The buffer is reused after each write.
  const std::unique_ptr<char[]> first_space_;
  std::pmr::monotonic_buffer_resource space_;
  std::vector<Change> run_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_LOADER_H_
