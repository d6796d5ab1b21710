// Process is the MemberEnvironment of one simulated process.
//
// A process can die at any file operation. At that moment its disk is cloned, and the clone is what the next process
// finds. The dead process finishes its current task on the original disk, with its network output discarded, and is
// then destroyed. So the production code needs no stack unwinding, and nothing that it does after its death has any
// effect.
#ifndef LOCKSTEP_SIM_MEMBER_PROCESS_H_
#define LOCKSTEP_SIM_MEMBER_PROCESS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "runtime/memory/memory_files.h"
#include "server/member/environment.h"
#include "sim/choices.h"
#include "sim/member/context.h"
#include "sim/process/process_network.h"
#include "sim/process/task_list.h"

namespace lockstep::sim::member {

class Process final : public runtime::MemberEnvironment, private runtime::DiskFaults, private runtime::Entropy {
 public:
  // `context` outlives the process.
  Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk);

  // Returns a number that no other process of the run has.
  uint64_t id() const { return id_; }
  TaskList& tasks() { return tasks_; }
  ProcessNetwork& network() { return network_; }

  // ---- Faults.

  // Decides at random which faults this process meets during startup: a full disk, a crash, or a failed stat() call.
  // The last two can happen only until EndStartup is called. A crash is more likely if `rewrites_directory` is true,
  // because a startup that rewrites the data directory is rare.
  void DrawStartupFaults(bool rewrites_directory);
  // Cancels the startup crash and the stat() failure that DrawStartupFaults scheduled, if they have not happened yet.
  // Ordinary crash injection, which can hit any file operation, is not affected.
  void EndStartup();
  void SlowDiskUntil(int64_t micros) { slow_until_ = micros; }
  // Leaves the disk almost no free space until the time `micros`. A restart also ends this fault.
  void FillDiskUntil(int64_t micros);
  void FailSyncsUntil(int64_t micros) { syncs_fail_until_ = micros; }
  void Kill();
  bool is_starting() const { return is_starting_; }
  bool is_dead() const { return is_dead_; }
  // Returns true if the process has died by calling Exit.
  bool has_exited() const { return has_exited_; }
  bool has_failed_stat() const { return has_failed_stat_; }
  bool has_had_io_error() const { return has_had_io_error_; }
  bool has_had_full_disk() const { return has_had_full_disk_; }

  // Call this before destroying what runs in the process.
  void BeginTeardown();
  // Call this after destroying what ran in the process. It returns the disk as the process left it, with its unsynced
  // writes.
  std::shared_ptr<runtime::MemoryDisk> EndTeardown();

  // ---- MemberEnvironment.

  runtime::Clock& clock() override { return tasks_; }
  runtime::Scheduler& scheduler() override { return tasks_; }
  runtime::Entropy& entropy() override { return *this; }
  std::unique_ptr<runtime::Executor> MakeExecutor() override;
  void AddProcessMetrics(runtime::MetricsText& /*metrics*/) const override {}
  // Throws ProcessExit.
  [[noreturn]] void Exit() override;
  absl::StatusOr<std::unique_ptr<runtime::Files>> OpenDirectory(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<runtime::DirectoryLock>> LockDirectory(const std::string& path) override;
  absl::Status MakePrivate(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::StatusOr<bool> HasContent(const std::string& path) override;
  absl::Status RemoveTree(const std::string& path) override;
  void RemoveIfEmpty(const std::string& path) override { files_.RemoveDirectory(path).IgnoreError(); }
  absl::StatusOr<std::string> ReadFile(const std::string& path) override;
  absl::StatusOr<runtime::BboltInput> OpenInput(const std::string& path) override;
  absl::Status WriteFile(const std::string& directory, const std::string& name, std::string_view content) override;
  runtime::HttpResponse ServeRecordingPage(const std::string& directory, const runtime::HttpRequest& request) override;
  absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenEngine(kvsm::DiskOptions options) override;
  absl::Status RemoveEngine(const std::string& directory) override;
  absl::StatusOr<runtime::PeerNetwork> OpenPeerNetwork(const runtime::Settings& settings,
                                                       runtime::SeldomLines& log) override;
  absl::StatusOr<runtime::ClientNetworks> OpenClientNetworks(const runtime::Settings& settings,
                                                             runtime::SeldomLines& log,
                                                             runtime::ClientPortEvents events) override;
  absl::StatusOr<std::unique_ptr<runtime::RunningNode>> StartNode(const runtime::Settings& settings,
                                                                  const runtime::GroupOptions& options,
                                                                  const runtime::NodeParts& parts) override;

 private:
  uint64_t Draw() override { return random_.Bits(); }
  absl::Status OnWrite(const std::string& path, uint64_t offset, size_t size) override;
  absl::Status OnSync(const std::string& path) override;
  absl::Status OnRead(const std::string& path, uint64_t offset, std::span<char> bytes) override;
  absl::Status OnNames(const std::string& /*path*/) override { return MaybeDie(8); }
  uint64_t capacity_bytes() override { return world_.now < full_until_ ? full_bytes_ : UINT64_MAX; }
  int64_t DelayMicros() override;

  // Returns true if this process runs on Fleet::stranger, a host outside the cluster under test. That host only
  // creates a data directory that belongs to a different cluster, and no faults are injected into it.
  bool is_stranger() const { return server_ > kServersMax; }
  // Decides at random whether the process dies before a file operation. It always returns OK.
  absl::Status MaybeDie(uint32_t weight);
  bool can_have_io_error() const { return !is_dead_ && !is_stranger(); }
  void InjectIoError(Fault fault);
  absl::Status CreateDirectory(const std::string& path);
  const kvsm::DiskOptions& engine_options();

  Context& context_;
  World& world_;
  const uint32_t server_;
  const uint64_t id_;
  const std::shared_ptr<runtime::MemoryDisk> disk_;
  std::shared_ptr<runtime::MemoryDisk> disk_at_death_;
  // This generator supplies the process's random numbers, and only its seed is one of the run's recorded choices. So
  // cluster ids and tokens stay unique when the shrinker replaces recorded choices by zeros.
  Choices random_;
  bool is_dead_ = false;
  bool has_exited_ = false;
  bool is_starting_ = true;
  bool has_failed_stat_ = false;
  uint64_t operations_until_death_ = 0;  // This countdown and the next two are each disabled while they are 0.
  uint64_t replacements_until_death_ = 0;
  uint64_t stats_until_failure_ = 0;
  int64_t slow_until_ = 0;
  int64_t full_until_ = 0;
  uint64_t full_bytes_ = 0;
  bool has_had_full_disk_ = false;
  int64_t syncs_fail_until_ = 0;
  bool has_had_io_error_ = false;
  const std::shared_ptr<bool> has_engine_ended_ = std::make_shared<bool>(false);
  std::set<std::string> locked_;
  TaskList tasks_;
  runtime::MemoryFiles files_;
  ProcessNetwork network_;
  std::optional<kvsm::DiskOptions> engine_options_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_PROCESS_H_
