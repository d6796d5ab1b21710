// The verifying file system checks reads of table files that RocksDB 7.8 itself leaves unchecked.
//
// RocksDB finds the key range of a table that it is about to ingest by seeking to its first and last rows, and checks
// neither seek. If the last block cannot be read, the process aborts. If the first one cannot, the table is ingested
// with an empty key range, and its rows are silently lost.
//
// When RocksDB opens such a table (IsUnfinishedPath in state_folders.h), this file system therefore makes both seeks
// first, and fails the open if either fails. It keeps the verified blocks in memory until the table is closed, so
// RocksDB's own seeks do not depend on the disk. In the same way, it verifies a table that is not open before RocksDB
// reads that table's properties. Of all other reads, it checks only the metadata (table_metadata.h).
//
// It also hides the torn tail of a MANIFEST (manifest_tail.h), and enforces CachedOnly (cached_only.h).
#ifndef LOCKSTEP_RUNTIME_ROCKS_VERIFYING_FILE_SYSTEM_H_
#define LOCKSTEP_RUNTIME_ROCKS_VERIFYING_FILE_SYSTEM_H_

#include <rocksdb/file_system.h>

#include <memory>

#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {

// Returns a file system that wraps `base`. `environment` must outlive it.
std::shared_ptr<rocksdb::FileSystem> MakeVerifyingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                             StorageEnvironment& environment);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_VERIFYING_FILE_SYSTEM_H_
