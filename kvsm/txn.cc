#include "kvsm/txn.h"

#include <algorithm>
#include <utility>

#include "kvsm/cache_misses.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::PutRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

using Operations = google::protobuf::RepeatedPtrField<RequestOp>;

// Fields of the responses of a transaction, of its operations, and of what those hold.
constexpr int kSucceeded = 2;
constexpr int kResponses = 3;
constexpr int kRange = 1;
constexpr int kPut = 2;
constexpr int kDeleteRange = 3;
constexpr int kTxn = 4;
constexpr int kPairs = 2;
constexpr int kMore = 3;
constexpr int kCount = 4;
constexpr int kPreviousPair = 2;
constexpr int kDeleted = 2;
constexpr int kPreviousPairs = 3;

const Operations& Taken(const TxnRequest& request, bool branch) {
  return branch ? request.success() : request.failure();
}

template <typename T>
int Order(const T& a, const T& b) {
  return a < b ? -1 : (b < a ? 1 : 0);
}

// A comparison without the value for its target compares with nothing: 0, or no bytes.
bool Holds(const Compare& compare, const VersionView& version) {
  int order = 0;
  switch (compare.target()) {
    case Compare::VALUE:
      order = Order<std::string_view>(version.value, compare.value());
      break;
    case Compare::VERSION:
      order = Order(version.version, compare.version());
      break;
    case Compare::CREATE:
      order = Order(version.create_revision, compare.create_revision());
      break;
    case Compare::MOD:
      order = Order(version.mod_revision, compare.mod_revision());
      break;
    case Compare::LEASE:
      order = Order(version.lease, compare.lease());
      break;
    default:
      break;
  }
  switch (compare.result()) {
    case Compare::EQUAL:
      return order == 0;
    case Compare::NOT_EQUAL:
      return order != 0;
    case Compare::GREATER:
      return order > 0;
    case Compare::LESS:
      return order < 0;
    default:
      return true;
  }
}

bool KeepsPart(const PutRequest& request) { return request.ignore_value() || request.ignore_lease(); }

Error CheckPut(const Store& store, const Leases& leases, const PutRequest& request) {
  VersionView before;
  if (KeepsPart(request) && !store.engine().Find(request.key(), kNewest, before)) return Error::kKeyNotFound;
  if (request.lease() != 0 && leases.Find(request.lease()) == nullptr) return Error::kLeaseNotFound;
  return Error::kNone;
}

Error CheckRange(const Moment& moment, const etcdserverpb::RangeRequest& request) {
  const Revision revision = request.revision();
  if (revision > moment.revision) return Error::kFutureRev;
  return revision != 0 && revision < moment.compact_revision ? Error::kCompacted : Error::kNone;
}

// Once nothing can refuse it. A put that is to keep what an operation before it has deleted keeps nothing; requests
// with such pairs are refused before they become commands.
void PutChecked(Store& store, const PutRequest& request, bool wants_response, Encoded& response) {
  VersionView before;
  const bool wants_previous = wants_response && request.prev_kv();
  const bool looks = wants_previous || KeepsPart(request);
  const bool found = looks && store.engine().Find(request.key(), kNewest, before);
  if (wants_previous && found) response.AppendKeyValue(kPreviousPair, before);
  const LeaseId lease = request.ignore_lease() ? before.lease : request.lease();
  store.engine().work().SpendBytes(request.value().size() + response.size());
  if (request.ignore_value()) return store.Put(request.key(), std::string(before.value), lease);
  store.Put(request.key(), request.value(), lease);
}

bool AnyOperation(const TxnRequest& request, bool (*is)(const RequestOp&)) {
  return std::any_of(request.success().begin(), request.success().end(), is) ||
         std::any_of(request.failure().begin(), request.failure().end(), is);
}

}  // namespace

bool PutMisses(Store& store, const PutRequest& request, bool wants_response) {
  return store.MissesRowsOf(request.lease()) ||
         store.Misses(request.key(), KeepsPart(request) || (wants_response && request.prev_kv()));
}

Error Put(Store& store, const Leases& leases, const PutRequest& request, Encoded& response, size_t bytes_max) {
  // Of a single put the lease is looked at first.
  if (request.lease() != 0 && leases.Find(request.lease()) == nullptr) return Error::kLeaseNotFound;
  const Error error = CheckPut(store, leases, request);
  if (error != Error::kNone) return error;
  PutChecked(store, request, /*wants_response=*/bytes_max > 0, response);
  if (!request.prev_kv() || (bytes_max > 0 && response.size() <= bytes_max)) return Error::kNone;
  response.Release();
  return Error::kResponseOmitted;
}

