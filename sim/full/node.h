// StackNode: one server that runs a runtime::Group, the same assembly that runtime::Node runs in production.
//
// Everything inside is the code that is shipped; only the seams are the run's. The node ends wherever a process can
// end: between two tasks of its event loop, or at any operation on a file. It then starts again from its files, by the
// same calls as in production. Its checks attach as the group's observer (node_checks.cc) and through GroupHooks
// (node_wrappers.h).
#ifndef LOCKSTEP_SIM_FULL_NODE_H_
#define LOCKSTEP_SIM_FULL_NODE_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/group/group.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "runtime/memory/memory_network.h"
#include "sim/disk_stall.h"
#include "sim/full/application.h"
#include "sim/full/crash_point_check.h"
#include "sim/full/disk_audit.h"
#include "sim/full/divergence_check.h"
#include "sim/full/durable_monitor.h"
#include "sim/full/former_promise_check.h"
#include "sim/full/log_time_check.h"
#include "sim/full/machine_faults.h"
#include "sim/full/member_operator.h"
#include "sim/full/outcome_check.h"
#include "sim/full/removal_check.h"
#include "sim/full/resend_check.h"
#include "sim/full/restore_watch.h"
#include "sim/full/seams.h"
#include "sim/full/stall_check.h"
#include "sim/full/version_check.h"
#include "sim/server.h"
#include "sim/wires.h"
#include "sim/world.h"

namespace lockstep::sim {

// The checks that compare what several nodes do.
struct ClusterChecks {
  ClusterChecks(World& world, const Servers& all)
      : servers(all), log_time(world), removals(world), outcomes(world), versions(world), divergence(world) {}

  const Servers& servers;
  LogTimeCheck log_time;
  RemovalCheck removals;
  OutcomeCheck outcomes;
  VersionCheck versions;
  DivergenceCheck divergence;
};

class StackNode final : public Server, private runtime::NodeObserver {
 public:
  // Server `number`, not started yet. `founding`: null for one that is no founder.
  StackNode(World& world, StackWires& wires, Application& application, ClusterChecks& checks, uint32_t number,
            const Configuration* founding);
  ~StackNode() override;

  void Start() override;
  void Crash() override;
  void Wipe() override;
  void Pause() override;
  void Resume() override;
  void Repair() override;

  // To the others a founder that waits is one that is down.
  bool up() const override { return has_driver() && !ended_; }
  bool paused() const override { return paused_; }
  NodeId id() const override { return id_; }
  uint32_t life() const override { return life_; }
  bool disk_intact() const override { return intact_; }
  bool waits_for_founders() const override { return is_founder() && !formed_; }
  bool knows_founding() const override { return is_founder() && formed_; }
  const State& state() const override { return has_driver() ? group_->state() : last_state_; }
  const Log& durable_log() const override;
  Index applied() const override { return state().applied_index; }
  uint64_t machine_hash() const override;
  Estimates estimates() const override {
    return has_driver() ? Estimates{group_->headway().latency_micros, group_->headway().timeout_micros} : Estimates{};
  }
  bool is_outdated() const override {
    return checks_.versions.IsOutdated(number_) || (replica_ != nullptr && replica_->is_outdated());
  }
  size_t open_requests() const override;

  void Handle(const QueuedEvent& event) override;
  void Operate(input::ProposeConfiguration change) override;
  void Operate(input::TransferLeadership transfer) override;
  RequestId WithdrawAny() override;
  void TakeSnapshot(Index index) override;
  void FireEarly(Event) override {}  // Nobody but its own timers can tell a driver that one has fired.

  sim::Clock& clock() override { return clock_; }
  void StallDisk(int64_t until) override;
  void SlowDisk(int64_t until) override { faults_.SlowDiskUntil(until); }
  void FillDisk(int64_t until) override;
  void SlowApply(int64_t until) override { slow_apply_until_ = until; }

  // Pauses the machine and stops its monotonic clock, as a hypervisor can. Resume ends both.
  void Suspend();
  // Requires: up().
  runtime::Group& group() { return *group_; }
  // Returns where this run of the process tells clients to connect, or an empty string if it serves none.
  std::string announced_client_address() const;

  // ---- For the atlas (atlas.h).
  // Whether its process is there, taking part or not.
  bool runs() const { return !ended_; }
  MachineFaults& faults() { return faults_; }
  runtime::MemoryDisk& disk() { return disk_; }
  const runtime::LogIdentity& identity() const { return identity_; }
  // What was durable on its disk may be so no more. With `refused_next`, a start that does not refuse is a failure.
  void LoseDisk(bool refused_next);
  // Replaces the disk by an empty one, and keeps the name. Requires: !runs().
  void EmptyDisk();
  // Whether its last start was refused, with an intact disk or not.
  bool refused() const { return refused_; }

