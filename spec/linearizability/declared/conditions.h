// Rewrites rules of a user-defined model (declared_model.h) as conditions on shared unknowns, for dead_rules.h.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_CONDITIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_CONDITIONS_H_

#include <set>
#include <vector>

#include "spec/linearizability/declared/declared_model.h"

namespace lockstep::linearizability::declared {

// A Domain bounds the values of a state variable or an unknown.
struct Domain {
  bool is_number = false;
  std::set<Scalar> constants;  // If there are any, no other value is possible.
};

// Returns the domain of each state variable.
std::vector<Domain> DomainsOfVariables(const DeclaredModel& model);

// The expressions in Conditions have no variables and no arithmetic. Their locals are indices into `unknowns`.
struct Conditions {
  struct Earlier {
    const Rule* rule;
    std::vector<Expression> conditions;  // If `own` and these are true, the earlier rule applies.
  };
  std::vector<Expression> own;  // These are true if the rule holds.
  std::vector<Earlier> earlier;
  std::vector<Domain> unknowns;
  std::set<Scalar> constants;  // Holds those of the conditions and of the domains.
};

// Returns the conditions of `rule`, and of the earlier rules whose patterns can stand in for its own.
// Requires: `rule` is an element of model.rules(), and `variables` is what DomainsOfVariables returned.
Conditions ConditionsFor(const DeclaredModel& model, const std::vector<Domain>& variables, const Rule& rule);

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_CONDITIONS_H_
