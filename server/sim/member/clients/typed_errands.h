// This file exercises the typed API's ranges, deletions, compaction, backups, and the calls that administer a cluster.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_ERRANDS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_ERRANDS_H_

#include "server/sim/member/clients/typed_context.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

// Makes one randomly chosen call, and checks its result.
void RunTypedErrand(const TypedContext& client, Fleet& fleet);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_ERRANDS_H_
