// Loads MIT Kerberos's GSSAPI library on first use, so that only a member that accepts Kerberos logins needs it.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_

#include "absl/status/statusor.h"
#include "server/zookeeper/gssapi.h"

namespace lockstep::runtime {

// The library stays loaded. Errors: FailedPrecondition if it is missing, or if this program is linked statically.
absl::StatusOr<zookeeper::Gssapi> LoadGssapi();

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_
