// Simulated uses of the typed API's remaining operations: ranges, deletions, compaction, members and backups.
#ifndef LOCKSTEP_SIM_MEMBER_TYPED_ERRANDS_H_
#define LOCKSTEP_SIM_MEMBER_TYPED_ERRANDS_H_

#include "sim/member/fleet.h"
#include "sim/member/typed_context.h"

namespace lockstep::sim::member {

// Makes one such call, and checks its result.
void RunTypedErrand(const TypedContext& client, Fleet& fleet);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_TYPED_ERRANDS_H_
