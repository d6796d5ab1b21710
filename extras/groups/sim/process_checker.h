// ProcessChecker checks the properties of a whole process rather than of one replica. It also counts the coverage
// goals that can be detected only from the process's statistics.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_CHECKER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_CHECKER_H_

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "extras/groups/host/group_set.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/objects/object_replica.h"
#include "extras/groups/shared_log/options.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/process.h"

namespace lockstep::sim::multi {

// Returns the object store of this process's replica of `group` if that replica is running, and null otherwise.
runtime::objects::ObjectReplica* FindObjects(runtime::GroupSet& groups, GroupId group);
// Returns DataLoss unless the replica's files on `disk` have an intact copy of every chunk of its objects.
absl::Status CheckStoredChunks(const Context& context, const runtime::MemoryDisk& disk, GroupId group, NodeId replica,
                               const runtime::objects::ObjectReplica& objects);

class ProcessChecker {
 public:
  // The references outlive this object.
  ProcessChecker(Context& context, Process& process) : context_(context), process_(process) {}

  // Checks that a restarted process still has every replica that it ran before and that no operator has removed.
  void CheckStart(runtime::GroupSet& groups);
  void OnStep(GroupRecord& group, NodeId replica, const Input& input, const EffectSink& effects);
  // Call this after each task of the process. It also records in Process::cleanups() which kinds of garbage
  // collection are in progress, so that the simulator can inject crashes during them.
  void AfterTask(runtime::GroupSet& groups);

 private:
  void OnSnapshotChunk(GroupRecord& group, NodeId replica);
  void CheckStoredLogs(runtime::GroupSet& groups);
  void ObserveLog(runtime::GroupSet& groups);
  void ObserveTransport(runtime::GroupSet& groups);
  void ObserveObjects(runtime::GroupSet& groups);
  void CheckChunks(const GroupRecord& group, const State& state, const runtime::objects::ObjectReplica& objects);

  Context& context_;
  Process& process_;
  // Holds the groups that have stored a snapshot chunk since this set was last cleared. When it holds more groups
  // than may receive snapshots at once, the time of this suspected violation is added to `round_ends_`, and the set
  // is cleared.
  std::set<GroupId> round_;
  std::vector<int64_t> round_ends_;
  std::set<GroupId> audited_;    // The logs of these groups are read from the disk after the current task.
  std::set<GroupId> installed_;  // These groups have installed a snapshot whose chunks have not been read yet.
  std::set<GroupId> stepped_;    // These groups have taken a Raft step in the current scheduler task.
  // The following fields hold the statistics as of the end of the previous task.
  runtime::SharedLogStats log_;
  runtime::MultiTransportStatistics transport_;
  std::map<GroupId, runtime::objects::ObjectStatus> objects_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_PROCESS_CHECKER_H_