bool RangeDeletion::Step(Store& store, const Slice& slice) {
  KeyRange range = KeyRange::Of(request_.key(), request_.range_end()).WithValues(keeps_pairs_);
  const std::string from = next_;
  if (!from.empty()) range.begin = from;
  const uint32_t changes = store.changes();
  const bool more = store.DeleteSome(
      range, slice,
      [this, &store](const VersionView& version) {
        if (!keeps_pairs_) return true;
        store.engine().work().SpendBytes(version.key.size() + version.value.size());
        before_.AppendKeyValue(kPreviousPairs, version);
        keeps_pairs_ = before_.size() <= bytes_max_;
        if (!keeps_pairs_) before_.Release();
        return true;
      },
      next_);
  deleted_ += store.changes() - changes;
  return more;
}

Error RangeDeletion::AppendResponse(Encoded& response) {
  response.AppendNumber(kDeleted, deleted_);
  if (!request_.prev_kv() || deleted_ == 0) return Error::kNone;
  if (!keeps_pairs_ || response.size() + before_.size() > bytes_max_) return Error::kResponseOmitted;
  response.Append(std::move(before_));
  return Error::kNone;
}

// ---- Transactions.

TxnRun::TxnRun(const TxnRequest& request, const Work& work, size_t bytes_max, std::optional<Moment> outside)
    : outside_(outside), bytes_max_(bytes_max), omits_(bytes_max == 0), result_(work) {
  branching_.push_back({&request});
}

bool TxnRun::Step(Store& store, const Leases& leases, const Slice& slice) {
  if (Decide(store, slice) || Check(store, leases, slice)) return true;
  return error_ == Error::kNone && Run(store, slice);
}

bool TxnRun::Decide(const Store& store, const Slice& slice) {
  while (!branching_.empty()) {
    Branching& last = branching_.back();
    const TxnRequest& request = *last.request;
    if (!last.is_decided) {
      while (last.holds && last.compare < request.compare_size()) {
        if (slice.is_over() || CacheMisses::Step(store.engine().work(), [&] { return Compare(store, slice, last); }))
          return true;
      }
      last.is_decided = true;
      items_.push_back({Item::Kind::kBegin, last.holds});
    }
    const Operations& operations = Taken(request, last.holds);
    if (last.operation == operations.size()) {
      items_.push_back({Item::Kind::kEnd});
      branching_.pop_back();
      continue;
    }
    const RequestOp& operation = operations[last.operation++];
    if (operation.has_request_txn()) {
      branching_.push_back({&operation.request_txn()});
    } else {
      items_.push_back({Item::Kind::kOperation, false, &operation});
    }
  }
  return false;
}

// It must hold for every key of its range; without any, for a key that has never been, which has no value.
bool TxnRun::Compare(const Store& store, const Slice& slice, Branching& branching) {
  const etcdserverpb::Compare& compare = branching.request->compare(branching.compare);
  KeyRange range = KeyRange::Of(compare.key(), compare.range_end()).WithValues(compare.target() == Compare::VALUE);
  const std::string from = compared_to_;
  if (!from.empty()) range.begin = from;
  const bool more = store.engine().ScanSome(
      range, moment(store).now, slice,
      [&](const VersionView& version) {
        compared_any_ = true;
        branching.holds = Holds(compare, version);
        return branching.holds;
      },
      &compared_to_);
  if (more && branching.holds) return true;
  if (!compared_any_) branching.holds = compare.target() != Compare::VALUE && Holds(compare, VersionView{});
  compared_to_.clear();
  compared_any_ = false;
  ++branching.compare;
  return false;
}

bool TxnRun::Check(const Store& store, const Leases& leases, const Slice& slice) {
  for (; error_ == Error::kNone && checked_ < 2 * items_.size(); ++checked_) {
    if (slice.is_over()) return true;
    const RequestOp* const operation = items_[checked_ % items_.size()].operation;
    if (operation == nullptr) continue;
    const bool is_first = checked_ < items_.size();
    if (is_first && operation->has_request_put()) {
      const PutRequest& put = operation->request_put();
      if (KeepsPart(put) && store.Misses(put.key(), /*wants_value=*/true)) return true;
      error_ = CheckPut(store, leases, put);
    }
    if (!is_first && operation->has_request_range()) error_ = CheckRange(moment(store), operation->request_range());
  }
  return false;
}

