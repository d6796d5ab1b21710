// The ingestion file system makes read errors safe while RocksDB inspects a table that it is about to ingest.
//
// RocksDB 7.8 finds the key range of such a table by seeking to its first and last rows, and checks neither seek. If
// the last block cannot be read, the process aborts. If the first one cannot, the table is ingested with an empty key
// range, and its rows are silently lost.
//
// When RocksDB opens an unfinished table (state_folders.h), this file system therefore makes both seeks first, and
// fails the open if either fails. It keeps the verified blocks in memory until the table is closed, so RocksDB's own
// seeks do not depend on the disk. It guards one more unverified read in the same way: that of the properties of a
// table that is not open. All other reads are passed through.
#ifndef LOCKSTEP_RUNTIME_ROCKS_INGESTION_FILE_SYSTEM_H_
#define LOCKSTEP_RUNTIME_ROCKS_INGESTION_FILE_SYSTEM_H_

#include <rocksdb/file_system.h>

#include <memory>

#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {

// Returns a file system that wraps `base`. `environment` must outlive it.
std::shared_ptr<rocksdb::FileSystem> MakeIngestionFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                             StorageEnvironment& environment);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_INGESTION_FILE_SYSTEM_H_
