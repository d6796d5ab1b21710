#include "sim/rocks/disk_engine_options.h"

#include "sim/rocks/simulated_environment.h"

namespace lockstep::sim {

kvsm::DiskOptions SimulatedDiskOptions(const ServerDisk& disk, uint64_t variant) {
  kvsm::DiskOptions options;
  options.environment = MakeSimulatedEnvironment(disk);
  options.failed = ExitProcess;
  options.counted_keys_max = 4;
  options.unwritten_rows_max = 3;
  options.loaded_bytes_max = 4000;
  const runtime::StorageThresholds storage = SimulatedThresholds(variant);
  options.thresholds = kvsm::DiskThresholds::Tiny();
  options.thresholds.memtable_bytes = storage.memtable_bytes;
  options.thresholds.flush_bytes = storage.flush_bytes;
  options.thresholds.level0_files_max = storage.level0_files_max;
  // The block cache is either large enough for every block or, at 1 byte, too small for any. A cache that held only
  // some blocks would evict nondeterministically, because a block's size in the cache depends on the memory
  // allocator.
  options.thresholds.block_cache_bytes = variant % 11 == 10 ? 1 : options.cache_bytes;
  return options;
}

}  // namespace lockstep::sim
