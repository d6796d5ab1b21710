// These functions build the RocksDB configuration of StateFiles.
#ifndef LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_OPTIONS_H_
#define LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_OPTIONS_H_

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include <memory>
#include <vector>

#include "runtime/rocks/state_files.h"
#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {

// Returns the options that every use of RocksDB shares. A database writes no info log.
rocksdb::DBOptions MakeDatabaseOptions(StorageEnvironment& environment);

// Returns the options from which every iterator over a database must start, because it could otherwise lose a read
// error. With a `snapshot`, it does not fill the block cache.
rocksdb::ReadOptions MakeScanOptions(const rocksdb::Snapshot* snapshot);

// Returns the default column family, followed by `families`.
std::vector<rocksdb::ColumnFamilyDescriptor> MakeColumnFamilies(const StateFilesOptions& state,
                                                                const std::vector<StateFamily>& families,
                                                                const std::shared_ptr<rocksdb::Cache>& cache);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_ROCKSDB_OPTIONS_H_
