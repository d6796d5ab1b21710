// A power loss may keep any of the sectors that were last appended to a MANIFEST, and the others then read as zeros.
// RocksDB tolerates a truncated MANIFEST, but not such a gap, so it must read only the records before the gap.
#ifndef LOCKSTEP_RUNTIME_ROCKS_MANIFEST_TAIL_H_
#define LOCKSTEP_RUNTIME_ROCKS_MANIFEST_TAIL_H_

#include <rocksdb/file_system.h>

#include <memory>

namespace lockstep::runtime {

// Returns a file that ends before the first invalid record of `manifest` if a sector of that record is blank. It passes
// on any other damage, which RocksDB reports.
std::unique_ptr<rocksdb::FSSequentialFile> HideTornTail(std::unique_ptr<rocksdb::FSSequentialFile> manifest);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_MANIFEST_TAIL_H_
