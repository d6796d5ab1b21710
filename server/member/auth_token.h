// Parses --auth-token and loads the keys that it names.
#ifndef LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_
#define LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/etcd/service/jwt.h"
#include "server/member/environment.h"

namespace lockstep::server {

// Returns null if `value` is "simple". The other form is "jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=10m".
// Errors: InvalidArgument, also if a key file cannot be read.
absl::StatusOr<std::shared_ptr<const Jwt>> ReadAuthToken(MemberEnvironment& env, const std::string& value);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_
