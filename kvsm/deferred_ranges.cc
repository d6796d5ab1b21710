#include "kvsm/deferred_ranges.h"

#include <algorithm>

#include "core/check.h"
#include "kvsm/fields.h"
#include "kvsm/range_request.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using Operations = google::protobuf::RepeatedPtrField<RequestOp>;

KeyRange KeysOf(const RangeRequest& request) { return KeyRange::Of(request.key(), request.range_end()); }

bool MayChange(const RequestOp& operation, const KeyRange& range) {
  if (operation.has_request_put()) return range.Contains(operation.request_put().key());
  if (operation.has_request_delete_range()) {
    const auto& deletion = operation.request_delete_range();
    return range.Contains(deletion.key()) || KeyRange::Of(deletion.key(), deletion.range_end()).Contains(range.begin);
  }
  const auto may_change = [&range](const RequestOp& inner) { return MayChange(inner, range); };
  const TxnRequest& txn = operation.request_txn();
  return std::any_of(txn.success().begin(), txn.success().end(), may_change) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), may_change);
}

bool IsDeferrable(const Operations& operations, int at, const Work& work) {
  const RangeRequest& range = operations[at].request_range();
  if (range.revision() != 0 || IsShort(range, work.Threshold(Work::kSliceDefault))) return false;
  const auto reads = [](const RequestOp& operation) { return operation.has_request_range(); };
  const auto may_change = [&range](const RequestOp& operation) { return MayChange(operation, KeysOf(range)); };
  return std::all_of(operations.begin(), operations.begin() + at, reads) ||
         std::none_of(operations.begin() + at, operations.end(), may_change);
}

}  // namespace

std::vector<KeyRange> DeferrableRanges(const TxnRequest& request, const Work& work) {
  std::vector<KeyRange> ranges;
  for (const Operations* const operations : {&request.success(), &request.failure()}) {
    for (int at = 0; at < operations->size(); ++at) {
      if (IsDeferrable(*operations, at, work)) ranges.push_back(KeysOf(operations->Get(at).request_range()));
    }
  }
  return ranges;
}

TxnRequest WithCounts(TxnRequest request, const Work& work) {
  for (Operations* const operations : {request.mutable_success(), request.mutable_failure()}) {
    for (int at = 0; at < operations->size(); ++at) {
      if (IsDeferrable(*operations, at, work)) operations->Mutable(at)->mutable_request_range()->set_count_only(true);
    }
  }
  return request;
}

WriteResponse::WriteResponse(std::string_view body, const TxnRequest& request, const Work& work, size_t bytes_max)
    : bytes_max_(bytes_max), response_(work) {
  const Operations* operations = &request.failure();
  int at = -1;
  std::string_view left = body;
  for (Field field; TakeField(left, field); body = left) {
    if (field.number == TxnResponse::kSucceededFieldNumber && field.value != 0) operations = &request.success();
    const bool is_result = field.number == TxnResponse::kResponsesFieldNumber && ++at < operations->size();
    if (is_result && IsDeferrable(*operations, at, work)) {
      ResponseOp count;
      LOCKSTEP_CHECK(count.ParseFromArray(field.bytes.data(), static_cast<int>(field.bytes.size())));
      parts_.push_back({{}, &operations->Get(at).request_range(), count.response_range().header().revision()});
    } else {
      parts_.push_back({body.substr(0, body.size() - left.size())});
    }
  }
}

Revision WriteResponse::first_revision() const {
  Revision first = kNewest;
  for (const Part& part : parts_) first = std::min(first, part.revision);
  return first;
}

bool WriteResponse::Step(const std::shared_ptr<Machine>& machine, const Slice& slice) {
  for (; !parts_.empty() && !is_too_large(); parts_.pop_front()) {
    Part& part = parts_.front();
    while (!part.bytes.empty()) {
      if (slice.is_over()) return true;
      const std::string_view piece = part.bytes.substr(0, response_.piece_bytes());
      response_.End().append(piece);
      part.bytes.remove_prefix(piece.size());
      machine->work().SpendBytes(piece.size());
    }
    if (part.range == nullptr) continue;
    if (slice.is_over()) return true;
    if (!query_.has_value()) query_.emplace(machine, *part.range, part.revision, bytes_max_ - response_.size());
    if (query_->Step(slice)) return true;
    is_too_large_ = query_->error() == Error::kResponseTooLarge;
    if (is_too_large_) return false;
    Encoded range;
    range.AppendHeader(part.revision);
    range.Append(query_->TakeResponse());
    query_.reset();
    Encoded result;
    result.AppendField(ResponseOp::kResponseRangeFieldNumber, std::move(range));
    response_.AppendField(TxnResponse::kResponsesFieldNumber, std::move(result));
  }
  return false;
}

}  // namespace lockstep::kvsm
