// Process provides the environment of one simulated process that hosts many groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "extras/groups/host/environment.h"
#include "extras/groups/sim/context.h"
#include "runtime/memory/memory_files.h"
#include "sim/process/simulated_process.h"

namespace lockstep::sim::multi {

inline constexpr char kSharedLogPath[] = "main/shared-log";

// Returns the path of `directory` on the simulated disk `disk`. All disks of a server are stored in one MemoryDisk.
// `directory` may be empty.
std::string PathOn(const Tuning& tuning, runtime::DiskRole disk, const std::string& directory);
std::string DirectoryOfReplica(const Tuning& tuning, runtime::DiskRole disk, GroupId group, NodeId replica);

class Process final : public SimulatedProcess, public runtime::ReplicaDisks {
 public:
  // Cleanups says which kinds of disk space reclamation are in progress. The fault `crash-at-cleanup` uses it to
  // crash the process in the middle of a reclamation, at one of its file operations.
  struct Cleanups {
    bool rewrites_log = false;
    bool removes_replica = false;
    bool collects_packs = false;
  };

  // `context` outlives the process.
  Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk);
  ~Process() override;

  runtime::Network& sockets() { return *sockets_; }
  runtime::Files& files() { return *files_; }
  Cleanups& cleanups() { return cleanups_; }

  // Returns the groups for whose files the event loop has waited. The process's own files have the group 0.
  std::set<GroupId>& awaited_groups() { return awaited_groups_; }

  // Stalls only one replica's background work (for its state machine, snapshots and bulk data) until `micros`.
  void StallReplicaUntil(GroupId group, int64_t micros) { replicas_stalled_until_[group] = micros; }
  // Fills one of the two disks, or both.
  void FillDiskUntil(int64_t micros) override;
  // Lets one of the next file operations fail, or the process die at it, even after the faults have ended.
  void FailSoon();
  // Returns the faults of the storage for backups, which has only those of FailSoon.
  runtime::DiskFaults& backup_faults() { return *backup_faults_; }

  // ---- ReplicaDisks.

  std::unique_ptr<runtime::Files> OpenView(runtime::DiskRole disk, const std::string& directory) override;
  absl::StatusOr<std::vector<std::string>> ListDirectories(runtime::DiskRole disk,
                                                           const std::string& directory) override;
  absl::Status RemoveTree(runtime::DiskRole disk, const std::string& directory) override;

  const runtime::MemoryDisk& disk() const { return *disk_; }

 private:
  class BackupFaults;
  class ViewFaults;

  // Counts a file operation for FailSoon. Returns true if it is to fail.
  bool MeetFailure(const std::string& path);
  runtime::DiskFaults& FaultsOfView(runtime::DiskRole disk, GroupId group);
  std::optional<Goal> FindCleanup(const std::string& path) const;
  std::optional<Fault> DrawDeath(Operation operation, const std::string& path) override;
  bool IsInRareProcedure(const std::string& path) const override { return FindCleanup(path).has_value(); }

  Context& context_;
  Cleanups cleanups_;
  std::set<GroupId> awaited_groups_;
  std::map<GroupId, int64_t> replicas_stalled_until_;
  // While a disk is full, this says which one, and nullopt means both.
  std::optional<runtime::DiskRole> full_disk_;
  std::map<std::pair<runtime::DiskRole, GroupId>, std::unique_ptr<ViewFaults>> view_faults_;
  uint64_t operations_until_failure_ = 0;
  int64_t fails_until_micros_ = 0;
  const std::unique_ptr<runtime::DiskFaults> backup_faults_;
  const std::unique_ptr<runtime::Network> sockets_;
  const std::unique_ptr<runtime::Files> files_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_H_
