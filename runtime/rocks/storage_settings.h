// These declarations tune and measure a state on disk. They need none of RocksDB's headers.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STORAGE_SETTINGS_H_
#define LOCKSTEP_RUNTIME_ROCKS_STORAGE_SETTINGS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace lockstep::runtime {

// Returns an in-memory file system for DiskTablesOptions::memory.
std::shared_ptr<rocksdb::Env> MakeFilesInMemory();

// These sizes affect speed and memory use, but never a result. Tests and the simulator make them small.
struct StorageThresholds {
  // The next two fields set the target sizes of table files and of their blocks.
  uint64_t table_file_bytes = 64 << 20;
  size_t block_bytes = 8 << 10;
  // A memtable is flushed at this size at the latest.
  uint64_t memtable_bytes = 64 << 20;
  // A flush also starts once this many bytes have been written since the last one started.
  uint64_t flush_bytes = UINT64_MAX;
  // Writes stop while a column family has this many files in level 0. It must be at least 4.
  uint64_t level0_files_max = 36;
};

struct StateFigures {
  uint64_t file_bytes = 0;  // Holds the database's size, including data that has not been flushed yet.
  uint64_t memory_bytes = 0;
  uint64_t block_hits = 0;  // Counts the hits in the block cache.
  uint64_t block_misses = 0;
  uint64_t debt_bytes = 0;  // Pending compactions have to rewrite this many bytes.
  uint64_t stalled_micros = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STORAGE_SETTINGS_H_
