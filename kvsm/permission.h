// These functions check requests against etcd's permission rules, including those in nested transactions.
//
// They return the errors that auth.h lists.
#ifndef LOCKSTEP_KVSM_PERMISSION_H_
#define LOCKSTEP_KVSM_PERMISSION_H_

#include "kvsm/api/kv.pb.h"
#include "kvsm/auth.h"
#include "kvsm/leases.h"

namespace lockstep::kvsm {

// A request needs permission for the keys that it accesses. In addition:
// - A write that returns previous values also needs read permission.
// - Revoking a lease deletes its keys, so attaching a key to a lease requires permission to revoke that lease.
Error Permit(const Auth& auth, const Asker& asker, const etcdserverpb::RangeRequest& request);
Error Permit(const Auth& auth, const Leases& leases, const Asker& asker, const etcdserverpb::PutRequest& request);
Error Permit(const Auth& auth, const Asker& asker, const etcdserverpb::DeleteRangeRequest& request);
// Checks both branches of the transaction. Checking only the branch that runs would reveal the outcome of the
// comparisons.
Error Permit(const Auth& auth, const Leases& leases, const Asker& asker, const etcdserverpb::TxnRequest& request);
Error PermitRevoke(const Auth& auth, const Leases& leases, const Asker& asker, LeaseId lease);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_PERMISSION_H_
