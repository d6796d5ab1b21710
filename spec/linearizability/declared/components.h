// Splits the calls of a user-defined model (declared_model.h) into groups that share no state, so that each group can
// be checked alone.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_COMPONENTS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_COMPONENTS_H_

#include <span>
#include <vector>

#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/declared/rule_machine.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability::declared {

// Partitions `calls` into groups that share no state. Each group lists positions in `calls` in ascending order.
// `objects[i]` identifies the copy of the model's state on which calls[i] acts. Elements such as
// balance[account] count as separate state if their subscripts come from the request or response.
std::vector<std::vector<OperationId>> Components(const DeclaredModel& model, std::span<const RuleCall* const> calls,
                                                 std::span<const Key> objects);

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_COMPONENTS_H_
