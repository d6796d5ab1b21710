// Finds out how much memory this process may use.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Reads and remembers the limits of the process's cgroup and its ancestors. A member must not start if this fails,
// because the functions below would have no limit to go by. `root` is the directory that holds proc/ and sys/.
absl::Status ReadCgroupLimit(const std::string& root = "");

// Returns the smallest of the machine's memory, RLIMIT_DATA, RLIMIT_AS and the cgroups' limits, in bytes. While those
// cannot be read, as when no file descriptor is left, the last reading holds.
uint64_t MemoryLimit(const std::string& root = "");

// A member sends no response of more than this many bytes, because protobuf cannot parse a message of 2 GiB.
inline constexpr uint64_t kResponseBytesLimit = (uint64_t{2} << 30) - 1024;
inline constexpr uint64_t kClientBufferBytesMin = 16 << 20;

// Lets the memory pool follow MemoryLimit(), and removes the caps on its accounts.
void ScaleLimitsToMemory(Settings& settings);

// Returns the bytes that stored data may take in memory by default, which is almost a third of the memory limit.
int64_t MemoryForData();

// Returns the default size of the disk engine's cache, which is smaller under a low memory limit.
uint64_t DefaultCacheBytes();

// Sets the quota to etcd's default of 2 GiB, of which at most MemoryForData() may be in memory.
void SetDefaultQuota(Settings& settings);

// Returns the size from which the ZooKeeper server derives its windows and its limits on single messages.
uint64_t ZooKeeperBufferBytes(const Settings& settings);
// Derives the ZooKeeper server's memory budgets from those of etcd's API.
// Requires: those budgets and the ZooKeeper server's request limit have their final values.
void DeriveZooKeeperLimits(Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_MEMORY_LIMIT_H_
