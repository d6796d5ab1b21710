// RivalWatch finds the groups that exist twice after a forced restart.
//
// The two copies may have no member in common, so that no Raft message passes between them. Instead, a process
// regularly tells all processes that it knows about its restarted groups. A former member that hears the ancestry
// stops. A second running survivor belongs to an independent restart, and only an operator can choose between the two.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_RIVAL_WATCH_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_RIVAL_WATCH_H_

#include <map>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/host/replica_table.h"

namespace lockstep::runtime {

class RivalWatch {
 public:
  // The arguments outlive this object.
  RivalWatch(const ReplicaHost& host, const ReplicaTable& replicas);
  ~RivalWatch();

  // Returns an error while this process and another one both run a survivor of `group`.
  absl::Status Check(GroupId group) const;

 private:
  struct Rival {
    NodeId process;
    uint64_t round = 0;  // The rival was last heard in this round.
  };

  bool IsSurvivor(GroupId group) const;
  void Poll();
  void Announce(const std::vector<NodeId>& processes) const;
  void OnNote(NodeId process, std::string_view note);

  const ReplicaHost& host_;
  const ReplicaTable& replicas_;
  std::map<GroupId, Rival> rivals_;
  uint64_t round_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_RIVAL_WATCH_H_
