// This file implements RocksDB's FileSystem interface on a simulated disk, with the behavior of POSIX files.
#ifndef LOCKSTEP_SIM_ROCKS_SIMULATED_FILE_SYSTEM_H_
#define LOCKSTEP_SIM_ROCKS_SIMULATED_FILE_SYSTEM_H_

#include <rocksdb/file_system.h>

#include <memory>

#include "sim/rocks/simulated_threads.h"

namespace lockstep::sim {

// Returns the file system of the process's disk. A path is relative to the disk's root, or begins with the path given
// to MemoryDisk::SetPlace. Every operation is subject to the disk's faults, and fails once the process has ended.
std::shared_ptr<rocksdb::FileSystem> MakeSimulatedFileSystem(std::shared_ptr<SimulatedThreads> process);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_SIMULATED_FILE_SYSTEM_H_
