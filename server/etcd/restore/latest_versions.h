// LatestVersions is an external merge sort that yields the newest version of each key, in key order.
//
// It buffers versions in memory. Whenever the buffer is full, it sorts the buffer and appends it to a spill file as one
// run. Reading merges the runs, with a small buffer for each.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_LATEST_VERSIONS_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_LATEST_VERSIONS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/engine.h"
#include "runtime/files.h"

namespace lockstep::server {

struct SpillOptions {
  // If `files` is null, the sort writes no temporary file, and keeps all key versions in memory.
  runtime::Files* files = nullptr;
  // Names the spill file. The file is unlinked as soon as it is open, so several sorts may use the same name.
  std::string path;
  size_t buffer_bytes = 32 << 20;
};

class LatestVersions {
 public:
  explicit LatestVersions(SpillOptions options) : options_(std::move(options)) {}
  LatestVersions(const LatestVersions&) = delete;
  LatestVersions& operator=(const LatestVersions&) = delete;

  // Adds a copy of `version`. Requires: Next has not been called. Errors: any disk error.
  absl::Status Add(const kvsm::VersionView& version);
  // Sets `version` to the newest version of the next key, which may be a deletion, or returns false after the last key.
  // The views in `version` are valid until the next call. Errors: any disk error.
  absl::StatusOr<bool> Next(kvsm::VersionView& version);

 private:
  // A Run is a sorted sequence of encoded versions, with a cursor in it.
  struct Run {
    uint64_t offset = 0;  // The range [offset, end) of the spill file has not been read yet.
    uint64_t end = 0;
    std::string bytes;
    size_t parsed = 0;  // This many bytes at the front of `bytes` have been consumed.
    kvsm::VersionView current;
  };

  // Turns the buffered versions into a sorted run, which is written to the spill file if `spills` is true.
  absl::Status EndRun(bool spills);
  // Moves the cursor of `run` to its next version, and adds the run to the heap unless it has ended.
  absl::Status Advance(Run& run);
  Run& PopFirst();

  const SpillOptions options_;
  std::string buffer_;
  std::vector<size_t> starts_;  // Holds the offset of each version in `buffer_`.
  std::unique_ptr<runtime::File> file_;
  uint64_t file_bytes_ = 0;
  std::deque<Run> runs_;
  bool is_merging_ = false;
  std::vector<Run*> heap_;
  Run* returned_ = nullptr;  // Points to the sorted run that supplied the last result of Next.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_LATEST_VERSIONS_H_
