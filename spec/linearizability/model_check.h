// Decides whether a history of calls is linearizable for any Model. Two algorithms take turns: just-in-time
// linearization, which tracks all possible states (state_frontier.h), and a search for a valid order (search.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_

#include <cstdint>
#include <span>

#include "absl/status/status.h"
#include "spec/linearizability/budget.h"
#include "spec/linearizability/certificate.h"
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

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_MODEL_CHECK_H_
