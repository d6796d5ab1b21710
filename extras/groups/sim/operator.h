// Operator creates, moves, backs up, restores and destroys groups, replaces lost replicas, and makes mistakes.
//
// It never removes a replica that a group needs for a quorum or for an intact copy of its data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_OPERATOR_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_OPERATOR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "extras/groups/sim/context.h"
#include "extras/groups/sim/host.h"
#include "extras/groups/sim/procedure.h"

namespace lockstep::sim::multi {

class Operator {
 public:
  // The arguments outlive this object.
  Operator(Context& context, Hosts& hosts) : context_(context), world_(context.world), hosts_(hosts) {}

  // Each of the following begins an operator procedure on a random group, and returns false if no group is suitable.
  bool CreateGroup();
  bool DestroyGroup();
  bool MoveReplica();
  bool BackUpAndRestore();
  bool MakeMistake();
  // Lets a second operator move a voter of a group on which a procedure or a repair is under way.
  bool MoveAsRival();
  // Creates a stranger (Context::strangers), tries to join it and its namesake in any way, and deletes it. Clients
  // cannot tell two groups with one id apart, so they must be idle if the stranger `founds` a group.
  bool AddStranger(bool founds);
  // Replaces a random server's disk with an empty one. The server's process restarts with the next incarnation number.
  bool WipeServer();
  // Begins to replace the lost replicas of the groups that have no procedure in progress.
  void ReplaceLostReplicas();

  // Returns the servers without a voter of `group` that may get a new replica.
  std::vector<uint32_t> FindFreeServers(const GroupRecord& group) const;
  // Returns true if `group` can survive losing the data of `replica`, and no operator procedure is about to change
  // that.
  bool CanLose(const GroupRecord& group, NodeId replica) const;
  // Describes an unfinished step of the operator's procedures, or returns nullopt if no work is left.
  std::optional<std::string> DescribePending() const;

 private:
  static constexpr size_t kGroupsMax = 12;

  Procedure& AddGroup(const std::string& kind);
  bool IsIdle(GroupId group) const { return procedures_.at(group).is_idle() && rivals_.at(group).is_idle(); }
  // Returns the Procedure of a random group that satisfies `condition` and has no steps queued, or null.
  Procedure* PickIdle(const std::function<bool(const GroupRecord&)>& condition);
  // Returns the processes that may get a new group.
  std::vector<NodeId> FindSoundProcesses() const;
  void Replace(Procedure& procedure, NodeId replica, uint32_t server);
  // Returns true if the next procedure is to use a client instead of calls within the processes.
  bool DrawRemote() { return world_.choices.Below(3) == 2; }
  std::map<std::string, uint64_t> FindRestoredValues(const GroupRecord& restored);
  void SeedRestoredHistory(GroupRecord& restored);
  void ReuseDestroyedId(Procedure& procedure);
  void ReuseRemovedId(Procedure& procedure, NodeId founder);

  Context& context_;
  World& world_;
  Hosts& hosts_;
  std::map<GroupId, Procedure> procedures_;
  std::map<GroupId, Procedure> rivals_;      // Holds the second operator's steps.
  std::map<GroupId, ServerSet> tombstones_;  // Maps each destroyed group to the servers that must refuse its id.
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_OPERATOR_H_
