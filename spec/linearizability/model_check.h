// Decides whether a history of calls is linearizable for any Model. Two algorithms take turns: just-in-time
// linearization, which tracks all possible states (state_frontier.h), and a search for a valid order (search.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "absl/status/status.h"
#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/impasse.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/state_frontier.h"

namespace lockstep::linearizability {

struct VerifiedAnswer : Answer {
  absl::Status error;  // If VerifyCalls rejected the order, this is an internal error and the decision is kExhausted.
};

// Verifies that `order` holds every completed call once, respects real time, and is legal for `model`.
absl::Status VerifyCalls(std::span<const Call> calls, Model& model, const Order& order);

// Returns kLinearizable with an order, kNotLinearizable with the first impossible event if that is cheap to find, or
// kExhausted. `alike` links interchangeable calls. If calls[i] is optional (it need not have taken effect), `alike[i]`
// is the index of the previous identical optional call, or UINT32_MAX if there is none. `alike` may be empty if no
// identical calls are known. Requires: `calls` are in order of invocation.
VerifiedAnswer CheckCalls(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model, Meter& meter);

// Finds the first response that no order explains, and an order that explains those before it. `check_until` decides
// the history up to and including the event `end`. Returns nullopt if one of its answers is kExhausted.
// Requires: the calls are not linearizable up to `event`, which is a completion or kNever.
std::optional<Impasse> FindImpasse(std::span<const Call> calls, Position event,
                                   const std::function<Answer(Position end)>& check_until);
// Works likewise, and decides with CheckCalls.
std::optional<Impasse> FindImpasse(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model,
                                   Position event, Meter& meter);
// Returns a meter for FindImpasse that keeps it from taking much longer than the check, which `meter` has counted.
Meter MeterForImpasse(const Meter& meter, size_t calls);

// Each independent part of a history first gets this many steps for each of its calls.
inline constexpr uint64_t kFirstStepsPerCall = 256;

// Checks independent parts of a history in turns, so that a slow one cannot use up the budget before a violation in
// another is found. Part i has sizes[i] calls, and `check` starts it afresh in each turn. Returns a part that is not
// linearizable, or else one that is undecided, or nullopt if all are linearizable.
std::optional<size_t> CheckInTurns(std::span<const size_t> sizes, Meter& meter,
                                   const std::function<Decision(size_t part, Meter& meter)>& check);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_
