// This file exercises the typed API's locks, elections and leases.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_LEASES_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_LEASES_H_

#include "server/sim/member/clients/typed_context.h"

namespace lockstep::sim::member {

// Acquires the cluster's lock, holds it for a while, and releases it. No two clients may believe that they hold it at
// once, fencing tokens must grow, and a holder that has released the lock must not be able to write under it.
void UseLock(const TypedContext& client, kv::LeaseId shared_lease = 0);

// Takes and releases a lock `rounds` times, and then calls `done`. No attempt may time out, so the faults must be over.
void TakeTurns(const TypedContext& client, int rounds, const std::function<void()>& done);

// Asks for that lock several times with a lease that outlasts the run, gives up at any moment, and then calls `done`.
// No attempt may leave a key behind, because TakeTurns would wait for it.
void AbandonTurns(const TypedContext& client, const std::function<void()>& done);

// Waits until some client holds the distributed lock that UseLock acquires, as the observer of an election does.
void ObserveElection(const TypedContext& client);

// Grants a lease, keeps it alive for a while, and revokes it. The lease must exist while the client considers it valid.
// Sometimes two contenders for the lock share the lease.
void UseLease(const TypedContext& client);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_LEASES_H_
