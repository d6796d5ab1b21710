// CounterFrontier searches for a linearization of a counter's history.
//
// Additions commute, so the search only decides which of them come before each read, and counts those of unknown
// outcome by their amount. It keeps a few configurations that have used the fewest and the most recent of them. If all
// of those fail, it goes back and keeps more. It reports a violation only if it has dropped none.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_COUNTER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_COUNTER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"

namespace lockstep::linearizability {

// Returns the counter's initial value, or nullopt if a sum or a difference of the numbers in `ids` may overflow.
std::optional<int64_t> CounterStart(const History& history, const Semantics& semantics,
                                    std::span<const OperationId> ids);

class CounterFrontier {
 public:
  // `ids` are the relevant operations of one counter, in ascending order. Returns null if their numbers may overflow,
  // if a result is no number, or if they have too many concurrent operations or different amounts.
  static std::unique_ptr<CounterFrontier> Make(const History& history, const Semantics& semantics,
                                               std::span<const OperationId> ids, Meter* meter);
  virtual ~CounterFrontier() = default;

  // Works for about `steps` steps. Returns true if there is an answer, or if the memory has run out.
  virtual bool Advance(uint64_t steps) = 0;
  // The decision is kExhausted until there is an answer.
  virtual const Answer& answer() const = 0;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_COUNTER_H_
