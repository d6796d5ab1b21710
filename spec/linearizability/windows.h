// Windows looks for a linearization of one register by running the frontier (frontier.h) on one short part of the
// history after another.
//
// Over a long history, the frontier accumulates configurations that differ only in which operations of unknown outcome
// they have used. Windows keeps one order for the beginning of each part and forgets the alternatives, so its time is
// linear. An order that it finds is a linearization. If it finds none, that proves nothing.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_WINDOWS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_WINDOWS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <tuple>
#include <vector>

#include "spec/linearizability/access.h"
#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/meter.h"

namespace lockstep::linearizability {

class Windows {
 public:
  static constexpr size_t kUsualSize = 16;

  // `accesses` are those of one key in order of invocation. They and `meter` must outlive this object. A window begins
  // with `size` new accesses.
  Windows(std::span<const Access> accesses, Value initial, Meter* meter, size_t size = kUsualSize);

  // Works for about `steps` steps. Returns true if it has found an order or has given up.
  bool Advance(uint64_t steps);

  // The decision is kLinearizable, with the order, or else kExhausted.
  const Answer& answer() const { return answer_; }

 private:
  // A Cut is the state after a prefix of the order.
  struct Cut {
    Value value;
    size_t ordered = 0;          // This is the length of the prefix.
    size_t next = 0;             // No access from this index on has been in a window.
    std::vector<uint32_t> open;  // These definite accesses lie before `next`, and are not in the prefix.
  };

  // Returns the indices of the accesses that the window from the last cut up to `end` may use.
  std::vector<uint32_t> Members(size_t end) const;
  // Returns the position before which the accesses must have ended that the window's order settles.
  Position CommitLimit(const std::vector<uint32_t>& members, size_t end) const;
  // Extends the order by the beginning of the window's order, or by all of it if the window is the last.
  void Commit(const std::vector<uint32_t>& members, const Order& order, size_t end);
  // Prepares a wider attempt after a window whose order ends at `stuck`. Returns false if none is left.
  bool Retreat(const Access& stuck, size_t end);
  uint32_t IndexOf(OperationId id) const;

  const std::span<const Access> accesses_;
  Meter* const meter_;
  const size_t size_;
  // This lists the optional accesses of each effect, which is what they set, whether they compare and what they expect.
  std::map<std::tuple<Value, bool, Value>, std::vector<uint32_t>> optional_;
  std::vector<bool> is_ordered_;
  std::deque<Cut> cuts_;
  size_t failed_end_ = 0;  // The next window must reach at least this far.
  // Since the last attempt that succeeded, attempts have failed at these accesses, and `failures_` times at one again.
  std::vector<Access> stuck_;
  uint32_t failures_ = 0;
  Answer answer_;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_WINDOWS_H_
