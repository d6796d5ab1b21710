// ReplicaRebuilder replaces a damaged replica with a new one on the same process.
//
// A leader with a working majority keeps offering a rebuild to the process of each member that does not respond. Each
// offer causes one step there, so a rebuild needs no record of its own and survives any restart:
//
//     the replica has failed with DataLoss    delete it
//     only its tombstone is left              create an empty replica
//     a later replica runs                    accept, and the leader moves the member to that replica
//
// The notes go between processes, on the topic kMembers. A note consists of 'o' (offer) or 'a' (acceptance), the group
// (8 bytes), the incarnations of the member and of its successor (4 each), and the group's kind or the process's
// address. Numbers are little-endian. Any other note is dropped, as if it were lost.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_REBUILDER_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_REBUILDER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/replica_mover.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class ReplicaRebuilder {
 public:
  // The references must outlive this object.
  ReplicaRebuilder(Scheduler& scheduler, GroupSet& groups, ReplicaMover& mover);
  ~ReplicaRebuilder();

  uint64_t begun() const { return begun_; }

 private:
  void SendOffers();
  void Send(NodeId process, char kind, GroupId group, NodeId member, NodeId successor, std::string_view text);
  void Receive(NodeId process, std::string_view note);
  void OnOffer(NodeId leader, GroupId group, NodeId member, const std::string& kind);

  GroupSet& groups_;
  ReplicaMover& mover_;
  uint64_t begun_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_REBUILDER_H_
