// Refusals: what a member answers in place of its services.
//
// A learner, as etcd's, refuses all but its own status, snapshots and reads that may be stale. One that waits for the
// other founders refuses all but its status. And until there is a table of members, whoever asks for it waits: an empty
// one would look like a cluster of nobody.
#ifndef LOCKSTEP_SERVER_MEMBER_REFUSALS_H_
#define LOCKSTEP_SERVER_MEMBER_REFUSALS_H_

#include <functional>
#include <memory>
#include <string>

#include "server/rpc/rpc.h"

namespace lockstep::runtime {

struct Refusals {
  // Asked at each call.
  std::function<bool()> is_learner;
  std::function<std::string()> apart;  // Why this member takes no part in a cluster yet; empty: it does.
  // If there is no table of members yet, keeps `again`, to call it once there is one and unless the call has ended, and
  // returns true.
  std::function<bool(const std::shared_ptr<RpcCall>& call, std::function<void()> again)> awaits_members;
};

// Adds to `guarded` each method of `methods`, which refuses its calls while they say so.
void GuardMethods(const RpcMethods& methods, const Refusals& refusals, RpcMethods& guarded);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_REFUSALS_H_
