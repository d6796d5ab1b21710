// Builds the responses to writes that may return a very large number of keys.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_

#include <memory>

#include "kvsm/api/kv.pb.h"
#include "server/etcd/service/context.h"

namespace lockstep::runtime {

// Builds the response from `reply` over several event loop iterations and sends it. `kept` owns the bytes that
// `reply.body` points to.
void ReplyInSlices(ServiceContext& context, kvsm::CommandKind kind, const kvsm::Reply& reply, const SharedBytes& kept,
                   const std::shared_ptr<RpcCall>& call);

// Submits a transaction without its large range reads, and runs those reads on this member after the commit
// (kvsm/deferred_ranges.h). Returns false, and does nothing, if no range read can be deferred.
bool WriteAndReadLater(ServiceContext& context, const std::shared_ptr<const etcdserverpb::TxnRequest>& request,
                       const std::shared_ptr<RpcCall>& call);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
