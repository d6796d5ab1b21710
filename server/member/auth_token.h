// What --auth-token asks for, with the keys that it names.
#ifndef LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_
#define LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/etcd/service/jwt.h"
#include "server/member/environment.h"

namespace lockstep::runtime {

// "simple": null; or "jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=10m". Errors: InvalidArgument, and those of
// reading the files.
absl::StatusOr<std::shared_ptr<const Jwt>> ReadAuthToken(MemberEnvironment& env, const std::string& value);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_AUTH_TOKEN_H_
