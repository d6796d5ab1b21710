// Context holds the state that all components of one multi-group simulation run share.
#ifndef LOCKSTEP_SIM_MULTI_CONTEXT_H_
#define LOCKSTEP_SIM_MULTI_CONTEXT_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/full/wires.h"
#include "sim/multi/goals.h"
#include "sim/multi/group_record.h"
#include "sim/multi/tuning.h"
#include "sim/process/task_list.h"
#include "sim/world.h"

namespace lockstep::sim::multi {

struct Context {
  explicit Context(World& run);

  void Reach(Goal goal) { ++world.counters.service[static_cast<size_t>(goal)]; }
  // Adds a line to the trace. `server` is 0 for a line that concerns no single server.
  void Log(uint32_t server, std::string_view text) const;
  // Reports a violation in `group`. `node` may be kNoNode.
  void Fail(std::string property, const GroupRecord& group, NodeId node, std::string_view evidence);
  // Returns a random duration for a fault or for a pause of the simulated operator.
  int64_t DrawDuration() { return world.choices.Between(1000, 1000 + world.scenario.fault_duration_max_micros); }
  bool has_fault(Fault fault) const { return world.scenario.fault_ppm[fault] != 0; }
  int64_t election_micros() const { return world.scenario.election_timeout_micros; }
  // Returns the groups that clients may use and that no operator is destroying.
  std::vector<GroupRecord*> OpenGroups();
  // Returns a random element of `items`, which must not be empty.
  template <typename T>
  T Pick(const std::vector<T>& items) {
    return items[world.choices.Below(items.size())];
  }

  World& world;
  const Tuning tuning;
  TaskList tasks;  // Schedules the tasks of the clients, the operator and the fault injection.
  StackWires wires;
  std::map<GroupId, GroupRecord> groups;
  std::vector<NodeId> processes;  // Holds the current id of each server's process. Server n is at index n - 1.
  uint64_t processes_started = 0;
  // If false, replicas' steps are no longer checked. It becomes false once a process has been restarted on an outdated
  // copy of its disk, because that breaks the assumptions of Raft.
  bool checks_steps = true;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_CONTEXT_H_
