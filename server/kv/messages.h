// Converts between the types of the key-value API and the messages of etcd's protocol.
#ifndef LOCKSTEP_SERVER_KV_MESSAGES_H_
#define LOCKSTEP_SERVER_KV_MESSAGES_H_

#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

void Encode(const RangeOp& op, etcdserverpb::RangeRequest& request);
void Encode(PutOp&& op, etcdserverpb::PutRequest& request);
void Encode(const DeleteOp& op, etcdserverpb::DeleteRangeRequest& request);
void Encode(Transaction&& txn, etcdserverpb::TxnRequest& request);
void Encode(const KeyRange& keys, const WatchOptions& options, etcdserverpb::WatchCreateRequest& request);

// The Decode functions move the keys and values out of the message.
RangeResponse Decode(etcdserverpb::RangeResponse& response);
PutResponse Decode(etcdserverpb::PutResponse& response);
DeleteResponse Decode(etcdserverpb::DeleteRangeResponse& response);
TxnResponse Decode(etcdserverpb::TxnResponse& response);
Event Decode(mvccpb::Event& event);
Member Decode(const etcdserverpb::Member& member);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_MESSAGES_H_
