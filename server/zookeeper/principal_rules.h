// This file maps a Kerberos principal to a sasl identity with ZooKeeper's auth_to_local rules.
//
// The first rule that applies gives the user's name. DEFAULT applies to the server's own realm, and gives the first
// component. RULE:[N:FORMAT](FILTER)s/FROM/TO/g applies to a principal of N components if FORMAT matches FILTER, where
// $0 is the realm and $1 and $2 are the components. The filter, the substitution and its g are optional.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_PRINCIPAL_RULES_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_PRINCIPAL_RULES_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::zookeeper {

struct PrincipalRules {
  std::string text = "DEFAULT";
  // Unless they are removed, the principal's host and realm follow the name that a rule gives.
  bool removes_host = false;
  bool removes_realm = false;
};

// A principal to which no rule applies keeps its whole name, so that it cannot pass for a local user.
// Errors: Unauthenticated unless the principal is "user@REALM" or "service/host@REALM".
using PrincipalMapper =
    std::function<absl::StatusOr<std::string>(const std::string& principal, const std::string& own_realm)>;

// Errors: InvalidArgument, which names the rule.
absl::StatusOr<PrincipalMapper> CompilePrincipalRules(const PrincipalRules& rules);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_PRINCIPAL_RULES_H_
