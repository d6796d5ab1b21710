// SortedFiles writes sorted rows as table files that RocksDB ingests directly.
//
// A bulk load thus writes each row once, instead of passing it through a memtable, a flush and compactions.
#ifndef LOCKSTEP_RUNTIME_ROCKS_SORTED_FILES_H_
#define LOCKSTEP_RUNTIME_ROCKS_SORTED_FILES_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "runtime/rocks/state_files.h"

namespace rocksdb {
class SstFileWriter;
}  // namespace rocksdb

namespace lockstep::runtime {

class SortedFiles final {
 public:
  // `family` is the number of a column family in `files`.
  SortedFiles(StateFiles& files, size_t family);
  // Removes the files that have not been ingested.
  ~SortedFiles();
  SortedFiles(const SortedFiles&) = delete;
  SortedFiles& operator=(const SortedFiles&) = delete;

  // Requires: `key` is greater than all keys added since the last Ingest.
  void Put(std::string_view key, std::string_view value);
  // Makes all added rows readable, replacing older rows with the same keys. Also reports errors of earlier calls, such
  // as ResourceExhausted if the disk is full. Nothing is written after an error.
  absl::Status Ingest();

 private:
  void EndFile();

  StateFiles& files_;
  const size_t family_;
  std::unique_ptr<rocksdb::SstFileWriter> writer_;
  bool is_open_ = false;            // This flag is set while the last of `paths_` is being written.
  std::vector<std::string> paths_;  // Lists the files that have not been ingested yet.
  absl::Status status_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_SORTED_FILES_H_
