// A typed client makes calls with every option of server/kv/types.h, and compares their responses with TypedModel.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_GENERATOR_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_GENERATOR_H_

#include "server/sim/member/clients/typed_context.h"

namespace lockstep::sim::member {

// Begins a series of generated calls on keys of its own, which ends with a watch or at the first unknown outcome.
void RunGeneratedCalls(const TypedContext& client);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_GENERATOR_H_
