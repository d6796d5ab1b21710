// Loads MIT Kerberos's GSSAPI library on first use, so that only a member that accepts Kerberos logins needs it.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_

#include <string>

#include "absl/status/statusor.h"
#include "server/zookeeper/gssapi.h"

namespace lockstep::server {

// The library stays loaded. Errors: FailedPrecondition if it is missing, or if this program is linked statically.
absl::StatusOr<zookeeper::Gssapi> LoadGssapi();

// Returns the default realm of the Kerberos configuration, or "" if there is none or no library.
std::string DefaultKerberosRealm();

// Returns the name of a replay cache that is in this process's memory, as ZooKeeper's is. The library's own is a shared
// file in /var/tmp, which may be read-only or locked. Errors: FailedPrecondition without /proc.
absl::StatusOr<std::string> MakeReplayCache();

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_GSSAPI_LOADER_H_
