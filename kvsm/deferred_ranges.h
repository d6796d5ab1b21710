// Deferred ranges: long reads of a transaction that also writes, taken out of the log's order.
//
//     asked:    get [a, z)     put k         In the log a million keys would be read by every member, while all later
//     logged:   count [a, z)   put k         writes wait. A count is short, needs the same permission, and tells at
//     later:    get [a, z) as of the count   which revision the member that was asked is to read the keys.
//
// A revision shows the state before a transaction or after it, nothing in between. So a range is deferred only if no
// write comes before it, or none behind it touches its keys.
#ifndef LOCKSTEP_KVSM_DEFERRED_RANGES_H_
#define LOCKSTEP_KVSM_DEFERRED_RANGES_H_

#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/encoded.h"
#include "kvsm/machine.h"
#include "kvsm/query.h"

namespace lockstep::kvsm {

// Those of both branches that may be long, and can be deferred. The thresholds of `work` say which pages are long, so
// all calls for one request need the same thresholds.
std::vector<KeyRange> DeferrableRanges(const etcdserverpb::TxnRequest& request, const Work& work = {});
// `request` with a count in the place of each of them.
etcdserverpb::TxnRequest WithCounts(etcdserverpb::TxnRequest request, const Work& work = {});

// Makes the response to a write from the body of its reply, in slices.
class WriteResponse {
 public:
  // A copy of `body`. What the arguments refer to outlives it.
  WriteResponse(std::string_view body, const Work& work) : parts_{{body}}, response_(work) {}
  // `body` answers WithCounts(request); the response answers `request`, and is limited to `bytes_max`.
  WriteResponse(std::string_view body, const etcdserverpb::TxnRequest& request, const Work& work, size_t bytes_max);

  // The earliest at which keys are still to be read; kNewest: none are.
  Revision first_revision() const;
  // Goes on until `slice` is over; true: there is more to do. Requires: `machine` is the same each time, has applied
  // the write, and keeps first_revision().
  bool Step(const std::shared_ptr<Machine>& machine, const Slice& slice);
  // Returns the memory that the unfinished response takes.
  size_t bytes() const { return response_.size() + (query_.has_value() ? query_->bytes() : 0); }
  // Returns true if Step has ended early because the response exceeds its limit.
  bool is_too_large() const { return is_too_large_ || response_.size() > bytes_max_; }
  // Once it has ended. But for the header.
  Encoded Take() { return std::move(response_); }

 private:
  // Bytes to be copied, or a range to be read.
  struct Part {
    std::string_view bytes;
    const etcdserverpb::RangeRequest* range = nullptr;
    Revision revision = kNewest;
  };

  std::deque<Part> parts_;
  std::optional<Query> query_;  // Of the first one.
  const size_t bytes_max_ = kUnlimitedBytes;
  bool is_too_large_ = false;
  Encoded response_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DEFERRED_RANGES_H_
