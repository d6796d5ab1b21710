// DataDisk is what the replicas of one process know together about the space for their bulk data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_DATA_DISK_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_DATA_DISK_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

#include "core/types.h"
#include "runtime/driver/shared_resources.h"

namespace lockstep::runtime {

struct DataDisk {
  // Holds the latest measurement of the free space, by any replica and on any thread.
  std::atomic<uint64_t> free_bytes = UINT64_MAX;

  // Only the scheduler's thread uses the remaining fields.

  // Counts the bytes of all pending requests, which may be about to reach the disk. It may be null.
  const SharedBudget* request_bytes = nullptr;
  // Maps each process that has reported a full disk to the time at which the report expires. Reports expire because a
  // process that has crashed would never withdraw its report.
  std::map<NodeId, int64_t> full_until_micros;
  // Garbage collection needs space before it frees any. On a disk that is nearly full, only the replica that owns this
  // token collects.
  std::weak_ptr<void> collector;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_DATA_DISK_H_
