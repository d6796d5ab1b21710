// This file builds the responses whose size depends on the state, but that are not read in slices: lists of users,
// roles, members and alarms, and the leader of an election.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_

#include <functional>
#include <memory>

#include "server/etcd/service/context.h"
#include "server/etcd/service/draft.h"

namespace lockstep::server {

// Compose writes a response from the current state, or finishes the call with an error.
using Compose = std::function<void(Draft& draft)>;

// Answers `call` with what `compose` writes. A small response is sent at once. For a larger one, `compose` runs again
// when the ResponseBudget has room. The call fails if the response exceeds the budget's limit and twice the largest
// request. The header has the current revision if `has_revision` is true, and 0 otherwise.
void ReplyWith(ServiceContext& context, const std::shared_ptr<ServiceCall>& call, Compose compose,
               bool has_revision = true);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_
