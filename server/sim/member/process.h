// Process is the MemberEnvironment of one simulated process.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_PROCESS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_PROCESS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "runtime/memory/memory_files.h"
#include "server/member/environment.h"
#include "server/sim/member/context.h"
#include "sim/entry_timer.h"
#include "sim/process/simulated_process.h"

namespace lockstep::sim::member {

// Returns a log line without its level, its wall-clock time and its braces.
std::string_view MessageOf(std::string_view line);

class Process final : public SimulatedProcess, public server::MemberEnvironment {
 public:
  // `context` outlives the process.
  Process(Context& context, uint32_t server, std::shared_ptr<runtime::MemoryDisk> disk);

  // Decides at random which faults this process meets during startup: a full disk, a crash, or a failed stat() call.
  // The last two can happen only until EndStartup is called. A crash is more likely if `rewrites_directory` is true,
  // because a startup that rewrites the data directory is rare.
  void DrawStartupFaults(bool rewrites_directory);
  // Sometimes lets another program listen on one of the addresses of `settings`, until this process ends. That fails a
  // start after it has opened all of its files.
  void MaybeTakePort(const server::Settings& settings);
  // Returns true if `why` names the address that MaybeTakePort has taken.
  bool IsTakenPortError(const absl::Status& why) const;
  // Checks the property SyncsBounded. Call it when the member has started.
  void CheckStartupSyncs();
  EntryTimer& entries() { return entries_; }
  bool has_failed_stat() const { return has_failed_stat_; }
  // Returns true if the event loop has read a table of the disk engine since the last call.
  bool TakeHasReadTable() { return std::exchange(has_read_table_, false); }
  // Returns true if the disk engine may keep no block, or only a few tables open.
  bool has_tiny_caches();
  void SetInstallingSnapshot(bool is_installing) { is_installing_snapshot_ = is_installing; }
  void SetLeading(bool is_leading) { is_leading_ = is_leading; }
  bool is_leading() const { return is_leading_; }
  // Declares that the directory lacks what the member has promised. It may then exchange no Raft message with a peer.
  void MarkAsForgetful() { is_intact_ = false; }
  bool is_intact() const { return is_intact_; }

  void BeginTeardown() override;
  std::shared_ptr<runtime::MemoryDisk> EndTeardown() override;

  // ---- MemberEnvironment.

  runtime::Clock& clock() override { return tasks_; }
  runtime::Scheduler& scheduler() override { return tasks_; }
  runtime::Entropy& entropy() override { return *this; }
  std::unique_ptr<server::Executor> MakeExecutor() override;
  void OnOfflineElection(const runtime::LogIdentity& node) override;
  void OnOfflineCommand(const runtime::LogIdentity& node, const std::shared_ptr<kvsm::Machine>& state,
                        const runtime::Command& command) override;
  void AddProcessMetrics(server::MetricsText& /*metrics*/) const override {}
  // Throws ProcessExit.
  [[noreturn]] void Exit() override;
  absl::StatusOr<std::unique_ptr<runtime::Files>> OpenDirectory(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<server::DirectoryLock>> LockDirectory(const std::string& path) override;
  absl::Status MakePrivate(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::StatusOr<bool> HasContent(const std::string& path) override;
  absl::Status RemoveTree(const std::string& path) override;
  void RemoveIfEmpty(const std::string& path) override { files_.RemoveDirectory(path).IgnoreError(); }
  absl::StatusOr<std::string> ReadFile(const std::string& path) override;
  absl::StatusOr<server::FileInput> OpenInput(const std::string& path) override;
  absl::Status WriteFile(const std::string& directory, const std::string& name, std::string_view content) override;
  server::HttpResponse ServeRecordingPage(const std::string& directory, const server::HttpRequest& request) override;
  absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenEngine(kvsm::DiskOptions options) override;
  absl::Status RemoveEngine(const std::string& directory) override;
  absl::StatusOr<server::PeerNetwork> OpenPeerNetwork(const server::Settings& settings,
                                                      server::SeldomLines& log) override;
  absl::StatusOr<server::ClientNetworks> OpenClientNetworks(const server::Settings& settings, server::SeldomLines& log,
                                                            server::ClientPortEvents events) override;
  absl::StatusOr<std::unique_ptr<server::RunningNode>> StartNode(const server::Settings& settings,
                                                                 const runtime::GroupOptions& options,
                                                                 const server::NodeParts& parts) override;

 private:
  bool IsInRareProcedure(const std::string& /*path*/) const override {
    return is_installing_snapshot_ || (is_starting() && rewrites_directory_);
  }
  absl::Status CreateDirectory(const std::string& path);
  const kvsm::DiskOptions& engine_options();

  Context& context_;
  EntryTimer entries_;
  bool is_leading_ = false;
  bool is_intact_ = true;
  bool rewrites_directory_ = false;
  bool is_installing_snapshot_ = false;
  bool has_failed_stat_ = false;
  bool has_read_table_ = false;
  bool is_in_executor_ = false;
  uint64_t replacements_until_death_ = 0;  // This countdown and the next are each disabled while they are 0.
  uint64_t stats_until_failure_ = 0;
  const std::shared_ptr<bool> has_engine_ended_ = std::make_shared<bool>(false);
  std::set<std::string> locked_;
  std::string taken_address_;
  std::unique_ptr<runtime::Network> other_program_;
  std::unique_ptr<runtime::Listener> other_listener_;
  runtime::MemoryFiles files_;
  std::optional<kvsm::DiskOptions> engine_options_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_PROCESS_H_
