// Puts the calls and states of a user-defined model (declared_model.h) into words.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPLANATION_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPLANATION_H_

#include <span>
#include <string>
#include <vector>

#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/declared/rule_machine.h"
#include "spec/linearizability/impasse.h"

namespace lockstep::linearizability::declared {

// These return what the rule's patterns have matched, such as "debit ['a' 70]" and "ok 30".
std::string RequestInWords(const DeclaredModel& model, const Fitting& fitting);
std::string ResponseInWords(const DeclaredModel& model, const Fitting& fitting);

struct ExplainedImpasse {
  DescribedImpasse impasse;          // Its states show the variables that the rules of the impossible call mention.
  std::vector<std::string> reasons;  // Each names a line of those rules that does not hold at the end of the order.
};

// Replays the order of `impasse`. Requires: a RuleMachine with these arguments has accepted it.
ExplainedImpasse Replay(const DeclaredModel& model, std::span<const RuleCall* const> calls, Guessing guessing,
                        const Impasse& impasse);

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPLANATION_H_
