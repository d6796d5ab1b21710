// RuleMachine executes the rules of a user-defined model (declared_model.h) for the search engines.
//
// An operation can have several outcomes: one for each branch of its rule, and, if it has no response, one for each
// response that some rule allows. The engines' state is therefore the set of all possible model states. The variables
// of a missing response get their values from equations such as `n == last + 1`. `Guessing` selects what happens if no
// equation determines a variable.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/declared/state_store.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::declared {

// A RuleCall represents an operation by the rules that match it.
struct RuleCall {
  std::vector<Fitting> fitting;
  bool is_answered = false;
};

enum class Guessing : uint8_t {
  // Guesses an unknown value in a missing response by trying the constants of the model and the history, integers
  // close to them, and new strings. A verdict of "linearizable" is then always sound.
  kCandidates,
  // Treats an unknown value in a missing response, and everything computed from it, as satisfying every condition.
  // A verdict of "not linearizable" is then always sound.
  kWildcard,
};

class RuleMachine final : public Model {
 public:
  // Operation ids are indices into `calls`. All arguments must outlive this object.
  RuleMachine(const DeclaredModel& model, std::span<const RuleCall* const> calls, Guessing guessing, Meter& meter);

  State Initial() const override { return {StateStore::kInitial}; }
  // Throws std::bad_alloc when the budget is exhausted.
  bool Apply(OperationId id, State& state) override;
  bool ReadOnly(OperationId id) const override;
  size_t bytes() const override { return store_.bytes(); }

  // Returns true if a possible outcome may have been missed, so that a verdict of "not linearizable" is not reliable.
  bool is_incomplete() const { return is_incomplete_; }
  // Returns the first type error or overflow, with its position in the model. A rule that causes such an error is
  // treated as not holding in that state.
  const absl::Status& error() const { return error_; }

  // Returns the first line of an answered call's rule that does not hold in `state`, or null if all do. Adds the slots
  // that the rule mentions up to that line to *slots.
  const Line* FailingLine(const Fitting& fitting, StateId state, std::set<Slot>* slots);
  const Scalar& ValueAt(const Slot& slot, StateId state) const;

 private:
  // A Run is a partially executed rule.
  struct Run {
    std::vector<Scalar> locals;
    StateId state = StateStore::kInitial;
    size_t line = 0;
    // Becomes false once a condition is true only because an unknown value is assumed to satisfy it.
    bool is_certain = true;
    bool is_tentative = false;  // If true, this execution uses a guessed value, so an error only rules out that guess.
  };

  void ApplyAnswered(const RuleCall& call, StateId state, State& outcomes);
  void ApplyUnanswered(const RuleCall& call, size_t index, StateId state, State& outcomes);
  // Executes one line of the rule. Returns false if the rule does not apply in this state.
  bool Step(const Rule& rule, Run& run);
  bool Finish(const Rule& rule, Run& run);
  // If a call got no response, the variables in its rule's response pattern are unbound. This function binds those
  // that the equation in `line` determines. Returns a variable that `line` needs and that must be guessed, or
  // nullopt if there is none.
  std::optional<size_t> BindNames(const Line& line, Run& run);
  bool Solve(const Expression& condition, Run& run);
  bool Invert(const Expression& expression, const Scalar& value, Run& run);
  Scalar Peek(const Expression& expression, const Run& run) const;
  // Returns true if an earlier rule accepts the same response in this state, so that the rule at `index` does not
  // apply.
  bool IsShadowed(const RuleCall& call, size_t index, const std::vector<Scalar>& locals, StateId state);
  const std::vector<Scalar>& Candidates();

  const DeclaredModel& model_;
  const std::span<const RuleCall* const> calls_;
  const Guessing guessing_;
  Meter& meter_;
  const bool calls_are_deterministic_;  // Is true if every call has at most one outcome.
  StateStore store_;
  size_t bytes_held_ = 0;  // This many bytes of the state store have been charged to the memory budget.
  std::vector<Scalar> candidates_;
  bool is_incomplete_ = false;
  absl::Status error_;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_
