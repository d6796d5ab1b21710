// Finds the rules of a user-defined model (declared_model.h) that can never apply.
//
// Each argument, result, state variable and sum that a rule's conditions mention is an unknown. The rule can apply if
// some values of these unknowns satisfy its conditions, and not those of an earlier rule for the same response. The
// conditions only compare the unknowns, so with k of them it suffices to try each constant, the k integers on each side
// of it, and k new strings.
//
// A rule that is reported could apply only after an overflow, or if an argument or result that the rules only use as a
// number is none. Some rules that never apply are missed, because sums count as unrelated to their operands, and
// because the search is bounded.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DEAD_RULES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DEAD_RULES_H_

#include "absl/status/status.h"
#include "spec/linearizability/declared/declared_model.h"

namespace lockstep::linearizability::declared {

// Errors: InvalidArgument with the position of the first rule that can never apply. A rule with the line `false` is no
// error, because it forbids its response on purpose.
absl::Status RefuseDeadRules(const DeclaredModel& model);

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DEAD_RULES_H_
