// These functions say naively which requests of the KV service etcd refuses for their form alone.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_RULES_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_RULES_H_

#include "kvsm/api/kv.pb.h"

namespace lockstep::sim {

bool IsWellFormed(const etcdserverpb::RangeRequest& request);
bool IsWellFormed(const etcdserverpb::PutRequest& request);
bool IsWellFormed(const etcdserverpb::DeleteRangeRequest& request);
bool IsWellFormed(const etcdserverpb::TxnRequest& request);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_RULES_H_
