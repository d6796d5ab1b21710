// What damage of a node's files its reader is bound to notice.
//
// A log tells damage from the torn end of a write by what was written later, and in its last batch by the seal. The
// next write replaces that seal and may be torn, so the last batch is damaged only as the node crashes (sim/README.md).
#ifndef LOCKSTEP_SIM_FULL_DISK_DAMAGE_H_
#define LOCKSTEP_SIM_FULL_DISK_DAMAGE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/record.h"

namespace lockstep::sim {

// Whether whoever reads `disk` notices that bytes [offset, offset + size) of `path` are not what was written there.
bool ShowsDamage(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity, const std::string& path,
                 uint64_t offset, uint64_t size);

// Returns true if the reader of the file `to` always notices a sector that belongs to the file `from`. Before format 6,
// RocksDB accepts a block of another table that has the same size (docs/limits.md).
bool ShowsMisdirection(const runtime::MemoryDisk& disk, const std::string& from, const std::string& to);

// A range of a file.
struct Extent {
  std::string path;
  uint64_t offset = 0;
  uint64_t size = 0;
};

// Returns the last batch of a running node's log. Its size is 0 if another batch is being written.
Extent LastBatch(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity);

// The segments that a log cannot do without and whose loss it must notice: they hold entries that are not compacted,
// and later ones follow them. As a process would read it.
std::vector<std::string> NeededSegments(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity);

// Returns the term in the log on `disk`, or 0 if there is no readable log.
Term StoredTerm(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity);

// A place in a file.
struct Cut {
  std::string path;
  uint64_t offset = 0;
};

// Where a crash can part a vote from entries that are being written with it. Empty: nothing like that is under way.
std::vector<Cut> CutsBesideVote(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_DISK_DAMAGE_H_
