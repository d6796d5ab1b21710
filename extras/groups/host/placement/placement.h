// Placement spreads the leaders of a GroupSet's groups over the processes, and moves replicas between processes.
//
// The owner of a GroupSet constructs one Placement after GroupSet::Open, and destroys it before the GroupSet. It keeps
// nothing on disk and needs no coordinator. A process without a Placement can still win elections, but balancing never
// transfers leadership to it. All calls and callbacks happen on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_PLACEMENT_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_PLACEMENT_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "core/types.h"
#include "extras/groups/host/group_set_options.h"
#include "runtime/clock.h"
#include "runtime/driver/requests.h"
#include "runtime/entropy.h"

namespace lockstep::runtime {

class GroupSet;
class LeaderBalancer;
class ReplicaMover;
class ReplicaRebuilder;

// Returns InvalidArgument, naming the field, if a Placement cannot run with these options.
absl::Status ValidatePlacementOptions(const PlacementOptions& options);

struct ReplicaMove {
  GroupId group = 0;
  NodeId from;              // Identifies the replica that leaves the group.
  NodeId to;                // Identifies the new replica, as returned by GroupSet::AddReplica on the destination.
  std::string address;      // Holds the peer address of the process that hosts `to`.
  uint32_t voters_min = 0;  // The move is refused if it would leave fewer voters, as it may if `to` is one already.
};

// These counters start at 0 when the Placement is constructed.
struct PlacementStats {
  uint64_t leaders_given = 0;     // Counts the balancer's leadership transfers to other processes.
  uint64_t transfers_failed = 0;  // Counts the balancer's transfers that were refused or timed out.
  uint64_t unknown_notes = 0;     // Counts the messages from other balancers that were not understood.
  uint64_t moves_completed = 0;
  uint64_t rebuilds_begun = 0;  // Counts the replicas that this process has created in place of damaged ones.
};

class Placement {
 public:
  // The arguments must outlive this object, and the options must be valid.
  Placement(Scheduler& scheduler, Entropy& entropy, GroupSet& groups, const PlacementOptions& options);
  // Completes the pending MoveReplica calls with a Cancelled error.
  ~Placement();
  Placement(const Placement&) = delete;
  Placement& operator=(const Placement&) = delete;

  // Adds `move.to` as a learner, waits until it has caught up, makes it a voter if `move.from` is one, and removes
  // `move.from`, which may be the leader. Call it on the process that leads the group. `done` runs exactly once, and
  // never within the call.
  //
  // A move that fails may have taken some of its steps, none of which lowers the number of voters below that at its
  // start. Repeating the call, on whichever process leads then, resumes it, and a completed move succeeds again. To
  // abandon a move, remove `move.to` (Group::Remove).
  //
  // Errors: InvalidArgument; those of GroupSet::CheckRunning; Reason::kNotLeader, with the leader if it is known;
  // FailedPrecondition if neither replica is a member, or for `move.voters_min`; Unavailable while another move of the
  // group is pending here, or if `move.to` does not respond at the address; Aborted if it is removed meanwhile;
  // DeadlineExceeded, with the step and its last error, after `move_stall_micros` without progress.
  void MoveReplica(const ReplicaMove& move, AnswerDone done);

  // Returns true while a move of `group` is pending on this process.
  bool IsMoving(GroupId group) const;
  PlacementStats stats() const;

 private:
  const std::unique_ptr<ReplicaMover> mover_;
  const std::unique_ptr<LeaderBalancer> balancer_;     // The balancer is null if balancing is disabled.
  const std::unique_ptr<ReplicaRebuilder> rebuilder_;  // The rebuilder is null unless it is enabled.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_PLACEMENT_H_
