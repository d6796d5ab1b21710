// RivalWatch finds the groups that were restarted by force on two processes, and thus exist twice.
//
// The two copies have no member in common, so no Raft message passes between them. Instead, a survivor's process
// regularly names its group to all processes that it knows. Within one copy, a later restart stops the earlier
// survivor (restart_fence.h), so a second running survivor always belongs to another copy.
#ifndef LOCKSTEP_RUNTIME_MULTI_RIVAL_WATCH_H_
#define LOCKSTEP_RUNTIME_MULTI_RIVAL_WATCH_H_

#include <map>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/multi/replica_table.h"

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
  void Announce();
  void OnNote(NodeId process, std::string_view note);

  const ReplicaHost& host_;
  const ReplicaTable& replicas_;
  std::map<GroupId, Rival> rivals_;
  uint64_t round_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_RIVAL_WATCH_H_
