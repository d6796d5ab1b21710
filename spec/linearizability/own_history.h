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
//     const OwnVerdict verdict = history.Check();
//     if (verdict.verdict == Verdict::kNotLinearizable) std::cout << history.Explain(verdict);
//
// The order of the calls to Invoke and Complete is the real-time order. An operation that is never completed may have
// taken effect at any time after its invocation, or never. The check uses the generic engines of check.h.
// The concepts below say what a model needs. An OwnHistory is not thread-safe.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/impasse.h"

namespace lockstep::linearizability {

// A deterministic model has two methods. Apply(operation, result) applies the operation to the state and returns true
// if it can have had that result. Apply(operation) applies an operation that received no response.
template <typename State, typename Operation, typename Result>
concept DeterministicModel = requires(State state, const Operation& operation, const Result& result) {
  { state.Apply(operation, result) } -> std::convertible_to<bool>;
  state.Apply(operation);
};

// A nondeterministic model has two other methods instead. Successors(operation, result) returns every state that the
// operation can leave with that result, and none if the result is impossible. Successors(operation) returns every state
// that it can leave with any result.
template <typename State, typename Operation, typename Result>
concept NondeterministicModel = requires(const State state, const Operation& operation, const Result& result) {
  { state.Successors(operation, result) } -> std::same_as<std::vector<State>>;
  { state.Successors(operation) } -> std::same_as<std::vector<State>>;
};

template <typename State, typename Operation, typename Result>
concept OwnModel = std::regular<State> &&
    (DeterministicModel<State, Operation, Result> || NondeterministicModel<State, Operation, Result>);

namespace internal {

// A StateList stores the states of a model, of which number 0 is the initial one, and candidates for further states.
class StateList {
 public:
  virtual ~StateList() = default;
  // Adds the states that operation `id` can leave in `state` to the candidates. Returns the number of all candidates.
  virtual size_t AddCandidates(uint32_t state, OperationId id) = 0;
  virtual bool AreEqual(size_t candidate, uint32_t state) const = 0;
  // Stores the candidate as a state, and returns its number. The candidate must not be used again.
  virtual uint32_t Keep(size_t candidate) = 0;
  virtual void ClearCandidates() = 0;
  // Forgets all states but the initial one.
  virtual void Reset() = 0;
  // Returns the size of the states, without the memory that they allocate.
  virtual size_t bytes() const = 0;
};

template <typename Operation, typename Result>
struct OwnCall {
  Operation operation;
  std::optional<Result> result;
};

template <typename State, typename Operation, typename Result>
class TypedStateList final : public StateList {
 public:
  // `calls` must outlive the list.
  TypedStateList(const State& initial, const std::vector<OwnCall<Operation, Result>>& calls)
      : calls_(calls), states_(1, initial) {}

  size_t AddCandidates(uint32_t state, OperationId id) override {
    const auto& [operation, result] = calls_[id];
    const State& from = states_[state];
    if constexpr (DeterministicModel<State, Operation, Result>) {
      State& next = candidates_.emplace_back(from);
      if (!result.has_value()) {
        next.Apply(operation);
      } else if (!next.Apply(operation, *result)) {
        candidates_.pop_back();
      }
    } else {
      for (State& next : result.has_value() ? from.Successors(operation, *result) : from.Successors(operation)) {
        candidates_.push_back(std::move(next));
      }
    }
    return candidates_.size();
  }
  bool AreEqual(size_t candidate, uint32_t state) const override { return candidates_[candidate] == states_[state]; }
  uint32_t Keep(size_t candidate) override {
    states_.push_back(std::move(candidates_[candidate]));
    return static_cast<uint32_t>(states_.size() - 1);
  }
  void ClearCandidates() override { candidates_.clear(); }
  void Reset() override { states_.resize(1); }
  size_t bytes() const override { return states_.size() * sizeof(State); }

  const State& operator[](uint32_t state) const { return states_[state]; }

