// Recovery checks what must happen once the faults have ended, in phases that run one after the other.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_RECOVERY_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_RECOVERY_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "extras/groups/sim/admin_command.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/host.h"
#include "extras/groups/sim/nemesis.h"
#include "extras/groups/sim/operator.h"
#include "extras/groups/sim/workload.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::multi {

class Recovery {
 public:
  // All arguments outlive this object.
  Recovery(Context& context, Hosts& hosts, Operator& person, Workload& workload, Nemesis& nemesis);

  // Runs the checks that must pass once fault injection has ended, one after the other. Stops at the first violation.
  void Run();
  // Plays the fault phase of a calm run, and checks each of its quiet periods.
  void RunDisturbances();
  LoadComparison& load() { return load_; }

 private:
  // A Condition returns an empty string if it holds, and otherwise describes what is wrong.
  using Condition = std::function<std::string()>;

  // Runs the simulation until all actions and waits queued in `steps_` have completed, or for `bound_micros`.
  void RunSteps(int64_t bound_micros);
  // Does the same, and reports a violation of `property` if a step is left.
  bool Finish(const char* property, int64_t bound_micros);
  bool Finish(const char* property) { return Finish(property, world_.scenario.liveness_bound_micros); }
  void Await(const std::string& what, Condition condition);
  void AwaitOnAllHosts(const std::string& what, std::string (*find)(const Context&, Host&));
  // Returns a callback that ends the current attempt of a step. It records any error, and calls `done`.
  runtime::Completion Conclude(StepQueue::Done done);
  void PlanWriteAndRead(GroupRecord& group);

  bool ServeWithoutServer();
  bool ServeUnderLoad();
  bool CompareLoad();
  // Waits until every voter has what was committed at the time of the call, while the clients go on.
  bool KeepLoadUntilLevel();
  bool CatchUpUnderLoad();
  // Slows the disk of `host` down, and returns the mean time from a write's start until its replica has stored it.
  int64_t MeasureSlowReplica(Host& host, GroupRecord& group);
  int BeginRound(const LoadComparison::Done& done);
  bool RefuseNamesake();
  bool Settle();
  bool Serve();
  bool RepairRottenPacks();
  void PlanReadsWithoutPeers(Host& host, const GroupRecord& group);
  bool ReadObjectsOnAllReplicas();
  bool ReturnSpace();
  bool TransferOverSlowLinks();
  bool ServeBesideStalledGroup();

  // The following methods are defined in limit_trials.cc. They require a calm run whose objects have been deleted.
  bool TryObjectLimit();
  bool TryReplicaLimit();
  void Expect(const std::string& call, absl::StatusCode expected, std::function<void(runtime::Completion)> attempt);

  // The following methods are defined in rollback.cc.
  bool RefuseOlderCopy(const OlderCopy& copy);
  bool RollBack(Host& host, const runtime::MemoryDisk& older);
  void RecreateReplicas(Host& host);
  void ReplaceOlderReplicas(const Host& host, bool replaces);

  // The following methods are defined in disasters.cc.
  bool SurviveDisaster();
  int64_t Relapse(bool has_users);
  void AwaitEndOfRelapse();
  bool FinishRepair(const char* property, int64_t relapse_micros);
  void ReplaceProcess(Host& host);
  void RebuildReplicas(Host& host);
  void ForceRestart(Host& host);
  void ReplaceFormerMembers(GroupRecord& group, NodeId survivor);
  bool LeaveBehind(GroupRecord& group, Host& survivor);
  void ServeOldAndNewClients(GroupRecord& group);
  void StopFormerMembersWithoutSurvivor(GroupRecord& group, Host& survivor);
  void AwaitFormerMembers(const GroupRecord& group, const Host& survivor);
  void DeleteSurvivor(GroupRecord& group, Host& host);
  void ReadOffline(Host& host);
  void Administer(const std::string& what, const AdminCommand::Call& call);
  // Repeats a command on `group` until it succeeds, or an operator destroys the group.
  void Administer(const std::string& what, const GroupRecord& group, std::function<client::Plan()> make_plan);
  void AwaitVoters(GroupRecord& group, NodeId gone);

  // The following methods are defined in lost_chunks.cc.
  bool SurviveLostChunks();
  bool ServeWithLostChunks(GroupRecord& group, Host& survivor);
  void PlanCrashInForcedRestart(const GroupRecord& group, Host& survivor);
  void PlanDeletion(const GroupRecord& group, Host& survivor, const std::function<std::string()>& find_key);

  std::string FindUnsettled();
  std::string FindLaggard();
  std::string FindImbalance();
  absl::Status Scrub(Host& host, const GroupRecord& group, uint64_t passes);
  void ReadLocally(Host& host, const GroupRecord& group, uint32_t key, runtime::Completion done);
  void Flood(Host& host, const GroupRecord& group);

  Context& context_;
  World& world_;
  Hosts& hosts_;
  Operator& operator_;
  Workload& workload_;
  Nemesis& nemesis_;
  StepQueue steps_;
  LoadComparison load_{world_,
                       {[this] { context_.RunNextTask(); },
                        [this](bool, const LoadComparison::Done& done) { return BeginRound(done); }}};
  AdminCommand command_{context_};
  std::optional<ClientProcess> recent_writer_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_RECOVERY_H_
