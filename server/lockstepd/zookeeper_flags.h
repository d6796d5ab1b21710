// Converts the --zookeeper-* flags to Settings::zookeeper.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_

#include "absl/status/status.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"

namespace lockstep::runtime {

// Requires: the client TLS and the memory limits of `settings` have their final values.
// Errors: InvalidArgument, which names the flag.
absl::Status ReadZooKeeperFlags(const FlagValues& flags, Settings& settings);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
