// These types describe processes and their replicas to an administrator.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_REPORTS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_REPORTS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "core/types.h"

namespace lockstep::runtime {

// ReplicaReport is one replica's view of itself and of its group.
struct ReplicaReport {
  uint64_t group = 0;
  NodeId id;  // `id.number` is the number of the replica's process.
  std::string kind;
  std::string trouble;       // Says why the replica cannot serve all requests. It is empty if the replica is healthy.
  bool is_working = false;   // The replica runs, and has neither stopped nor been removed from its group.
  bool is_changing = false;  // The replica is being created, restored, restarted or deleted.
  bool leads = false;
  // A majority has just confirmed that this replica leads, and its members are committed. A listing does not check
  // that.
  bool is_confirmed = false;
  bool is_moving = false;      // This replica is moving a member of its group.
  bool was_forced = false;     // A forced restart has begun at this replica.
  bool has_addresses = false;  // The group's configuration holds its members' addresses.
  Term term = 0;
  Term last_term = 0;  // The replica's log ends with an entry of this term, at `last_index`.
  Index last_index = 0;
  Index applied_index = 0;
  Index configuration_index = 0;
  std::vector<NodeId> voters;
  std::vector<NodeId> learners;
  uint64_t copied_bytes = 0;  // Counts the data that catch-ups, backups and restores have copied.
  // A listing leaves the next two fields empty. See MachineReport.
  std::vector<std::string> lost_keys;
  std::vector<std::pair<std::string, uint64_t>> metrics;
  uint64_t needed_bytes = 0;  // A copy of this replica needs this much free space for bulk data.
  // In a joint configuration, `voters` is the union of these two halves. Otherwise they are empty.
  std::vector<NodeId> incoming_voters;
  std::vector<NodeId> outgoing_voters;
  uint64_t identity = 0;      // This is the group's random identity, or 0 if the replica does not know it.
  bool is_restoring = false;  // The restore that has created this replica is not complete.
  bool is_founding = false;   // This founder has not taken part yet, because it needs all the other founders.

  // Returns true if the replica is known to have no log entry, so that deleting it loses no write.
  bool is_empty() const { return last_index == 0 && (is_working || is_restoring || is_founding); }
};

struct ProcessReport {
  std::string client_address;
  absl::Status status;  // Holds an error if the process has not answered. The remaining fields are then empty.
  NodeId id;
  std::string peer_address;
  bool has_destroyed = false;           // The process refuses the id of the group that it was asked about.
  std::vector<ReplicaReport> replicas;  // The replicas are in ascending order of their groups.
  uint64_t free_bytes = UINT64_MAX;     // This is the free space for bulk data, or UINT64_MAX if it is unknown.
  bool has_removed = false;             // The process has deleted its replica of the group that it was asked about.
  // The next three lists say what the process remembers of the whole cluster, in ascending order. A known group has
  // existed, or the program needs it.
  std::vector<uint64_t> known_groups;
  std::vector<uint64_t> destroyed_groups;
  std::vector<uint64_t> known_processes;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_REPORTS_H_
