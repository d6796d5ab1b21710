// A Plan derives the next step of an administrative call from a fresh survey of its group. Nothing records a call's
// progress except the group itself, so any client can repeat or continue it. Plans do no I/O.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_PLANS_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_PLANS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/client/admin/survey.h"
#include "extras/groups/host/admin/admin_protocol.h"
#include "runtime/remedy.h"

namespace lockstep::client {

struct Decision {
  std::optional<absl::Status> result;  // If this is set, the call ends.
  // Says what the call does or waits for. A text that the call has not had before counts as progress.
  std::string activity;
  std::optional<runtime::AdminRequest> step;  // The request goes to `step->process`, unless an earlier one is pending.
  bool is_last = false;                       // The call ends when the step has succeeded.
  runtime::Remedy remedy;                     // This applies if the step fails, or the activity makes no progress.
};

using Plan = std::function<Decision(const Survey&)>;

// GroupAdmin (extras/groups/client/group_admin.h) describes the calls that these plans carry out.
Plan PlanCreate(std::string kind, std::vector<uint32_t> processes);
Plan PlanDestroy();
// If `from` is 0, the plan only adds a voter.
Plan PlanMove(uint32_t from, uint32_t to, uint32_t voters);
Plan PlanRemove(uint32_t process, uint32_t voters);
Plan PlanForceRestart(uint32_t survivor);
Plan PlanBackup(std::string name, uint32_t process, bool is_stale);
Plan PlanRestore(std::string kind, std::string name, uint64_t source, uint32_t process);

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_PLANS_H_