bool TxnRun::Run(Store& store, const Slice& slice) {
  for (; done_ < items_.size(); ++done_) {
    const Item& item = items_[done_];
    switch (item.kind) {
      case Item::Kind::kBegin:
        open_.emplace_back(store.engine().work());
        if (open_.size() > 1) open_.back().AppendField(1, std::string_view());  // A header without anything.
        open_.back().AppendNumber(kSucceeded, item.succeeded ? 1 : 0);
        break;
      case Item::Kind::kOperation:
        if (slice.is_over() || RunOperation(store, slice, *item.operation)) return true;
        break;
      case Item::Kind::kEnd:
        response_ = std::move(open_.back());
        open_.pop_back();
        if (!open_.empty()) AddResult(kTxn, std::exchange(response_, {}));
        break;
    }
  }
  if (!omits_ && response_.size() <= bytes_max_) return false;
  error_ = outside_.has_value() ? Error::kResponseTooLarge : Error::kResponseOmitted;
  response_.Release();
  response_.AppendNumber(kSucceeded, items_.front().succeeded ? 1 : 0);
  return false;
}

void TxnRun::OmitResponse() {
  omits_ = true;
  results_bytes_ = 0;
  range_.reset();
  result_.Release();
  for (Encoded& response : open_) response.Release();
}

void TxnRun::EndOperation(int number) {
  if (result_.size() > room()) return OmitResponse();
  results_bytes_ += result_.size();
  AddResult(number, result_.Release());
}

// Adds what an operation has given to the transaction that it is of.
void TxnRun::AddResult(int number, Encoded result) {
  if (omits_) return;
  Encoded operation;
  operation.AppendField(number, std::move(result));
  open_.back().AppendField(kResponses, std::move(operation));
}

bool TxnRun::RunOperation(Store& store, const Slice& slice, const RequestOp& operation) {
  if (operation.has_request_range()) {
    // A range changes nothing, and Check has found every error that it can have.
    if (!omits_ &&
        CacheMisses::Step(store.engine().work(), [&] { return RunRange(store, slice, operation.request_range()); }))
      return true;
    EndOperation(kRange);
  } else if (operation.has_request_put()) {
    if (PutMisses(store, operation.request_put(), /*wants_response=*/!omits_)) return true;
    Encoded before;
    PutChecked(store, operation.request_put(), /*wants_response=*/!omits_, before);
    result_.AppendHeader(store.Within().revision);
    result_.Append(std::move(before));
    EndOperation(kPut);
  } else if (operation.has_request_delete_range()) {
    if (!deletion_.has_value()) deletion_.emplace(operation.request_delete_range(), store.engine().work(), room());
    if (deletion_->Step(store, slice)) return true;
    result_.AppendHeader(store.Within().revision);
    if (deletion_->AppendResponse(result_) != Error::kNone) OmitResponse();
    deletion_.reset();
    EndOperation(kDeleteRange);
  } else {
    open_.back().AppendField(kResponses, std::string_view());
  }
  return false;
}

bool TxnRun::RunRange(const Store& store, const Slice& slice, const etcdserverpb::RangeRequest& request) {
  if (!range_.has_value()) {
    range_.emplace(request, room());
    range_->Begin(store, moment(store));
    result_.AppendHeader(moment(store).revision);
  }
  const auto add = [this](const VersionView& version) { result_.AppendKeyValue(kPairs, version); };
  if (range_->Step(store.engine(), slice, add)) return true;
  if (range_->is_too_large()) {
    OmitResponse();
    return false;
  }
  result_.AppendNumber(kMore, range_->more() ? 1 : 0);
  result_.AppendNumber(kCount, range_->count());
  range_.reset();
  return false;
}

bool IsReadOnly(const TxnRequest& request) {
  return !AnyOperation(request, [](const RequestOp& operation) { return !operation.has_request_range(); });
}

bool HasPut(const TxnRequest& request) {
  return AnyOperation(request, [](const RequestOp& operation) {
    return operation.has_request_put() || (operation.has_request_txn() && HasPut(operation.request_txn()));
  });
}

}  // namespace lockstep::kvsm
