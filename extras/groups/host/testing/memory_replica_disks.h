// MemoryReplicaDisks implements ReplicaDisks on disks in memory.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_MEMORY_REPLICA_DISKS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_MEMORY_REPLICA_DISKS_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "extras/groups/host/environment.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {

class MemoryReplicaDisks final : public ReplicaDisks {
 public:
  // The two disks may be the same. All arguments outlive this object, and this object outlives its views.
  MemoryReplicaDisks(MemoryDisk& log_disk, MemoryDisk& data_disk, Scheduler& scheduler, DiskFaults& faults)
      : log_disk_(log_disk), data_disk_(data_disk), scheduler_(scheduler), faults_(faults) {}

  std::unique_ptr<Files> OpenView(DiskRole disk, const std::string& directory) override;
  absl::StatusOr<std::vector<std::string>> ListDirectories(DiskRole disk, const std::string& directory) override;
  absl::Status RemoveTree(DiskRole disk, const std::string& directory) override;

  // Between Hang and Resume, background work waits, as if an earlier call were blocked. This affects all Files objects
  // that OpenView returns for `directory`.
  void Hang(const std::string& directory) { hanging_.insert(directory); }
  void Resume(const std::string& directory);

 private:
  class View;

  MemoryDisk& DiskOf(DiskRole disk) { return disk == DiskRole::kLog ? log_disk_ : data_disk_; }

  MemoryDisk& log_disk_;
  MemoryDisk& data_disk_;
  Scheduler& scheduler_;
  DiskFaults& faults_;
  std::set<std::string> hanging_;
  std::vector<View*> holding_;  // Lists the views with work blocked by Hang, in the order in which they blocked.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_MEMORY_REPLICA_DISKS_H_
