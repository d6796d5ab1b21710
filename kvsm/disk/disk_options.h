// This file defines the options of the disk engine.
#ifndef LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_
#define LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace lockstep::runtime {
class StorageEnvironment;
}  // namespace lockstep::runtime

namespace lockstep::kvsm {

// DiskThresholds holds the sizes at which the engine changes its strategy. They affect speed and memory use, but never
// a result.
struct DiskThresholds {
  // Returns thresholds so small that a few dozen keys exceed them, for tests and the simulator.
  static constexpr DiskThresholds Tiny() {
    return {.key_cache_bytes = 2000,
            .batch_bytes = 600,
            .batch_records = 8,
            .collected_records = 3,
            .loaded_rows = 3,
            .unsynced_changes = 50,
            .rows_per_undo_record = 2,
            .rows_per_seek = 2,
            .steps_before_seek = 1,
            .read_ahead_min = 1,
            .read_ahead_max = 3,
            .deleted_keys_before_skip = 2,
            .collector_cursor_steps = 3,
            .prefetch_probes = 2,
            .tombstone_positions = 2,
            .buckets_per_group = 4,
            .table_file_bytes = 2000,
            .block_bytes = 256};
  }

  // Sets the capacity of the key cache. Zero means an eighth of DiskOptions::cache_bytes.
  uint64_t key_cache_bytes = 0;
  // A write batch is written before its commit once it has this many bytes or records. RocksDB takes about a
  // millisecond for 512 records, however small they are.
  size_t batch_bytes = 1 << 20;
  uint32_t batch_records = 512;
  // The garbage collector shares its write batch with clients' writes. It writes the batch as soon as the batch has
  // this many records, so that the collector's records do not delay the next client's commit.
  uint32_t collected_records = 128;
  // A state that is being restored writes its metadata rows in batches of this many.
  size_t loaded_rows = 10'000;
  // A memtable flush starts after this many changes. That limits the Raft log replay after a crash to about a second.
  int64_t unsynced_changes = 50'000;
  // One undo record (rows.h) holds the old values of up to `rows_per_undo_record` rows. The iterator that reads those
  // values seeks at most once per `rows_per_seek` rows.
  int rows_per_undo_record = 128;
  int rows_per_seek = 8;
  // To skip a key's versions, a cursor calls the iterator's Next up to this many times, and then seeks instead.
  int steps_before_seek = 8;
  // One cursor step skips at most this many deleted RocksDB entries. The limit must exceed the number of RocksDB
  // entries that can exist for a single version of a key. Each entry may hold a large value, and one step needs all of
  // its blocks in the cache at once.
  uint64_t skipped_entries = 16;
  // A range read fetches several values in parallel. It starts with `read_ahead_min` values at a time, and doubles that
  // number up to `read_ahead_max`.
  size_t read_ahead_min = 8;
  size_t read_ahead_max = 64;
  // After this many consecutive deleted keys, a scan uses the key counts (key_counts.h) to skip ranges without live
  // keys.
  int deleted_keys_before_skip = 64;
  // The garbage collector renews its iterator after this many changes, since an iterator pins files and memory.
  size_t collector_cursor_steps = 1000;
  // Before a prefetch, the calling thread filters out the keys that are already cached. If a batch of commands names
  // more keys than this, the prefetch threads do that check instead.
  size_t prefetch_probes = 512;
  // A reader may stop partway through the keys that a range tombstone deleted. The engine remembers this many such
  // positions, so that readers can resume cheaply.
  size_t tombstone_positions = 64;
  // KeyCounts (key_counts.h) keeps a subtotal for each group of at most this many buckets. It must be at least 2.
  size_t buckets_per_group = 512;
  // Sets the capacity of RocksDB's block cache. Zero means DiskOptions::cache_bytes minus the key cache's capacity.
  uint64_t block_cache_bytes = 0;
  // The remaining fields have the same meaning as in runtime::StorageThresholds.
  uint64_t table_file_bytes = 64 << 20;
  size_t block_bytes = 8 << 10;
  uint64_t memtable_bytes = 64 << 20;
  uint64_t flush_bytes = UINT64_MAX;
  uint64_t level0_files_max = 36;
};

struct DiskOptions {
  static constexpr uint64_t kCacheBytesMin = 16 << 20;

  std::string folder;  // The engine needs this directory for itself, and creates it if necessary.
  // Limits the total memory of the key cache, the block cache and the memtables.
  uint64_t cache_bytes = 512 << 20;
  // If false, the engine starts empty every time, whatever the directory holds.
  bool is_persistent = true;
  // This monotonic clock puts a time limit on each step of a long operation (Slice in kvsm/work.h), because file reads
  // can be arbitrarily slow. If it is null, as in the simulator, a step is limited only by its count of work units.
  std::function<int64_t()> clock_micros;
  // The engine calls this function when the files can no longer be read or written. The function must not return. If it
  // is null, the process prints the error and exits.
  std::function<void(const absl::Status& why)> failed;

  // Tests can set this in-memory file system to replace the disk. No background work then runs while the data is small.
  std::shared_ptr<rocksdb::Env> memory;
  bool is_killed = false;           // If true, closing the database discards unflushed data, like a crash.
  int64_t counted_keys_max = 2048;  // A key-count bucket (key_counts.h) holds at most this many keys.
  // Once this many metadata rows are pending, they are written early, before the commit that they belong to (rows.h).
  uint64_t unwritten_rows_max = 1024;
  // A bulk load sorts this many bytes at a time (loader.h). The value is capped at a quarter of `cache_bytes`.
  uint64_t loaded_bytes_max = 64 << 20;
  DiskThresholds thresholds;
  // The environment provides files, threads and time. Null selects the operating system.
  std::shared_ptr<runtime::StorageEnvironment> environment;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_DISK_OPTIONS_H_
