// Context holds the state that all components of one multi-group simulation run share.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_CONTEXT_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_CONTEXT_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "extras/groups/sim/goals.h"
#include "extras/groups/sim/group_record.h"
#include "extras/groups/sim/tuning.h"
#include "runtime/memory/memory_files.h"
#include "sim/process/stack_context.h"

namespace lockstep::sim::multi {

struct Context : StackContext {
  Context(World& run, Tuning given);

  void Reach(Goal goal) { ++world.counters.service[static_cast<size_t>(goal)]; }
  // Reports a violation in `group`. `node` may be kNoNode.
  void Fail(std::string property, const GroupRecord& group, NodeId node, std::string_view evidence);
  // Returns a number for a stranger or a later lineage, under which traces and reports show it. No group has that id.
  GroupId MakeAlias() { return ++last_alias; }
  // Returns the groups that clients may use and that no operator is destroying.
  std::vector<GroupRecord*> OpenGroups();
  // Returns true if `server` has lost its files in a disaster or a rollback. Operators put no new replica there.
  bool IsStricken(uint32_t server) const { return server == replaced_server || server == rolled_back_server; }
  // Returns the record of the replica that `server` has under the id `group`, or null if no such group was created.
  GroupRecord* FindRecord(GroupId group, uint32_t server);
  // Returns options with the ids that the processes have now. A process learns later changes from its peers.
  runtime::GroupSetOptions OptionsOf(uint32_t server) const;

  const Tuning tuning;
  std::map<GroupId, GroupRecord> groups;
  GroupId last_alias = 1000;
  // A stranger is a replica that has a group's id by mistake, but another kind or other founders. It has a record of
  // its own, so any Raft message between it and that group violates GroupIsolation.
  std::deque<GroupRecord> stranger_records;
  std::map<std::pair<GroupId, uint32_t>, GroupRecord*> strangers;  // The key is the group's id and the server.
  ServerSet damaged = 0;            // These servers run on files that an operator has mishandled, and will put back.
  ServerSet once_damaged = 0;       // These servers have done so at some time.
  ServerSet given_pack = 0;         // These of `damaged` have only got another pack, which must cost them no chunk.
  bool is_calm = false;             // The faults and their effects have ended.
  std::vector<NodeId> processes;    // Holds the current id of each server's process. Server n is at index n - 1.
  uint32_t rolled_back_server = 0;  // This server runs on an older copy of its files, or on an empty disk.
  bool forces_restarts = false;     // An operator has begun to restart groups by force.
  uint32_t replaced_server = 0;     // An operator repeats `replace` for this server, which moves its new replicas too.
  bool rebuilds_replicas = false;   // The processes that start from now on set the option of this name.
  bool fails_next_step = false;     // The next process that gets a step of an administrative command fails in it.
  uint64_t replicas_max = 0;        // Processes that start set this option too, unless it is 0.
  std::set<std::string> rotten_snapshots;  // Holds the content of each snapshot file after a bit of it has flipped.
  // Holds the backups that clients have asked for, by their paths. All processes can reach them.
  std::map<std::string, std::shared_ptr<runtime::MemoryDisk>> backups;
  // Maps the length and the checksum of each object that a client has written to its value in the history.
  std::map<std::pair<uint64_t, uint32_t>, uint64_t> object_values;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_CONTEXT_H_
