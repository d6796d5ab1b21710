#include "server/sim/service/request_rules.h"

#include <algorithm>
#include <functional>

namespace lockstep::sim {
namespace {

using etcdserverpb::RequestOp;

// Returns true if `matches` holds for `operation`, or for an operation within it.
bool HasOperation(const RequestOp& operation, const std::function<bool(const RequestOp&)>& matches) {
  const auto has = [&matches](const RequestOp& inner) { return HasOperation(inner, matches); };
  const etcdserverpb::TxnRequest& txn = operation.request_txn();
  return matches(operation) || std::ranges::any_of(txn.success(), has) || std::ranges::any_of(txn.failure(), has);
}

// Returns true if `first` may put a key that `second` may put, or may delete if `counts_deletions` is true.
bool Collides(const RequestOp& first, const RequestOp& second, bool counts_deletions) {
  return HasOperation(first, [&](const RequestOp& put) {
    const std::string& key = put.request_put().key();
    return put.has_request_put() && HasOperation(second, [&](const RequestOp& other) {
             const etcdserverpb::DeleteRangeRequest& range = other.request_delete_range();
             const bool deletes =
                 range.range_end().empty() ? range.key() == key : range.key() <= key && key < range.range_end();
             return other.request_put().key() == key || (deletes && counts_deletions);
           });
  });
}

bool IsWellFormedBranch(const google::protobuf::RepeatedPtrField<RequestOp>& branch) {
  for (int i = 0; i < branch.size(); ++i) {
    const RequestOp& one = branch[i];
    const bool is_simple = IsWellFormed(one.request_range()) || IsWellFormed(one.request_put()) ||
                           IsWellFormed(one.request_delete_range());
    if (one.has_request_txn() ? !IsWellFormed(one.request_txn()) : !is_simple) return false;
    for (int j = 0; j < branch.size(); ++j) {
      // In etcd, a nested transaction may delete what an earlier nested transaction has put.
      const bool may_delete = i < j && one.has_request_txn() && branch[j].has_request_txn();
      if (i != j && Collides(one, branch[j], !may_delete)) return false;
    }
  }
  return true;
}

}  // namespace

bool IsWellFormed(const etcdserverpb::RangeRequest& request) { return !request.key().empty(); }

bool IsWellFormed(const etcdserverpb::PutRequest& request) {
  return !request.key().empty() && (!request.ignore_value() || request.value().empty()) &&
         (!request.ignore_lease() || request.lease() == 0);
}

bool IsWellFormed(const etcdserverpb::DeleteRangeRequest& request) { return !request.key().empty(); }

bool IsWellFormed(const etcdserverpb::TxnRequest& request) {
  return std::ranges::none_of(request.compare(), [](const auto& compare) { return compare.key().empty(); }) &&
         IsWellFormedBranch(request.success()) && IsWellFormedBranch(request.failure());
}

}  // namespace lockstep::sim
