// Converts the --zookeeper-* flags to Settings::zookeeper.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_

#include "absl/status/status.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"

namespace lockstep::runtime {

// The remark about a ZooKeeper flag of a member without a ZooKeeper port ends with this text.
inline constexpr const char* kNeedsZooKeeperPort =
    " has no effect without --zookeeper-client-port or --zookeeper-secure-client-port";

// Requires: the client TLS and the memory limits of `settings` have their final values.
// Errors: InvalidArgument, which names the flag.
absl::Status ReadZooKeeperFlags(const FlagValues& flags, Settings& settings);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
