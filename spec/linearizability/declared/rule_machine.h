// Runs the rules of a declared model for the search engines.
//
// An unanswered operation may have had any answer that some rule allows, so it can have several outcomes. The engines'
// state is therefore the set of all states that are possible. The names in the missing answer get their values from
// equations such as `n == last + 1`. A name that no equation determines is handled as `Guessing` says.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/budget.h"
#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/declared/state_store.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::declared {

// A RuleCall represents an operation by the rules that match it.
struct RuleCall {
  std::vector<Fitting> fitting;
  bool is_answered = false;
};

enum class Guessing : uint8_t {
  // Tries the constants of the model and the history, their neighbors, and new strings. A verdict of "linearizable" is
  // then always sound.
  kCandidates,
  // Lets the name, and everything computed from it, satisfy every condition. A violation is always sound.
  kWildcard,
};

class RuleMachine final : public Model {
 public:
  // Operation ids are indices into `calls`. All arguments must outlive the machine.
  RuleMachine(const DeclaredModel& model, std::span<const RuleCall* const> calls, Guessing guessing, Meter& meter);

  State Initial() const override { return {StateStore::kInitial}; }
  // Throws std::bad_alloc when the budget is exhausted.
  bool Apply(OperationId id, State& state) override;
  bool ReadOnly(OperationId id) const override;
  size_t bytes() const override { return store_.bytes(); }

  // Returns true if an outcome may have been missed, so that a refutation proves nothing.
  bool is_incomplete() const { return is_incomplete_; }
  // Returns the first type error or overflow, with its position in the model. A rule that causes such an error is
  // treated as not holding in that state.
  const absl::Status& error() const { return error_; }

 private:
  // A Run is a partially executed rule.
  struct Run {
    std::vector<Scalar> locals;
    StateId state = StateStore::kInitial;
    size_t line = 0;
    bool is_certain = true;     // Becomes false once a condition holds only because of a wildcard.
    bool is_tentative = false;  // The run depends on a guess, so an error only rules out that guess.
  };

  void ApplyAnswered(const RuleCall& call, StateId state, State& outcomes);
  void ApplyUnanswered(const RuleCall& call, size_t index, StateId state, State& outcomes);
  // Executes one line. Returns false if the rule does not hold.
  bool Step(const Rule& rule, Run& run);
  bool Finish(const Rule& rule, Run& run);
  // Returns a name from the missing response that `line` needs and that no equation determines, or nullopt if there is
  // none.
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
  size_t bytes_held_ = 0;  // The meter has been charged for this many bytes of the state store.
  std::vector<Scalar> candidates_;
  bool is_incomplete_ = false;
  absl::Status error_;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_RULE_MACHINE_H_
