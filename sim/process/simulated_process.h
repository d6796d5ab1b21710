// SimulatedProcess has the scheduler, clock, random numbers and network of one process, and injects the faults of its
// disk. A stack derives the environment of its program from it.
//
// A process can die at any file operation. At that moment its disk is cloned, and the clone is what the next process
// finds. The dead process finishes its current task on the original disk, with its network output discarded, and is
// then destroyed. So the production code needs no stack unwinding, and nothing that it does after its death has any
// effect.
#ifndef LOCKSTEP_SIM_PROCESS_SIMULATED_PROCESS_H_
#define LOCKSTEP_SIM_PROCESS_SIMULATED_PROCESS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "runtime/entropy.h"
#include "runtime/memory/memory_files.h"
#include "sim/choices.h"
#include "sim/process/process_network.h"
#include "sim/process/stack_context.h"
#include "sim/process/task_list.h"

namespace lockstep::sim {

class SimulatedProcess : public runtime::DiskFaults, public runtime::Entropy {
 public:
  // `context` outlives the process. Its clock may drift by up to `drift_ppm_max`.
  SimulatedProcess(StackContext& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk,
                   int64_t drift_ppm_max);

  // Returns a number that no other process of the run has.
  uint64_t id() const { return id_; }
  uint32_t server() const { return server_; }
  TaskList& tasks() { return tasks_; }
  ProcessNetwork& network() { return network_; }
  bool assumes_raft() const { return stack_.assumes_raft; }
  // Tells the nemesis that a node of this process has reached `moment`.
  void Announce(Moment moment) const {
    if (can_fail() && stack_.at_moment != nullptr) stack_.at_moment(server_, moment);
  }

  // ---- Faults. Each `micros` is an absolute time, and 0 ends the fault, as does the end of the process.

  // Returns false on a server outside the network, which only produces files for other servers.
  bool meets_faults() const { return server_ <= kServersMax; }
  // Decides at random whether the process starts on a full disk.
  void MaybeStartOnFullDisk();
  // Ends the faults that occur only during a start. From now on, reads may be damaged.
  void EndStartup();
  // Declares that a running process recovers from its files again.
  void BeginStartup() { is_starting_ = true; }
  void SlowDiskUntil(int64_t micros) { slow_until_ = micros; }
  // Keeps the writes and the background work that begin before `micros` from completing before it.
  void StallDiskUntil(int64_t micros) { stalled_until_ = micros; }
  // Leaves the disk almost no free space.
  virtual void FillDiskUntil(int64_t micros);
  void FailSyncsUntil(int64_t micros) { syncs_fail_until_ = micros; }
  void Kill();
  // Ends the process at its program's own wish, so no power loss follows.
  void ExitAtOnce();

  bool is_starting() const { return is_starting_; }
  bool is_dead() const { return is_dead_; }
  bool has_exited() const { return has_exited_; }
  // Returns true if the process has died of a power loss, whatever the scenario's faults.
  bool loses_power() const { return loses_power_; }
  void CutPower();
  bool has_had_io_error() const { return has_had_failed_write_ || has_had_damaged_read_; }
  // Returns true if `status` reports a kind of I/O error that this process has met.
  bool IsInjectedIoError(const absl::Status& status) const;
  bool has_had_full_disk() const { return has_had_full_disk_; }

  // Call this before destroying what runs in the process.
  virtual void BeginTeardown();
  // Call this after destroying what ran in the process. It returns the disk as the process left it, with its unsynced
  // writes.
  virtual std::shared_ptr<runtime::MemoryDisk> EndTeardown();

  // ---- Entropy and DiskFaults.

  uint64_t Draw() override;
  absl::Status OnWrite(const std::string& path, uint64_t offset, size_t size) override;
  absl::Status OnSync(const std::string& path) override;
  absl::Status OnRead(const std::string& path, uint64_t offset, std::span<char> bytes) override;
  absl::Status OnNames(const std::string& path) override;
  uint64_t capacity_bytes() override { return world_.now < full_until_ ? full_bytes_ : UINT64_MAX; }
  int64_t DelayMicros() override;
  int64_t SyncMicros() override { return world_.SyncMicros(server_); }
  void Block(int64_t micros) override { tasks_.PauseFor(micros); }

 protected:
  // Returns the fault of which the process dies just before an operation on `path`, if any. Rare kinds of operations
  // have a higher `weight`.
  virtual std::optional<Fault> DrawDeath(const std::string& path, uint32_t weight);
  // Returns true if an operation on `path` is part of a rare procedure (sim/rare_moments.h).
  virtual bool IsInRareProcedure(const std::string& path) const = 0;

  World& world_;
  const uint32_t server_;
  const uint64_t id_;
  const std::shared_ptr<runtime::MemoryDisk> disk_;
  uint64_t operations_until_death_ = 0;  // The start ends in a crash after this many file operations, unless it is 0.
  TaskList tasks_;

 private:
  bool can_fail() const { return !is_dead_ && world_.faults_on && meets_faults(); }
  void MaybeDie(const std::string& path, uint32_t weight);
  // Counts an operation of a rare procedure, and injects a repetition's fault. Returns true if the operation fails.
  bool MeetRareFault(const std::string& path);
  absl::Status FailWrite(const std::string& path);

  StackContext& stack_;
  std::shared_ptr<runtime::MemoryDisk> disk_at_death_;
  // This generator keeps ids and tokens unique when the shrinker has replaced the run's draws by zeros.
  Choices random_;
  bool is_starting_ = true;
  bool is_dead_ = false;
  bool has_exited_ = false;
  bool loses_power_ = false;
  const int64_t started_micros_ = world_.now;
  bool has_had_failed_write_ = false;
  bool has_had_damaged_read_ = false;
  bool has_had_full_disk_ = false;
  int64_t slow_until_ = 0;
  int64_t stalled_until_ = 0;
  int64_t syncs_fail_until_ = 0;
  int64_t full_until_ = 0;
  uint64_t full_bytes_ = 0;
  ProcessNetwork network_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_SIMULATED_PROCESS_H_