  // ---- For another cluster (strangers.h): it is told a wrong address of a peer, until that is noticed.
  void MistakeAddress(NodeId peer, const std::string& address);
  void CorrectAddress();

  // ---- For the faults of embedding programs (embedder_faults.h).
  // Returns true if nobody sees what the process does, because it has ended or the run has failed.
  bool muted() const { return ended_ || faults_.dying() || world_.failed(); }
  bool is_durable() const { return durable_ != nullptr; }
  bool is_backing_up() const { return is_backing_up_; }
  // Keeps the state machine's thread from running until then, or until the process ends.
  void StallMachine(int64_t until) { machine_stall_.Begin(until); }
  // Installs the new release, and restarts the process if it runs.
  void Upgrade();
  // The next two require running().
  void WithGroup(const std::function<void(runtime::Group&)>& call);
  // Takes a backup on a disk of its own. If that succeeds, `written` gets the state's index and that disk.
  void BackUp(runtime::ReadLevel level, std::function<void(Index, const runtime::MemoryDisk&)> written);

 private:
  class ClientRequests;
  class Machine;
  class Sender;

  struct Open {
    Request request;
    RequestId id = 0;  // The driver's.
  };

  struct BackupDisk {
    explicit BackupDisk(runtime::DiskFaults& faults) : files(disk, clock, faults) {}
    runtime::MemoryDisk disk;
    runtime::MemoryClock clock;
    runtime::MemoryFiles files;
  };

  // node.cc: life.
  absl::Status Begin();
  runtime::GroupOptions MakeOptions() const;
  runtime::GroupHooks MakeHooks();
  void MakeReplica();
  void DetachReplica();
  void RefusedByWitness(const absl::Status& why);
  bool has_driver() const { return group_ != nullptr && group_->has_driver(); }
  bool is_founder() const { return founding_.has_value() && id_.incarnation == 0; }
  void Refuse(const absl::Status& why);
  void EndProcess();
  void RestartLater(int64_t within_micros);
  void MaybeCrashSoon();
  // After the node's code has run: whether it has ended within, or must wait.
  void Settle();

  // node_disk.cc: faults of the disk.
  absl::Status TryWrongName();
  void LosePower();
  void TearBesideVote();

  // node_events.cc: the event loop.
  // Runs code of the node. If that ends its process (ProcessExit), the node has stopped, and Settle must follow.
  void RunNodeCode(absl::FunctionRef<void()> code);
  void RunTask(const QueuedEvent& event);
  // Between two calls of a task: others may go on before this node does.
  void MayStandStill(uint32_t weight = 1);
  // What came while it stood still is to be handled now.
  void TakeBacklog();
  // A turn of the node's thread is over: what it has made for clients leaves.
  void EndTurn();

  // node_requests.cc: clients' requests.
  // Asks the driver, and checks the answer before `done` has it.
  absl::StatusOr<RequestId> Read(std::string query, runtime::ReadLevel level, runtime::AnswerDone done);
  void OperateRaw(const ConfigurationChange& change);
  void TakeRequest(uint32_t slot);
  void Answered(uint64_t number, const runtime::Answer& answer);
  void Reply(const Request& request, Answer answer, uint64_t result, NodeId leader, bool session_lost);

  // node_embedder.cc: the features that embedding programs use.
  bool stalls_machines() const { return world_.scenario.fault_ppm[Fault::kApplyStall] != 0; }
  void AddEmbedderOptions(runtime::GroupOptions& options) const;
  // Returns a callback for a stale read that is requested now. It checks the answer before `done` has it.
  runtime::AnswerDone CheckedStaleAnswer(runtime::AnswerDone done);
  void OnMachineStalled(const absl::Status& status) override;
  void OnDiverged(NodeId node, const absl::Status& why) override;
  // Returns true if one of the faults of embedding programs explains that the node stops, or does not start.
  bool IsExpectedStop(const absl::Status& why);
  // Checks the result of a start against an earlier divergence. Returns true if that has refused the start.
  bool IsRefusedAsDiverged(const absl::Status& start);

