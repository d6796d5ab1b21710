// Refuses or delays the calls that a member cannot serve in its current state.
//
// As in etcd, a learner serves only status requests, snapshots and serializable reads. A member that waits for the
// others to bootstrap the cluster serves only status requests. Requests for the member list wait until the member table
// exists, because an empty list would look like a cluster without members.
#ifndef LOCKSTEP_SERVER_MEMBER_REFUSALS_H_
#define LOCKSTEP_SERVER_MEMBER_REFUSALS_H_

#include <functional>
#include <memory>
#include <string>

#include "server/rpc/rpc.h"

namespace lockstep::server {

struct Refusals {
  // The callbacks of this struct are evaluated anew for each client RPC.
  // Returns true if this member is a learner and no observer.
  std::function<bool()> is_learner;
  // Returns why this member does not participate in a cluster yet, or an empty string if it does.
  std::function<std::string()> apart;
  // Returns false if the member table exists. Otherwise returns true, and calls `again` once the table exists,
  // unless the RPC `call` has ended by then.
  std::function<bool(const std::shared_ptr<RpcCall>& call, std::function<void()> again)> awaits_members;
};

// Adds each method of `methods` to `guarded`, wrapped in the checks of `refusals`.
void GuardMethods(const RpcMethods& methods, const Refusals& refusals, RpcMethods& guarded);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_REFUSALS_H_
