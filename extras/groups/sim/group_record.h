// GroupRecord holds what the simulator knows about one group, independently of the processes that host it.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_GROUP_RECORD_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_GROUP_RECORD_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/configuration.h"
#include "extras/groups/host/group_set_options.h"
#include "sim/history.h"
#include "sim/links.h"
#include "sim/process/step_checker.h"

namespace lockstep::sim::multi {

using runtime::GroupId;

// MakeCheckedMachine accepts these kinds of state machine.
inline constexpr char kRegistersKind[] = "registers";
inline constexpr char kThreadedRegistersKind[] = "registers on a worker";
inline constexpr char kObjectsKind[] = "objects";

// Returns the name of the register or stored object with the number `key`.
inline std::string KeyName(uint32_t key) { return "key" + std::to_string(key); }

struct ReplicaRecord {
  bool has_started = false;  // The replica has run, so its creation is durable.
  bool may_go = false;       // An operator has begun to remove the replica from its group or its process.
  // The replica may be deleted even while it is a voter, because it has failed or an operator uses force.
  bool is_expendable = false;
  bool is_removed = false;  // The replica's process has reported that its removal is durable.
  bool is_lost = false;     // The replica's data is gone or unusable, and an operator must replace it.
  // The replica has started on a snapshot with this index, which an operator has copied without its chunks.
  Index copied_snapshot = 0;
  bool is_damaged = false;  // A bit has been flipped in one of the replica's files.
  bool has_thrown = false;  // The replica's state machine has thrown an injected exception.
  // To install the snapshot at this index on a full disk, the replica may drop the chunks that this snapshot lacks.
  Index makes_room_for = 0;
  size_t lineage = 0;  // This is an index into GroupRecord::lineages. It is valid once the replica has started.
  Term term = 0;       // The replica had this term after its last step.
  // This is set from a rollback of the replica's disk to its next start. Its peers know that it had the log up to this
  // index, which is 0 if the replica had been removed.
  std::optional<Index> needed_index;
};

struct GroupRecord {
  // Returns the checks of the lineage that serves the clients.
  GroupChecks& checks() { return lineages[serving]; }
  const GroupChecks& checks() const { return lineages[serving]; }
  bool stores_objects() const { return kind == kObjectsKind; }
  bool is_serving() const { return is_open && !is_destroyed; }
  bool may_change_members() const { return is_serving() && !is_being_repaired; }
  std::vector<NodeId> ListVoters() const { return {voters.begin(), voters.end()}; }
  // Returns the one of `voters` on `server`, or kNoNode.
  NodeId VoterOn(uint32_t server) const {
    const auto voter = std::ranges::find(voters, server, &NodeId::number);
    return voter == voters.end() ? kNoNode : *voter;
  }
  // Returns true if the leader's latest configuration is committed and not joint. A deposed leader may be out of date,
  // so the configuration must also be as new as the last one that the monitor has seen committed.
  bool IsSettled(const State& leader) const {
    const ConfigurationEntry& newest = leader.log.configuration();
    return newest.index <= leader.commit_index && newest.index >= checks().monitor.committed_configuration_index() &&
           !newest.configuration.joint();
  }

  GroupId id = 0;
  // A lineage is a set of replicas that follow the Raft protocol together, and exchange no Raft message with others.
  // The survivor of a forced restart begins a new one, and so does a replica that has lost entries by a rollback.
  std::deque<GroupChecks> lineages{1};
  size_t serving = 0;
  std::string kind;
  bool is_idle = false;  // Clients write to an idle group once, and then leave it alone until the faults end.
  bool is_written = false;
  bool is_awaited = false;  // A check waits for writes, so clients must not spend all their time on other groups.
  const GroupRecord* origin = nullptr;  // The group was restored from a backup of this one.
  // The group's first replica has started with a snapshot up to `first_snapshot_index`, and a log up to the other.
  Index first_snapshot_index = 0;
  std::optional<Index> first_last_index;
  bool is_open = false;       // Clients may use the group.
  bool is_destroyed = false;  // An operator has begun to destroy the group.
  Configuration founders;
  NodeSet voters;  // These are the voters as of the operator's last completed procedure.
  std::map<NodeId, ReplicaRecord> replicas;
  ConfigurationEntry committed;  // This is the latest configuration that the serving lineage has committed.
  // Commands are moving voters from or to these servers. A command names a server, so it may move any replica there,
  // and replaces its own new replica if that fails or a later leader has overwritten its addition.
  ServerSet commanded_servers = 0;
  // A disaster or a rollback has struck the group, or its leaders rebuild failed replicas. Only that repair and a
  // second operator change its members meanwhile.
  bool is_being_repaired = false;

  History history{0};
  // For a group that stores registers, holds the executed commands by log index. For one that stores objects, holds the
  // listing of all objects after each batch of commands.
  std::map<Index, std::string> executed;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_GROUP_RECORD_H_
