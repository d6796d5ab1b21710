// Writes: what PutRequest, DeleteRangeRequest and TxnRequest mean.
//
// A transaction's comparisons, nested ones too, all look at the state before it; so do the checks that can refuse it.
// Once none has, its operations take effect one after the other, each seeing those before, all at one revision.
#ifndef LOCKSTEP_KVSM_TXN_H_
#define LOCKSTEP_KVSM_TXN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/encoded.h"
#include "kvsm/errors.h"
#include "kvsm/leases.h"
#include "kvsm/range_request.h"
#include "kvsm/store.h"

namespace lockstep::kvsm {

// All leave the write open: the caller ends it, if there was no error. After an error nothing has changed. Responses
// are encoded, but for their header.
//
// `bytes_max` limits the response, never the write. A write whose response would be larger takes effect in full and
// ends with kResponseOmitted, which is the one error that does not mean "nothing has changed". Its response then holds
// only `succeeded` or `deleted`. With a limit of 0, nothing is read for the sake of the response.

// Returns true if Put must wait for a load (cache_misses.h). The other writes pause by themselves.
bool PutMisses(Store& store, const etcdserverpb::PutRequest& request, bool wants_response);
// Errors: kLeaseNotFound; kKeyNotFound if what is to be kept is not there; kResponseOmitted.
Error Put(Store& store, const Leases& leases, const etcdserverpb::PutRequest& request, Encoded& response,
          size_t bytes_max);

class RangeDeletion {
 public:
  // `request` outlives it.
  RangeDeletion(const etcdserverpb::DeleteRangeRequest& request, const Work& work, size_t bytes_max)
      : request_(request), bytes_max_(bytes_max), keeps_pairs_(request.prev_kv() && bytes_max > 0), before_(work) {}
  // Goes on until `slice` is over; true: there is more to do.
  bool Step(Store& store, const Slice& slice);
  // Once it has ended. Errors: kResponseOmitted.
  Error AppendResponse(Encoded& response);

 private:
  const etcdserverpb::DeleteRangeRequest& request_;
  const size_t bytes_max_;
  bool keeps_pairs_;
  std::string next_;
  int64_t deleted_ = 0;
  Encoded before_;
};

class TxnRun {
 public:
  // `request` outlives it. `outside`: of one that only reads, as of when; nothing: it is a command.
  TxnRun(const etcdserverpb::TxnRequest& request, const Work& work, size_t bytes_max,
         std::optional<Moment> outside = std::nullopt);

  // Goes on until `slice` is over; true: there is more to do.
  bool Step(Store& store, const Leases& leases, const Slice& slice);
  // Once it has ended. Errors: those of Put; kCompacted and kFutureRev of a range. One that only reads ends with
  // kResponseTooLarge where a command ends with kResponseOmitted.
  Error error() const { return error_; }
  Encoded TakeResponse() { return std::move(response_); }
  // Returns the memory that the unfinished response takes.
  size_t bytes() const { return results_bytes_ + result_.size() + (range_.has_value() ? range_->sorting_bytes() : 0); }

 private:
  // A transaction whose branch is being found, and then what lies in that.
  struct Branching {
    const etcdserverpb::TxnRequest* request = nullptr;
    int compare = 0;
    bool holds = true;
    bool is_decided = false;
    int operation = 0;
  };
  // What is to be done, in order: the beginning of a transaction, operations, its end.
  struct Item {
    enum class Kind : uint8_t { kBegin, kOperation, kEnd };
    Kind kind = Kind::kOperation;
    bool succeeded = false;
    const etcdserverpb::RequestOp* operation = nullptr;
  };

  Moment moment(const Store& store) const { return outside_.has_value() ? *outside_ : store.Within(); }
  bool Decide(const Store& store, const Slice& slice);
  bool Compare(const Store& store, const Slice& slice, Branching& branching);
  bool Check(const Store& store, const Leases& leases, const Slice& slice);
  bool Run(Store& store, const Slice& slice);
  bool RunOperation(Store& store, const Slice& slice, const etcdserverpb::RequestOp& operation);
  bool RunRange(const Store& store, const Slice& slice, const etcdserverpb::RangeRequest& request);
  void AddResult(int number, Encoded result);
  // Adds `result_` as the result of the operation under way.
  void EndOperation(int number);
  // Returns how many more bytes the response may take.
  size_t room() const { return omits_ || results_bytes_ > bytes_max_ ? 0 : bytes_max_ - results_bytes_; }
  // Frees what has been built. From now on, only writes are run.
  void OmitResponse();

  const std::optional<Moment> outside_;
  const size_t bytes_max_;
  bool omits_;
  size_t results_bytes_ = 0;  // The sum over the operations that have ended.
  Error error_ = Error::kNone;

  std::vector<Branching> branching_;  // The one being decided is the last.
  std::vector<Item> items_;
  size_t checked_ = 0;  // Of the items, first for their puts, then for their ranges.
  size_t done_ = 0;     // Of the items.

  // Of the comparison under way.
  std::string compared_to_;
  bool compared_any_ = false;
  // Of the operation under way.
  std::optional<RangeScan> range_;
  std::optional<RangeDeletion> deletion_;
  Encoded result_;

  std::vector<Encoded> open_;  // Responses of transactions that have begun and not ended.
  Encoded response_;
};

// Whether it has only ranges.
bool IsReadOnly(const etcdserverpb::TxnRequest& request);
// Whether it may put something.
bool HasPut(const etcdserverpb::TxnRequest& request);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_TXN_H_