  // node_checks.cc: what the driver tells and asks.
  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;
  void OnLeading(Term term) override;
  void OnSteppingDown(Term term) override;
  void CheckActsAlone();
  void CheckNoLeaseIsOpen(const State& leader);
  void CheckNamesDurable();
  void CheckLoopMayWait(const std::string& path);
  void CheckTimers(const Input& input, const State& state);
  void NoteTimers(const EffectSink& effects);
  void OnStopped(const absl::Status& why) override;
  void OnFounding(const absl::Status& news) override;
  void OnRemoved(const absl::Status& why) override;
  void SetMemberAddresses(const Configuration& configuration);
  // `how` says how the state came about, if not by applying commands.
  void CheckState(Index index, const char* how = "");
  void CheckStateAfterBatch(Index index);
  std::string CheckSnapshot(const Snapshot& snapshot, bool begins = false);
  void CheckRestart(const DurableState& durable, const State& state);
  void CheckDisk(const Input& input, const State& state, const EffectSink& effects);
  void Book(const Input& input, const State& state, const EffectSink& effects);
  void CountTransitions(const Input& input, const EffectSink& effects);
  void MaybeTakeSnapshot(const EffectSink& effects);

  World& world_;
  StackWires& wires_;
  Application& application_;
  ClusterChecks& checks_;
  const uint32_t number_;
  const std::optional<Configuration> founding_;
  NodeId id_;
  runtime::LogIdentity identity_;
  uint32_t life_ = 0;
  bool paused_ = false;
  bool stands_still_ = false;  // Until its driver has gone on after a pause.
  bool in_task_ = false;
  bool ended_ = true;             // The process is no more, or about to be taken apart.
  bool begun_ = false;            // The driver has begun, in this life.
  bool is_serving_task_ = false;  // The driver had begun before the current task of the event loop.
  bool stopped_ = false;          // The driver has stopped: the process ends.
  bool attached_ = false;         // The replica has the driver.
  bool refused_ = false;
  NodeId misled_about_;      // Whose address it has been told wrongly.
  bool formed_ = false;      // Its disk says that it takes part.
  absl::Status begun_late_;  // How its driver's start went, where the other founders were awaited.
  bool must_refuse_ = false;
  bool has_stopped_as_diverged_ = false;  // No operator has let it start since.
  bool intact_ = true;
  bool has_known_leader_ = false;  // These four are of one life.
  bool is_diverged_ = false;
  bool is_backing_up_ = false;
  Index thrown_at_ = 0;  // Apply has thrown at this index, unless it is 0.
  int64_t slow_apply_until_ = 0;
  int64_t busy_until_ = 0;
  std::array<int64_t, 3> timers_set_at_{};  // By effect::Timer.
  uint64_t refusals_at_contact_ = 0;        // The network had refused this many connections when a leader last spoke.
  bool has_leader_resigned_ = false;
  bool has_resigned_ = false;  // The node has stepped down at a quorum check, and has known no leader since.
  Now looked_up_at_;           // When the state machine was last asked.
  sim::Clock clock_;
  runtime::MemoryDisk disk_;
  State last_state_;
  mutable Log durable_log_;
  mutable std::optional<uint64_t> durable_log_at_;  // MemoryDisk::durable_changes() when it was read.

  std::array<LaneScheduler, kLaneCount> lanes_;
  NodeClock node_clock_;
  NodeEntropy entropy_;
  MachineFaults faults_;
  DiskStall stall_;
  DiskStall machine_stall_;       // It holds back the lane of the machine's thread.
  bool is_machine_held_ = false;  // It has held back a task.
  LogAudit audit_;
  FormerPromiseCheck former_promise_;

  // Of one life, in the order in which they are made.
  std::vector<std::unique_ptr<BackupDisk>> backups_;
  std::optional<StallCheck> stall_check_;
  std::optional<CrashPointCheck> crash_points_;
  ResendCheck resend_check_;
  std::unique_ptr<runtime::MemoryFiles> files_;
  std::unique_ptr<runtime::MemoryFiles> machine_thread_;  // Its background is that, and no disk holds it up.
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<DurableMonitor> durable_;  // Of a replica that keeps its state on disk.
  std::unique_ptr<runtime::DataStore> data_store_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<runtime::MemoryHost> host_;
  std::unique_ptr<RestoreWatch> snapshots_;
  std::unique_ptr<Sender> sender_;
  std::unique_ptr<ClientRequests> client_requests_;
  std::unique_ptr<MemberOperator> operator_;
  std::unique_ptr<runtime::Group> group_;

  std::map<uint64_t, Open> open_;  // Clients' and operators' requests, by a number of their own.
  uint64_t next_open_ = 1;
  std::optional<uint32_t> last_key_;  // That a client has read.
  std::vector<QueuedEvent> backlog_;
  Role counted_role_ = Role::kFollower;
  ConfigurationEntry counted_configuration_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_NODE_H_
