// Converts the --zookeeper-* flags to Settings::zookeeper.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "server/lockstepd/flags.h"
#include "server/member/settings.h"

namespace lockstep::server {

inline constexpr int64_t kSessionTimeoutMillisMax = 24 * 3600 * 1000;

// Requires: the client TLS and the memory limits of `settings` have their final values.
// Errors: InvalidArgument, which names the flag.
absl::Status ReadZooKeeperFlags(const FlagValues& flags, Settings& settings);

// Adds a remark for each ZooKeeper flag of a member that is to serve without a ZooKeeper port.
void RemarkOnUnusedZooKeeperFlags(const FlagValues& flags, Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_ZOOKEEPER_FLAGS_H_