 private:
  const std::vector<OwnCall<Operation, Result>>& calls_;
  std::deque<State> states_;
  std::vector<State> candidates_;
};

template <typename T>
inline constexpr bool kIsOptional = false;
template <typename T>
inline constexpr bool kIsOptional<std::optional<T>> = true;

// Returns what operator<< prints for `value`, or else for its elements. Returns "" if there is no such operator.
template <typename T>
std::string Printed(const T& value) {
  if constexpr (requires(std::ostream & out) { out << value; }) {
    std::ostringstream out;
    out << std::boolalpha << value;
    return out.view().empty() ? "\"\"" : std::move(out).str();
  } else if constexpr (std::is_enum_v<T>) {
    return std::to_string(static_cast<std::underlying_type_t<T>>(value));
  } else if constexpr (kIsOptional<T>) {
    return value.has_value() ? Printed(*value) : "none";
  } else if constexpr (requires { typename T::second_type; }) {
    return "(" + Printed(value.first) + ", " + Printed(value.second) + ")";
  } else if constexpr (requires { value.begin() != value.end(); }) {
    std::string text;
    for (const auto& element : value) text += (text.empty() ? "" : ", ") + Printed(element);
    return "[" + text + "]";
  } else {
    return "";
  }
}

}  // namespace internal
struct OwnVerdict {
  Verdict verdict = Verdict::kUnknown;
  Order order;  // For kLinearizable, this order explains all results.
  // For kNotLinearizable, `event` is the first event that no order explains, if known. Events are numbered from 0.
  // In a partitioned history, it is the first such event of one key.
  Position event = kNever;
  // The verdict is kUnknown with this error if the order that was found fails when it is replayed. A model whose Apply
  // is not deterministic can cause that.
  absl::Status error = absl::OkStatus();
  // For kNotLinearizable, this is the longest order that works, unless it was too hard to find.
  std::optional<Impasse> impasse = std::nullopt;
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

namespace internal {

// Implements OwnHistory::Check. `keys` is empty, or has the key of each span.
OwnVerdict CheckOwn(std::span<const Span> spans, std::span<const std::string> keys, StateList& states,
                    const Budget& budget);
// Implements OwnHistory::Report. `describe` returns one of `states` in words.
OwnReport ReportOwn(std::span<const Span> spans, const OwnVerdict& verdict, Labeler label, StateList& states,
                    const std::function<std::string(uint32_t)>& describe);

}  // namespace internal

template <typename State, typename Operation, typename Result>
requires OwnModel<State, Operation, Result>
class OwnHistory {
 public:
  explicit OwnHistory(State initial = State()) : initial_(std::move(initial)) {}

  // Gives each key its own copy of the initial state, and checks the keys separately. That is much faster if operations
  // on different keys overlap. `key_of` is a function or a member, such as &Put::key, that maps an operation to an
  // integer or a string.
  template <std::invocable<const Operation&> KeyOf>
  void PartitionBy(KeyOf key_of) {
    key_of_ = [key_of = std::move(key_of)](const Operation& operation) {
      const auto& key = std::invoke(key_of, operation);
      if constexpr (std::is_integral_v<std::remove_cvref_t<decltype(key)>>) {
        return std::to_string(key);
      } else {
        return std::string(key);
      }
    };
  }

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
  std::span<const Span> spans() const { return spans_; }
  // Returns the key of each operation, or nothing if the history is not partitioned.
  std::vector<std::string> Keys() const {
    std::vector<std::string> keys;
    for (size_t id = 0; key_of_ && id < calls_.size(); ++id) keys.push_back(key_of_(calls_[id].operation));
    return keys;
  }

  // Decides the history. If no operations overlap and each has one next state, this copies the state a few times for
  // each operation. `budget.bytes` counts sizeof(State) for a state, and not the memory that it allocates.
  OwnVerdict Check(const Budget& budget = {}) const {
    States states(initial_, calls_);
    return internal::CheckOwn(spans_, Keys(), states, budget);
  }

  // Returns why the history is not linearizable or has no verdict, or else "". States, operations and results appear as
  // their operator<< prints them, if they have one. Requires: Check returned `verdict` for this history as it is now.
  std::string Explain(const OwnVerdict& verdict) const { return JoinLines(Report(verdict).lines); }

  // Returns what Explain and MakePage (report/own_page.h) show. The report refers to this history.
  OwnReport Report(const OwnVerdict& verdict) const {
    const auto label = [this](OperationId id) {
      const auto& [operation, result] = calls_[id];
      const std::string request = internal::Printed(operation);
      const std::string response = result.has_value() ? internal::Printed(*result) : "no response";
      return (request.empty() ? "?" : request) + " -> " + (response.empty() ? "?" : response);
    };
    States states(initial_, calls_);
    return internal::ReportOwn(spans_, verdict, label, states,
                               [&states](uint32_t state) { return internal::Printed(states[state]); });
  }

 private:
  using States = internal::TypedStateList<State, Operation, Result>;

  State initial_;
  std::function<std::string(const Operation&)> key_of_;
  std::vector<Span> spans_;
  std::vector<internal::OwnCall<Operation, Result>> calls_;
  Position events_ = 0;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_OWN_HISTORY_H_
