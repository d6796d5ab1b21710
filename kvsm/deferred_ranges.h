// A deferred range is a long read in a writing transaction that is executed after the transaction has been applied.
//
//     request:   get [a, z)     put k
//     log:       count [a, z)   put k
//     later:     get [a, z) at the revision of the count
//
// If the range were in the log, every member would read all of its keys while later writes wait. The log therefore
// holds a count-only read instead, which is fast and needs the same permission. Its reply has a revision, and the
// member that received the request then reads the keys at that revision.
//
// A revision shows the state before or after a transaction, never in between. A range is therefore deferred only if no
// write precedes it, or if no later write in the transaction touches its keys.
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

// Returns the range reads, in both branches of the transaction, that may return many keys and can be deferred. `work`
// supplies the threshold for "many keys", so all calls for one request must pass the same Work settings.
std::vector<KeyRange> DeferrableRanges(const etcdserverpb::TxnRequest& request, const Work& work = {});
// Returns `request` with each deferrable range read replaced by a count-only read.
etcdserverpb::TxnRequest WithCounts(etcdserverpb::TxnRequest request, const Work& work = {});

// WriteResponse incrementally builds the response to a write from the body of the state machine's reply.
class WriteResponse {
 public:
  // Builds a response that is a plain copy of `body`. The data that the arguments refer to must outlive this object.
  WriteResponse(std::string_view body, const Work& work) : parts_{{body}}, response_(work) {}
  // Builds the response to `request`, of at most `bytes_max` bytes. `body` is the reply to WithCounts(request).
  WriteResponse(std::string_view body, const etcdserverpb::TxnRequest& request, const Work& work, size_t bytes_max);

  // Returns the earliest revision at which a deferred range still has to be read, or kNewest if all have been read.
  Revision first_revision() const;
  // Continues building the response until the work budget `slice` is used up. Returns true if work remains. Requires:
  // `machine` is the same state machine in every call, has applied the write, and retains first_revision().
  bool Step(const std::shared_ptr<Machine>& machine, const Slice& slice);
  // Returns the bytes of memory that the unfinished response takes.
  size_t bytes() const { return response_.size() + (query_.has_value() ? query_->bytes() : 0); }
  // Returns true if the response exceeds its size limit, in which case Step ends early.
  bool is_too_large() const { return is_too_large_ || response_.size() > bytes_max_; }
  // Returns the response without its header. Requires: Step has returned false.
  Encoded Take() { return std::move(response_); }

 private:
  // A Part is one section of the response: either bytes to copy from the reply, or a deferred range to read.
  struct Part {
    std::string_view bytes;
    const etcdserverpb::RangeRequest* range = nullptr;
    Revision revision = kNewest;
  };

  std::deque<Part> parts_;
  // Executes the range read for `parts_.front()`, which is the next section of the response to be built.
  std::optional<Query> query_;
  const size_t bytes_max_ = kUnlimitedBytes;
  bool is_too_large_ = false;
  Encoded response_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DEFERRED_RANGES_H_
