// This file says which C++ types can be the model of an OwnHistory (own_history.h), and hides them from the engines.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_OWN_MODEL_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_OWN_MODEL_H_

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "spec/linearizability/history.h"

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
}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_OWN_MODEL_H_
