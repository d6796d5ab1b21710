// This header keeps a takeover (GroupOptions::former) from creating a second cluster beside one that still runs.
#ifndef LOCKSTEP_RUNTIME_NODE_FORMER_MEMBERS_H_
#define LOCKSTEP_RUNTIME_NODE_FORMER_MEMBERS_H_

#include "absl/status/status.h"
#include "runtime/group/group_options.h"
#include "runtime/network.h"
#include "runtime/posix/event_loop.h"

namespace lockstep::runtime {

// Calls each of `options.addresses`, and runs `loop` until all have answered, for at most three election timeouts.
// Requires: `options.former` is set, and nothing but `network` uses `loop`. Errors: FailedPrecondition if a member of
// the former cluster answers. Its handshake does not say whether it has a leader.
absl::Status CheckFormerMembersStopped(EventLoop& loop, Network& network, const GroupOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_FORMER_MEMBERS_H_
