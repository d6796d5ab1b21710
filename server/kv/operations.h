// This file declares the operations of the key-value API that need no state of their own. server/embed/client.h
// documents them.
#ifndef LOCKSTEP_SERVER_KV_OPERATIONS_H_
#define LOCKSTEP_SERVER_KV_OPERATIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

void Get(Caller& caller, std::string key, const GetOptions& options, int64_t deadline, Done<GetResponse> done);
void Range(Caller& caller, const RangeOp& op, int64_t deadline, Done<RangeResponse> done);
void Put(Caller& caller, PutOp op, int64_t deadline, Done<PutResponse> done);
void Delete(Caller& caller, const DeleteOp& op, int64_t deadline, Done<DeleteResponse> done);
void Txn(Caller& caller, Transaction txn, int64_t deadline, Done<TxnResponse> done);
// Runs a transaction that does no harm if it runs twice, and may therefore be retried after an unknown outcome.
void RepeatableTxn(Caller& caller, Transaction txn, int64_t deadline, Done<TxnResponse> done);
void Compact(Caller& caller, int64_t revision, int64_t deadline, Done<Empty> done);

void GrantLease(Caller& caller, int64_t ttl_seconds, int64_t deadline, Done<LeaseInfo> done);
void RenewLease(Caller& caller, LeaseId lease, int64_t deadline, Done<LeaseInfo> done);
void InspectLease(Caller& caller, LeaseId lease, int64_t deadline, Done<LeaseInfo> done);
void RevokeLease(Caller& caller, LeaseId lease, int64_t deadline, Done<Empty> done);

void ListMembers(Caller& caller, int64_t deadline, Done<std::vector<Member>> done);
void AddLearner(Caller& caller, const std::string& peer_url, int64_t deadline, Done<Member> done);
void PromoteMember(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done);
void UpdateMember(Caller& caller, uint64_t id, const std::string& peer_url, int64_t deadline, Done<Empty> done);
void RemoveMember(Caller& caller, uint64_t id, int64_t deadline, Done<Empty> done);

void WaitUntilReady(Caller& caller, int64_t deadline, Done<Empty> done);
// Creates the user root and enables authentication, unless it is enabled. Requires: the caller's user is root.
void EnableAuth(Caller& caller, const std::string& password, int64_t deadline, Done<Empty> done);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_OPERATIONS_H_
