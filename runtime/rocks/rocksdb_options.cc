#include "runtime/rocks/rocksdb_options.h"

#include <rocksdb/env.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include <algorithm>
#include <cstdarg>

#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::runtime {
namespace {

constexpr int kBackgroundJobs = 2;  // One thread compacts, and one flushes.
constexpr int kNoLimit = 1'000'000;
constexpr double kFilterBitsPerKey = 10;
// A table file is compacted early if any kNeighbours consecutive rows in it include kDeletedNeighbours deletions,
// because every scan has to skip those deletions.
constexpr size_t kNeighbours = 4096;
constexpr size_t kDeletedNeighbours = 2048;

// SilentLogger discards RocksDB's info log, because RocksDB's own logger aborts the process when a write to its file
// fails. Errors reach the caller as statuses anyway.
class SilentLogger final : public rocksdb::Logger {
 public:
  SilentLogger() : Logger(rocksdb::InfoLogLevel::HEADER_LEVEL) {}
  void Logv(const char*, va_list) override {}
  void Logv(rocksdb::InfoLogLevel, const char*, va_list) override {}
};

}  // namespace

rocksdb::DBOptions MakeDatabaseOptions(StorageEnvironment& environment) {
  rocksdb::DBOptions options;
  options.env = &environment.env();
  options.create_missing_column_families = true;
  // After a crash, all column families recover to the same point in the write order.
  options.atomic_flush = true;
  options.avoid_flush_during_shutdown = true;  // StateFiles does the final flush, without blocking on a full disk.
  options.avoid_unnecessary_blocking_io = true;
  options.allow_fallocate = false;
  options.max_background_jobs = kBackgroundJobs;
  options.max_open_files = environment.open_files_max();
  options.max_file_opening_threads = 1;  // A higher value starts extra threads just to open at most 16 files.
  options.table_cache_numshardbits = 3;
  options.bytes_per_sync = 1 << 20;
  options.max_bgerror_resume_count = 0;  // See BackgroundWork::OnErrorRecoveryBegin.
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.info_log = std::make_shared<SilentLogger>();
  options.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();  // StateCopy uses the checksums.
  return options;
}

// If RocksDB 7.8 checks range tombstones, a scan that cannot read a table's first block skips that table and reports no
// error. The tombstones cover only discarded states and collected changes, which no scan needs hidden.
rocksdb::ReadOptions MakeScanOptions(const rocksdb::Snapshot* snapshot) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.total_order_seek = true;
  options.snapshot = snapshot;
  options.fill_cache = snapshot == nullptr;
  return options;
}

std::vector<rocksdb::ColumnFamilyDescriptor> MakeColumnFamilies(const StateFilesOptions& state,
                                                                const std::vector<StateFamily>& families,
                                                                const std::shared_ptr<rocksdb::Cache>& cache) {
  const bool in_memory = state.memory != nullptr;
  const StorageThresholds& thresholds = state.thresholds;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.block_size = thresholds.block_bytes;
  table.format_version = kTableFormat;
  // Indexes and filters are partitioned, and share the block cache with the data.
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.metadata_block_size = thresholds.block_bytes;
  // The indexes and filters of newly flushed files are pinned: they are small, and every lookup of a missing key reads
  // them.
  table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kFlushedAndSimilar;
  table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kFlushedAndSimilar;
  table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kAll;

  rocksdb::ColumnFamilyOptions plain;
  plain.write_buffer_size =
      in_memory ? StateFiles::kFileBytes : std::min(thresholds.memtable_bytes, state.unwritten_bytes / 2);
  // RocksDB's write stalls are disabled. Some reads first have to write a pending batch, and a stall would block them
  // on a full disk. StateFiles::Write applies backpressure instead.
  plain.max_write_buffer_number = kNoLimit;
  plain.level0_stop_writes_trigger = kNoLimit;
  plain.hard_pending_compaction_bytes_limit = 0;
  plain.target_file_size_base = thresholds.table_file_bytes;
  plain.level_compaction_dynamic_level_bytes = true;
  plain.compression = rocksdb::kLZ4Compression;
  plain.disable_auto_compactions = in_memory;
  if (in_memory) plain.arena_block_size = 16 << 10;
  plain.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));

  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors = {{rocksdb::kDefaultColumnFamilyName, plain}};
  for (const StateFamily& family : families) {
    rocksdb::ColumnFamilyOptions& mine = descriptors.emplace_back(family.name, plain).options;
    if (family.is_in_order) {
      rocksdb::BlockBasedTableOptions ordered = table;
      // Use smaller blocks. Adjacent rows in this column family are unrelated, so a lookup needs only one row of each
      // block.
      ordered.block_size = thresholds.block_bytes / 2;
      mine.table_factory.reset(rocksdb::NewBlockBasedTableFactory(ordered));
    }
    if (family.is_dense) mine.bottommost_compression = rocksdb::kZSTD;
    if (family.is_kept) {
      mine.table_properties_collector_factories.push_back(
          rocksdb::NewCompactOnDeletionCollectorFactory(kNeighbours, kDeletedNeighbours));
    }
    if (!family.has_filter) continue;
    rocksdb::BlockBasedTableOptions filtered = table;
    filtered.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
    filtered.partition_filters = true;
    if (family.filtered_part != nullptr) {
      mine.prefix_extractor = family.filtered_part;
      filtered.whole_key_filtering = false;
    }
    if (!in_memory) {
      mine.memtable_prefix_bloom_size_ratio = 0.05;
      mine.memtable_whole_key_filtering = family.filtered_part == nullptr;
    }
    mine.table_factory.reset(rocksdb::NewBlockBasedTableFactory(filtered));
  }
  return descriptors;
}

}  // namespace lockstep::runtime
