// This check requires a typed watch to deliver, also to a consumer that has fallen behind.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_BACKLOG_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_BACKLOG_H_

#include <functional>

#include "server/sim/member/clients/typed_context.h"

namespace lockstep::sim::member {

// Watches a key, writes it several times, and only then reads the events. Requires: no fault is in effect.
void ReadBacklog(const TypedContext& client, const std::function<void()>& done);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_BACKLOG_H_
