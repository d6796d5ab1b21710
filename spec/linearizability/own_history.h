// Checks histories of user-defined operations against a user-defined model, such as a re-entrant lock or a bank.
//
//     struct Lock {                                        // The model is any equality-comparable value.
//       int owner = 0, depth = 0;
//       bool Apply(const Call& call, const bool& took) {   // Returns true if this result is possible now.
//         if (!took) return owner != 0 && owner != call.client;
//         ...
//       }
//       friend bool operator==(const Lock&, const Lock&) = default;
//     };
//     OwnHistory<Lock, Call, bool> history;
//     const OperationId first = history.Invoke({.client = 1});
//     history.Complete(first, true);
//     if (history.Check().verdict == Verdict::kNotLinearizable) ...
//
// The order of the calls to Invoke and Complete is the real-time order. An operation that is never completed may have
// taken effect at any time after its invocation, or never. The check uses the generic engines of check.h.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/budget.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability {

struct OwnVerdict {
  Verdict verdict = Verdict::kUnknown;
  Order order;  // For kLinearizable, this order explains all results.
  // For kNotLinearizable, `event` is the first event that no order explains, if known. Events are numbered from 0.
  Position event = kNever;
  // The verdict is kUnknown with this error if the order that was found fails when it is replayed. A model whose Apply
  // is not deterministic can cause that.
  absl::Status error = absl::OkStatus();
};

// A Span holds the positions of an operation's invocation and completion. `complete` is kNever if there was no
// response.
struct Span {
  Position invoke = 0;
  Position complete = kNever;
};

// NumberedStates is a model whose states are identified by numbers. The initial state is 0.
class NumberedStates {
 public:
  virtual ~NumberedStates() = default;
  // Returns the state after operation `id`, or nullopt if the operation's result is impossible in `state`.
  virtual std::optional<uint32_t> Next(uint32_t state, OperationId id) = 0;
};
// Checks the linearizability of the operations in `spans` against `states`. Requires: `spans` are sorted by invocation.
OwnVerdict CheckSpans(std::span<const Span> spans, NumberedStates& states, const Budget& budget,
                      const Expired* expired = nullptr);

// A model needs two methods. Apply(operation, result) applies the operation to the state and returns true if it can
// have had that result. Apply(operation) applies an operation that received no response.
template <typename State, typename Operation, typename Result>
concept OwnModel = std::regular<State> && requires(State state, const Operation& operation, const Result& result) {
  { state.Apply(operation, result) } -> std::convertible_to<bool>;
  state.Apply(operation);
};

template <typename State, typename Operation, typename Result>
requires OwnModel<State, Operation, Result>
class OwnHistory {
 public:
  explicit OwnHistory(State initial = State()) : initial_(std::move(initial)) {}

  // Records an invocation and returns the operation's id. Ids count from 0.
  OperationId Invoke(Operation operation) {
    spans_.push_back({events_++, kNever});
    calls_.push_back({std::move(operation), std::nullopt});
    return static_cast<OperationId>(calls_.size() - 1);
  }
  // Records the operation's result. Requires: the operation has not been completed yet.
  void Complete(OperationId id, Result result) {
    spans_[id].complete = events_++;
    calls_[id].result = std::move(result);
  }

  const Operation& operation(OperationId id) const { return calls_[id].operation; }

  OwnVerdict Check(const Budget& budget = {}) const {
    States states(*this);
    return CheckSpans(spans_, states, budget);
  }

 private:
  struct Call {
    Operation operation;
    std::optional<Result> result;
  };

  class States final : public NumberedStates {
   public:
    explicit States(const OwnHistory& history) : history_(history), states_{history.initial_} {}
    std::optional<uint32_t> Next(uint32_t state, OperationId id) override {
      State next = states_[state];
      const Call& call = history_.calls_[id];
      if (!call.result.has_value()) {
        next.Apply(call.operation);
      } else if (!next.Apply(call.operation, *call.result)) {
        return std::nullopt;
      }
      // Search backwards, because recent states are the most likely to match.
      const auto known = std::find(states_.rbegin(), states_.rend(), next);
      if (known != states_.rend()) return static_cast<uint32_t>(states_.rend() - known - 1);
      states_.push_back(std::move(next));
      return static_cast<uint32_t>(states_.size() - 1);
    }

   private:
    const OwnHistory& history_;
    std::vector<State> states_;
  };

  State initial_;
  std::vector<Span> spans_;
  std::vector<Call> calls_;
  Position events_ = 0;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_
