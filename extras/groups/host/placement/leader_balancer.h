// LeaderBalancer evens out the numbers of leaders among the processes that share groups.
//
//     process with 9 leaders  --- report: 9 ----------------->  process with 3 leaders
//                             <-- request: 3, groups 7 and 8 --
//                             --- leadership transfers ------>
//
// The receiving process requests the transfers, because only it knows which of its replicas are healthy and how many
// leaders it is taking from others. The sender checks the request against its current count. Each transfer requires a
// difference of at least two, so it lowers the sum of the squared counts, and a stable cluster converges. The
// balancer's messages (notes) may be lost or late.
//
// A note consists of a version (1 byte, value 1), the sender's number of leaders (8 bytes) and the requested groups
// (8 bytes each), in little-endian order. A report requests none. The transport checksums it.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_LEADER_BALANCER_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_LEADER_BALANCER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/placement.h"
#include "extras/groups/host/placement/replica_mover.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class LeaderBalancer {
 public:
  // The references must outlive this object.
  LeaderBalancer(Scheduler& scheduler, Entropy& entropy, GroupSet& groups, const ReplicaMover& mover,
                 const PlacementOptions& options);
  ~LeaderBalancer();

  const PlacementStats& stats() const { return stats_; }

 private:
  // Maps each other process to the groups that it leads and that this process could lead.
  using Candidates = std::map<NodeId, std::vector<GroupId>>;
  struct Report {
    uint64_t leaders = 0;
    // Holds the number of this process's balancing round in which the peer reported how many groups it leads.
    uint64_t round = 0;
  };

  void ScheduleRound();
  void Round();
  void Request(uint64_t leaders, Candidates candidates);
  void Send(NodeId process, uint64_t leaders, const std::vector<GroupId>& requested);
  void Receive(NodeId process, std::string_view note);
  // Counts the groups that this process leads, excluding those whose leadership it is transferring away.
  uint64_t CountLeaders();
  // Starts a leadership transfer to `process` and returns true, if that process's replica of the group can take over
  // promptly.
  bool Give(GroupId id, NodeId process);

  Entropy& entropy_;
  GroupSet& groups_;
  const ReplicaMover& mover_;
  const PlacementOptions options_;
  PlacementStats stats_;
  uint64_t round_ = 0;
  uint64_t slow_until_round_ = 0;  // Before this round, this process requests nothing, because its disk was slow.
  std::map<NodeId, Report> reports_;
  // Maps each group to the balancing round in which this process last asked to become its leader.
  std::map<GroupId, uint64_t> requested_;
  std::set<GroupId> giving_;  // Holds the groups whose outgoing leadership transfer is pending.
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_LEADER_BALANCER_H_
