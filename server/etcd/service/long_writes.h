// Long writes: how a write is answered whose response may hold a million keys.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_

#include <memory>

#include "kvsm/api/kv.pb.h"
#include "server/etcd/service/context.h"

namespace lockstep::runtime {

// `kept` holds the body of `reply`.
void ReplyInSlices(ServiceContext& context, kvsm::CommandKind kind, const kvsm::Reply& reply, const SharedBytes& kept,
                   const std::shared_ptr<RpcCall>& call);

// Submits a transaction without its long ranges, and reads those here afterwards (kvsm/deferred_ranges.h). False: it
// has none that can be deferred, and nothing has been done.
bool WriteAndReadLater(ServiceContext& context, const std::shared_ptr<const etcdserverpb::TxnRequest>& request,
                       const std::shared_ptr<RpcCall>& call);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
