// The options of the engine on disk.
#ifndef LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_
#define LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace lockstep::kvsm {

struct DiskOptions {
  static constexpr uint64_t kCacheBytesMin = 16 << 20;

  std::string folder;  // Its files alone; made if need be.
  // Memory for keys that are asked for often, blocks of files, and what is not in a file yet.
  uint64_t cache_bytes = 512 << 20;
  // False: it begins with nothing at each start, whatever the folder holds.
  bool lasts = true;
  // Reading files may take any time: by this clock, which only goes forward, long work lets others have their turn.
  // Null: only its amount counts, as in the simulator.
  std::function<int64_t()> clock_micros;
  // The files cannot be read or written any more. Must not return; null: the process says why and ends.
  std::function<void(const absl::Status& why)> failed;

  // For tests and the simulator: where the files lie instead of on the disk. Nothing is done in the background while
  // there is little.
  std::shared_ptr<rocksdb::Env> memory;
  bool is_killed = false;              // At its end, without a chance to write what is not in a file yet.
  int64_t counted_keys_max = 2048;     // Of a stretch (key_counts.h).
  uint64_t unwritten_rows_max = 1024;  // Of a turn (rows.h).
  // What is sorted at a time while a state is loaded (loader.h); never more than a quarter of `cache_bytes`.
  uint64_t loaded_bytes_max = 64 << 20;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_
