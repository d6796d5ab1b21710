// Builds the responses to writes that may return a very large number of keys.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_

#include <memory>

#include "kvsm/api/kv.pb.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

// Returns about how many bytes a transaction that writes will return or compare, or 1 MiB if there are many.
size_t EstimateReplyBytes(ServiceContext& context, const etcdserverpb::TxnRequest& request);

// Builds the response from `reply` over several event loop iterations and sends it. `kept` owns the bytes that
// `reply.body` points to.
void ReplyInSlices(ServiceContext& context, kvsm::CommandKind kind, const kvsm::Reply& reply,
                   const runtime::SharedBytes& kept, const std::shared_ptr<ServiceCall>& call);

// Submits a transaction without its large range reads, and runs those reads on this member after the commit
// (kvsm/deferred_ranges.h). Returns false, and does nothing, if no range read can be deferred. `reply_bytes` is
// the result of EstimateReplyBytes.
bool WriteAndReadLater(ServiceContext& context, const std::shared_ptr<const etcdserverpb::TxnRequest>& request,
                       const std::shared_ptr<ServiceCall>& call, size_t reply_bytes = 0);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LONG_WRITES_H_
