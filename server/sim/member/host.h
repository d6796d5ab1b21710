// Host keeps a MemberServer running on one simulated computer.
//
// It checks the properties that concern a single member: a start or a process fails only for a reason that the
// simulator has caused, a restart loses no committed entry, and a member has the identity of the cluster that it is
// meant for.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_HOST_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_HOST_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/memory/memory_files.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/context.h"
#include "server/sim/member/operator/file_mistakes.h"
#include "server/sim/member/operator/restore_command.h"
#include "sim/process/supervisor.h"

namespace lockstep::kvsm {
class Machine;
}  // namespace lockstep::kvsm

namespace lockstep::server {
class MemberServer;
}  // namespace lockstep::server

namespace lockstep::sim::member {

class Process;

class Host final : public Supervisor {
 public:
  // Expectation says whether the operator expects the member to exit, and why.
  enum class Expectation : uint8_t {
    kNone,
    kRemoval,  // The member may exit because it has been removed.
    kRefusal,  // The member may exit for any reason, and must not become ready.
  };

  // A Guest is application code that embeds the member and runs in its process. When the process ends, the Guest is
  // destroyed before the server.
  class Guest {
   public:
    virtual ~Guest() = default;
  };

  // `context` outlives the host.
  Host(Context& context, uint32_t number);
  ~Host() override;

  // ---- The operator's actions. None may be called from code that runs in a simulated server's process.

  // Kills the process, empties the disk, and starts a member of `cluster`. If `backup` is set, the host first runs
  // the restore command on it.
  void Install(ClusterRecord& cluster, CommandLine line, std::optional<Backup> backup = std::nullopt);
  // Kills the process and empties the disk.
  void Retire();
  // Starts the member with --force-new-cluster as the only member of `cluster`. Requires: can_be_stopped().
  // If `copy` is not null, it first takes the place of the disk.
  void ForceNewCluster(ClusterRecord& cluster, std::shared_ptr<runtime::MemoryDisk> copy = nullptr);
  // Stops the next process with --force-new-cluster soon after it has started, and removes that flag.
  void InterruptRepeatedForce() { interrupts_force_ = true; }
  // Kills the process and starts the next one on `disk`. Returns the previous disk.
  std::shared_ptr<runtime::MemoryDisk> SwapDisk(std::shared_ptr<runtime::MemoryDisk> disk);
  FileMistakes& mistakes() { return mistakes_; }
  const FileMistakes& mistakes() const { return mistakes_; }
  // Sets whether the member is expected to exit, and why. The supervisor does not restart it after an expected exit.
  void Expect(Expectation expectation) { expectation_ = expectation; }
  // Changes to the command line apply from the next start on.
  CommandLine& command_line() { return line_; }
  const CommandLine& command_line() const { return line_; }
  // Calls `started` in a separate scheduler task whenever a process on this host begins to listen.
  void OnStart(std::function<void()> started) { started_callback_ = std::move(started); }
  // Calls `receiving` once, in a separate scheduler task, when the member next receives a part of a snapshot.
  void OnSnapshotArriving(std::function<void()> receiving) { receiving_callback_ = std::move(receiving); }

  // ---- Access for application code that embeds the member as a library.

  // Returns the server, which need not have started yet, or null if no process runs one.
  const server::MemberServer* server() const;
  // SetGuest attaches application code (a Guest) to the member's process, and guest returns it, or null if none is
  // attached. Both require that server() is not null.
  void SetGuest(std::unique_ptr<Guest> guest);
  Guest* guest() const;
  bool has_guest() const { return guest() != nullptr; }

  // ---- Supervisor.

  bool can_be_stopped() const override { return process_ != nullptr && !mistakes_.damage().has_value(); }
  bool needs_steady_clock() const override { return has_guest(); }
  bool Leads() override { return state() != nullptr && state()->role == Role::kLeader; }
  void Shutdown() override;
  void RunNextTask() override;

  // ---- Status.

  // Returns the cluster of the installed member, or null if the host is unused.
  ClusterRecord* cluster() const { return cluster_; }
  // Returns a number that changes whenever the member's data directory is replaced or its cluster changes.
  uint64_t generation() const { return generation_; }
  // Returns null if no process runs.
  Process* process() const;
  // state() and store() return null unless a member has started.
  const State* state() const;
  std::shared_ptr<kvsm::Machine> store() const;
  bool is_listening() const { return state() != nullptr && !is_stopping_; }
  bool is_ready() const { return is_ready_; }
  // Returns true if a process has become ready since the last Install or ForceNewCluster.
  bool was_ready() const { return was_ready_; }
  bool has_exited_as_expected() const { return has_exited_as_expected_; }
  Expectation expectation() const { return expectation_; }
  // Returns true if the directory may lack what the member has promised, so that the member must not take part.
  bool is_forgetful() const { return expectation_ == Expectation::kRefusal || mistakes_.has_older_log(); }
  // Returns true if the last successful start had --force-new-cluster. The next start would then ignore that flag.
  bool was_started_with_force() const { return was_started_with_force_; }
  // Returns true if it had, or if a full disk may have kept each later start from recording that the flag is gone.
  bool may_ignore_force() const { return may_ignore_force_; }
  // Returns the member's Raft id. Requires: was_ready().
  NodeId node_id() const { return node_id_; }
  // Returns an index up to which all entries are committed, and durable in this member's log.
  Index stable_index() const { return stable_index_; }

 private:
  struct Program;

  void Start() override;
  void StopProgram() override;
  bool OnEnded(bool has_crashed) override;
  void MoveRestoredMember();
  void RunServer();
  void OnStarted();
  void OnForceRepeated();
  void OnReady();
  void CheckSessionsEnded();
  void CheckRaisedAbove(const Issued& issued);
  void OnFailure(const absl::Status& why);
  void CheckIdentity(uint64_t cluster_id);
  void MaybeLinger();
  void Observe();
  void CheckRetention(std::string_view log_line);
  void CheckVersion();
  void Fail(std::string property, std::string evidence);

  Context& context_;
  std::function<void()> started_callback_;
  std::optional<Issued> issued_before_start_;  // This is set if the only voter has started with the flag again.
  std::function<void()> receiving_callback_;
  uint64_t generation_ = 0;

  // These fields describe the member that Install has set up on this host, whether or not it is running.
  ClusterRecord* cluster_ = nullptr;
  CommandLine line_;
  RestoreCommand restore_;
  FileMistakes mistakes_;
  // This is what the last member has left if an operator deletes only its `member/`, as etcd's runbooks do.
  runtime::MemoryDisk leftovers_;
  Expectation expectation_ = Expectation::kNone;
  bool has_exited_as_expected_ = false;
  std::optional<bool> used_disk_engine_;  // The first successful start sets this.
  bool was_ready_ = false;
  bool is_forcing_ = false;
  bool was_started_with_force_ = false;
  bool may_ignore_force_ = false;
  bool interrupts_force_ = false;
  std::vector<int64_t> last_sessions_;  // The last process that had the forced flag has ended with these sessions.
  NodeId node_id_;
  Index stable_index_ = 0;
  int64_t stable_revision_ = 0;
  int64_t stable_zxid_ = 0;

  // These fields describe the current process.
  std::unique_ptr<Program> program_;
  size_t forced_out_count_ = 0;  // Holds the size of ClusterRecord::forced_out_sessions when the process had started.
  bool is_ready_ = false;
  bool is_stopping_ = false;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_HOST_H_
