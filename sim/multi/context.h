// Context holds the state that all components of one multi-group simulation run share.
#ifndef LOCKSTEP_SIM_MULTI_CONTEXT_H_
#define LOCKSTEP_SIM_MULTI_CONTEXT_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/multi/goals.h"
#include "sim/multi/group_record.h"
#include "sim/multi/tuning.h"
#include "sim/process/stack_context.h"

namespace lockstep::sim::multi {

struct Context : StackContext {
  explicit Context(World& run);

  void Reach(Goal goal) { ++world.counters.service[static_cast<size_t>(goal)]; }
  // Reports a violation in `group`. `node` may be kNoNode.
  void Fail(std::string property, const GroupRecord& group, NodeId node, std::string_view evidence);
  // Returns the groups that clients may use and that no operator is destroying.
  std::vector<GroupRecord*> OpenGroups();

  const Tuning tuning;
  std::map<GroupId, GroupRecord> groups;
  std::vector<NodeId> processes;  // Holds the current id of each server's process. Server n is at index n - 1.
  // If false, replicas' steps are no longer checked. It becomes false once a process has been restarted on an outdated
  // copy of its disk, because that breaks the assumptions of Raft.
  bool checks_steps = true;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_CONTEXT_H_
