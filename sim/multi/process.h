// Process provides the environment of one simulated process that hosts many groups, and injects the faults of its
// disks.
//
// A process can die at any file operation. At that moment its disk is cloned, and the clone is what the next process
// finds. The dead process finishes its current task on the original disk with a muted network, and is then destroyed.
#ifndef LOCKSTEP_SIM_MULTI_PROCESS_H_
#define LOCKSTEP_SIM_MULTI_PROCESS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/multi/environment.h"
#include "sim/multi/context.h"
#include "sim/process/process_network.h"
#include "sim/process/task_list.h"

namespace lockstep::sim::multi {

// Returns the path of `directory` on the simulated disk `disk`. All disks of a server are stored in one MemoryDisk.
// `directory` may be empty.
std::string PathOn(const Tuning& tuning, runtime::DiskRole disk, const std::string& directory);
std::string DirectoryOfReplica(const Tuning& tuning, runtime::DiskRole disk, GroupId group, NodeId replica);

class Process final : public runtime::ReplicaDisks, public runtime::Entropy {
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

  TaskList& tasks() { return tasks_; }
  runtime::Network& network() { return *handle_; }
  runtime::Files& files() { return *files_; }
  Cleanups& cleanups() { return cleanups_; }

  // ---- Faults. Each `micros` is an absolute simulated time, and 0 ends the fault.

  // Ends the faults that occur only during startup. From now on, fault injection may corrupt disk reads.
  void EndStartup();
  void SlowDiskUntil(int64_t micros) { slow_until_ = micros; }
  // Writes and background work that begin before the time `micros` do not complete before it.
  void StallDiskUntil(int64_t micros) { stalled_until_ = micros; }
  // Stalls only one replica's background work (for its state machine, snapshots and bulk data) until `micros`.
  void StallReplicaUntil(GroupId group, int64_t micros) { replicas_stalled_until_[group] = micros; }
  // Makes one or both disks almost full until the time `micros`. A restart of the process also ends this fault.
  void FillDiskUntil(int64_t micros);
  void FailSyncsUntil(int64_t micros) { syncs_fail_until_ = micros; }
  void Kill();
  bool is_dead() const { return is_dead_; }
  bool is_starting() const { return is_starting_; }
  bool has_had_io_error() const { return has_had_io_error_; }
  bool has_had_full_disk() const { return has_had_full_disk_; }

  // Kills the process and breaks its connections. Call this before destroying the objects that run in the process.
  void BeginTeardown();
  // Call this after destroying the objects that ran in the process. It returns the disk as the process left it, with
  // its unsynced writes.
  std::shared_ptr<runtime::MemoryDisk> EndTeardown();

  // ---- ReplicaDisks and Entropy.

  std::unique_ptr<runtime::Files> OpenView(runtime::DiskRole disk, const std::string& directory) override;
  absl::StatusOr<std::vector<std::string>> ListDirectories(runtime::DiskRole disk,
                                                           const std::string& directory) override;
  absl::Status RemoveTree(runtime::DiskRole disk, const std::string& directory) override;
  uint64_t Draw() override { return random_.Bits(); }

 private:
  class ViewFaults;

  runtime::DiskFaults& FaultsOfView(runtime::DiskRole disk, GroupId group);
  std::optional<Goal> FindCleanup(const std::string& path) const;
  // Decides at random whether the process crashes just before a file operation on `path`, and if so kills it.
  void MaybeDie(const std::string& path, uint32_t weight);
  bool MaybeInjectIoError(Fault fault);

  Context& context_;
  World& world_;
  const uint32_t server_;
  const std::shared_ptr<runtime::MemoryDisk> disk_;
  std::shared_ptr<runtime::MemoryDisk> disk_at_death_;
  // This separate generator is seeded by a single random choice of the run. Disk ids therefore stay unique when the
  // shrinker replaces the run's choices with zeros.
  Choices random_;
  Cleanups cleanups_;
  bool is_dead_ = false;
  bool is_starting_ = true;
  bool has_had_io_error_ = false;
  bool has_had_full_disk_ = false;
  // The process dies after this many more file operations. Zero disables the countdown.
  uint64_t operations_until_death_ = 0;
  int64_t slow_until_ = 0;
  int64_t stalled_until_ = 0;
  std::map<GroupId, int64_t> replicas_stalled_until_;
  int64_t syncs_fail_until_ = 0;
  int64_t full_until_ = 0;
  uint64_t full_bytes_ = 0;
  // Until the time `full_until_`, this says which disk is full, and nullopt means both. Afterwards it is unused.
  std::optional<runtime::DiskRole> full_disk_;
  std::map<std::pair<runtime::DiskRole, GroupId>, std::unique_ptr<ViewFaults>> view_faults_;
  TaskList tasks_;
  ProcessNetwork network_;
  const std::unique_ptr<runtime::Network> handle_;
  const std::unique_ptr<runtime::Files> files_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_PROCESS_H_
