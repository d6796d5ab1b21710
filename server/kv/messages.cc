#include "server/kv/messages.h"

#include <utility>

namespace lockstep::kv::internal {
namespace {

using etcdserverpb::RangeRequest;
using WireCompare = etcdserverpb::Compare;

// The enumerations of types.h list their values in the same order as those of etcd's protocol.
static_assert(static_cast<int>(SortBy::kValue) == RangeRequest::VALUE);
static_assert(static_cast<int>(Relation::kNotEqual) == WireCompare::NOT_EQUAL);
static_assert(static_cast<int>(Compare::Target::kLease) == WireCompare::LEASE);

template <typename Request>
void SetKeys(const KeyRange& keys, Request& request) {
  request.set_key(keys.key());
  if (!keys.range_end().empty()) request.set_range_end(keys.range_end());
}

void EncodeCompare(Compare&& compare, WireCompare& wire) {
  SetKeys(compare.keys, wire);
  wire.set_result(static_cast<WireCompare::CompareResult>(compare.relation));
  wire.set_target(static_cast<WireCompare::CompareTarget>(compare.target));
  switch (compare.target) {
    case Compare::Target::kVersion:
      return wire.set_version(compare.number);
    case Compare::Target::kCreateRevision:
      return wire.set_create_revision(compare.number);
    case Compare::Target::kModRevision:
      return wire.set_mod_revision(compare.number);
    case Compare::Target::kValue:
      return wire.set_value(std::move(compare.value));
    case Compare::Target::kLease:
      return wire.set_lease(compare.number);
  }
}

void EncodeOp(Transaction::Op& op, etcdserverpb::RequestOp& wire) {
  if (const auto* range = std::get_if<RangeOp>(&op)) return Encode(*range, *wire.mutable_request_range());
  if (auto* put = std::get_if<PutOp>(&op)) return Encode(std::move(*put), *wire.mutable_request_put());
  if (const auto* erase = std::get_if<DeleteOp>(&op)) return Encode(*erase, *wire.mutable_request_delete_range());
  Encode(std::get<Transaction>(std::move(op)), *wire.mutable_request_txn());
}

Record TakeRecord(mvccpb::KeyValue& pair) {
  return {.key = std::move(*pair.mutable_key()),
          .value = std::move(*pair.mutable_value()),
          .create_revision = pair.create_revision(),
          .mod_revision = pair.mod_revision(),
          .version = pair.version(),
          .lease = pair.lease()};
}

std::vector<Record> TakeRecords(google::protobuf::RepeatedPtrField<mvccpb::KeyValue>& pairs) {
  std::vector<Record> records;
  records.reserve(static_cast<size_t>(pairs.size()));
  for (mvccpb::KeyValue& pair : pairs) records.push_back(TakeRecord(pair));
  return records;
}

TxnResponse::OpResponse DecodeOp(etcdserverpb::ResponseOp& op) {
  if (op.has_response_range()) return Decode(*op.mutable_response_range());
  if (op.has_response_put()) return Decode(*op.mutable_response_put());
  if (op.has_response_delete_range()) return Decode(*op.mutable_response_delete_range());
  return Decode(*op.mutable_response_txn());
}

}  // namespace

void Encode(const RangeOp& op, RangeRequest& request) {
  const RangeOptions& options = op.options;
  SetKeys(op.keys, request);
  request.set_limit(options.limit);
  request.set_revision(options.revision);
  request.set_sort_target(static_cast<RangeRequest::SortTarget>(options.sort_by));
  // Request no sort order for ascending keys, which is the default. The server can then stop scanning at the limit.
  if (options.descending || options.sort_by != SortBy::kKey) {
    request.set_sort_order(options.descending ? RangeRequest::DESCEND : RangeRequest::ASCEND);
  }
  request.set_serializable(options.serializable);
  request.set_keys_only(options.keys_only);
  request.set_count_only(options.count_only);
  request.set_min_mod_revision(options.min_mod_revision);
  request.set_max_mod_revision(options.max_mod_revision);
  request.set_min_create_revision(options.min_create_revision);
  request.set_max_create_revision(options.max_create_revision);
}

void Encode(PutOp&& op, etcdserverpb::PutRequest& request) {
  request.set_key(std::move(op.key));
  request.set_value(std::move(op.value));
  request.set_lease(op.options.lease);
  request.set_prev_kv(op.options.return_previous);
}

void Encode(const DeleteOp& op, etcdserverpb::DeleteRangeRequest& request) {
  SetKeys(op.keys, request);
  request.set_prev_kv(op.options.return_previous);
}

void Encode(Transaction&& txn, etcdserverpb::TxnRequest& request) {
  for (Compare& compare : txn.when) EncodeCompare(std::move(compare), *request.add_compare());
  for (Transaction::Op& op : txn.then) EncodeOp(op, *request.add_success());
  for (Transaction::Op& op : txn.otherwise) EncodeOp(op, *request.add_failure());
}

void Encode(const KeyRange& keys, const WatchOptions& options, etcdserverpb::WatchCreateRequest& request) {
  SetKeys(keys, request);
  request.set_start_revision(options.start_revision);
  request.set_prev_kv(options.return_previous);
  if (options.skip_puts) request.add_filters(etcdserverpb::WatchCreateRequest::NOPUT);
  if (options.skip_deletes) request.add_filters(etcdserverpb::WatchCreateRequest::NODELETE);
}

RangeResponse Decode(etcdserverpb::RangeResponse& response) {
  return {response.header().revision(), TakeRecords(*response.mutable_kvs()), response.more(), response.count()};
}

PutResponse Decode(etcdserverpb::PutResponse& response) {
  PutResponse put{.revision = response.header().revision()};
  if (response.has_prev_kv()) put.previous = TakeRecord(*response.mutable_prev_kv());
  return put;
}

DeleteResponse Decode(etcdserverpb::DeleteRangeResponse& response) {
  return {response.header().revision(), response.deleted(), TakeRecords(*response.mutable_prev_kvs())};
}

TxnResponse Decode(etcdserverpb::TxnResponse& response) {
  TxnResponse txn{.revision = response.header().revision(), .succeeded = response.succeeded()};
  for (etcdserverpb::ResponseOp& op : *response.mutable_responses()) txn.responses.push_back(DecodeOp(op));
  return txn;
}

Event Decode(mvccpb::Event& event) {
  Event decoded{.is_delete = event.type() == mvccpb::Event::DELETE, .record = TakeRecord(*event.mutable_kv())};
  if (event.has_prev_kv()) decoded.previous = TakeRecord(*event.mutable_prev_kv());
  return decoded;
}

Member Decode(const etcdserverpb::Member& member) {
  Member decoded{.id = member.id(),
                 .name = member.name(),
                 .peer_urls = {member.peerurls().begin(), member.peerurls().end()},
                 .client_urls = {member.clienturls().begin(), member.clienturls().end()},
                 .is_learner = member.islearner()};
  // Hide placeholder URLs. A member without a client port advertises a URL with port 0, because an empty URL list would
  // mean that the member has never started.
  std::erase_if(decoded.client_urls, [](const std::string& url) { return url.ends_with(":0"); });
  return decoded;
}

}  // namespace lockstep::kv::internal
