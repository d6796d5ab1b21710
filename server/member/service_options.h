// Derives the options of the etcd services from the daemon's settings and the content of member.json.
#ifndef LOCKSTEP_SERVER_MEMBER_SERVICE_OPTIONS_H_
#define LOCKSTEP_SERVER_MEMBER_SERVICE_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "runtime/entropy.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/jwt.h"
#include "server/etcd/service/options.h"
#include "server/member/member_file.h"
#include "server/member/settings.h"

namespace lockstep::server {

// A request times out after this long plus two election timeouts, as in etcd.
inline constexpr int64_t kRequestMicros = 5'000'000;

// Runs `work` on another thread, and then `done` on the event loop's thread.
using BackgroundRunner = std::function<void(std::function<void()> work, std::function<void()> done)>;

inline constexpr int64_t kEtcdQuotaBytes = int64_t{2} << 30;
inline constexpr const char* kStoreTooLarge = "the store exceeds the default quota of this member's memory";

// These return how much data may be in memory by default, and the disk engine's default cache, in a pool of this size.
uint64_t UsualDataBytes(uint64_t pool_bytes);
uint64_t UsualCacheBytes(uint64_t pool_bytes);
// Returns true if the quota is the default one for `settings.memory_bytes`.
bool QuotaFollowsMemory(const Settings& settings);
// Returns what the operator can do if the store is too large for this member.
const char* RemedyForLargeStore(const Settings& settings);
// Returns the error with which the member then stops.
absl::Status CannotHoldStore(const Settings& settings);

runtime::MemoryLimits MemoryLimitsOf(const Settings& settings);
// Returns an empty string if the data that the settings allow leaves room for clients.
std::string WhyDataCannotFit(const Settings& settings);

// `aside` runs password hashing, and `prefetch` runs reads of keys from disk; `prefetch` is null for the memory
// engine. `entropy` and `observer` must outlive the services.
ServiceOptions MakeServiceOptions(const Settings& settings, const MemberRecord& record,
                                  std::shared_ptr<runtime::MemoryBudget> memory, runtime::Entropy& entropy,
                                  ServiceObserver& observer, std::shared_ptr<const Jwt> jwt, BackgroundRunner aside,
                                  BackgroundRunner prefetch);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_SERVICE_OPTIONS_H_
