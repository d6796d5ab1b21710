// A RecoveryPlan says how to bring a cluster back from its data directories with the least loss.
#ifndef LOCKSTEP_SERVER_MEMBER_RECOVERY_PLAN_H_
#define LOCKSTEP_SERVER_MEMBER_RECOVERY_PLAN_H_

#include <cstdint>
#include <vector>

#include "server/member/inspection.h"

namespace lockstep::server {

struct RecoveryStep {
  enum class Action : uint8_t {
    kStart,
    kStartAndStop,  // A start without --force-new-cluster lets that flag take effect again.
    kForce,
    kRemove,  // Without a directory, this applies only if the member's data is lost.
    kJoin,    // Move `member/` away, add the server to the cluster, and start it as a new member.
    kPromote,
  };

  Action action = Action::kStart;
  const Inspection* directory = nullptr;
  NodeId member;            // Only kRemove uses this field.
  bool is_learner = false;  // Only kJoin uses this field.
};

// The pointers refer to the inspections from which the plan was made. Each of those has a member file.
struct RecoveryPlan {
  uint64_t cluster_id = 0;
  const Inspection* newest = nullptr;  // This is null if no stopped directory has complete data with an entry.
  // These have committed other entries than `newest`, because they have run on older copies.
  std::vector<const Inspection*> diverged;
  // These two hold the best directory of each member.
  std::vector<const Inspection*> usable;
  std::vector<const Inspection*> unusable;
  std::vector<NodeId> unseen;  // No directory of these members was inspected.
  // Without a majority, --force-new-cluster on `newest` is the only way back.
  bool has_majority = false;
  bool has_majority_with_unseen = false;
  std::vector<RecoveryStep> repair;  // These steps need a majority.
  std::vector<RecoveryStep> forced;  // These need `newest`, and that all members are stopped.
};

// Sets the refusal of each directory that another one proves to be an older copy, and returns a plan for each cluster.
std::vector<RecoveryPlan> PlanRecovery(std::vector<Inspection>& inspections);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RECOVERY_PLAN_H_
