// Creates an in-process client for a member that runs on the same thread.
#ifndef LOCKSTEP_SERVER_KV_LOCAL_CLIENT_H_
#define LOCKSTEP_SERVER_KV_LOCAL_CLIENT_H_

#include <memory>

#include "server/kv/client_core.h"
#include "server/member/environment.h"
#include "server/member/member_server.h"

namespace lockstep::kv::internal {

// `env` and `server` must outlive the result. Calls wait until the server has started.
std::unique_ptr<ClientCore> MakeLocalClient(server::MemberEnvironment& env, const server::MemberServer& server,
                                            const Credentials& credentials);

// Waits until `server` has caught up with a leader that a majority follows now. `caller` is that of its local client.
void AwaitMajority(Caller& caller, const server::MemberServer& server, int64_t deadline, Done<Empty> done);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_LOCAL_CLIENT_H_
