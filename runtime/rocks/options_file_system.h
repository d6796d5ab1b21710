// This header keeps RocksDB's OPTIONS file off the disk.
//
// RocksDB writes that file whenever it opens a database, and reads it back at once, so DeferringFileSystem could not
// postpone the write. Nothing needs the file later, because Lockstep passes all options at every start.
#ifndef LOCKSTEP_RUNTIME_ROCKS_OPTIONS_FILE_SYSTEM_H_
#define LOCKSTEP_RUNTIME_ROCKS_OPTIONS_FILE_SYSTEM_H_

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>

namespace lockstep::runtime {

enum class OptionsFile : uint8_t {
  kRefused,  // Creating the OPTIONS file fails, which saves RocksDB the time to format and verify it.
  // The newest OPTIONS file is kept in memory. Recent versions of RocksDB cannot open a database without one.
  kInMemory,
};

// Returns a file system that treats OPTIONS files as `mode` says, and passes all other files to `base`.
std::shared_ptr<rocksdb::FileSystem> MakeOptionsFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                           OptionsFile mode);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_OPTIONS_FILE_SYSTEM_H_
