// SaslExchange is the server's side of one SASL login. ZooKeeper uses SASL only to authenticate, without a security
// layer.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SASL_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SASL_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::zookeeper {

struct SaslStep {
  std::optional<std::string> token;  // The client receives this token, or null.
  std::optional<std::string> user;   // This is set by the last step of a successful login.
};

class SaslExchange {
 public:
  virtual ~SaslExchange() = default;

  // Evaluates the client's next token. Requires: no earlier step has failed or named the user.
  // Errors: Unauthenticated, with a reason for the operator.
  virtual absl::StatusOr<SaslStep> Step(std::string_view token) = 0;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SASL_H_
