// The options of the services: names, limits and timeouts.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_OPTIONS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_OPTIONS_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/types.h"
#include "kvsm/cluster_version.h"
#include "runtime/driver/driver_options.h"
#include "runtime/entropy.h"
#include "server/etcd/service/service_observer.h"

namespace lockstep::runtime {
class MemoryBudget;
}  // namespace lockstep::runtime

namespace lockstep::server {

class Jwt;

// Returns the unit of the times that have nothing to do with tolerating silence: polls, retries and target latencies.
// They shrink with a short election timeout, but a patient cluster must not be a sluggish one.
inline int64_t PollMicros(int64_t election_timeout_micros) {
  return std::min<int64_t>(election_timeout_micros, 250'000);
}

// Returns the first release of the same minor version, which etcd reports for its cluster and its storage.
inline std::string MinorVersionOf(const std::string& version) { return version.substr(0, version.rfind('.')) + ".0"; }

struct ServiceOptions {
  uint64_t cluster_id = 0;
  NodeId self;
  // What the cluster shall know of this member; without a name it is told nothing.
  std::string name;
  std::vector<std::string> client_urls;
  // Of a cluster that is new: the first leader writes them down.
  struct Founder {
    NodeId node;
    std::string name;
    std::vector<std::string> peer_urls;
  };
  std::vector<Founder> founders;
  std::string version = "3.7.1";  // What clients decide by what they may ask for.

  uint32_t txn_operations_max = 128;
  uint64_t request_bytes_max = 3 << 19;       // 1.5 MiB, as etcd.
  uint64_t watch_overhead_bytes = 512 << 10;  // By so much more a fragment of a watch's response may have.
  int64_t quota_bytes = int64_t{2} << 30;     // Of keys and values; 0 and below: none.
  bool disarms_quota_alarm = false;           // If true, the QuotaKeeper runs (quota_keeper.h).
  bool compacts_for_quota = false;            // If true, the QuotaKeeper may also compact.
  // If positive, the quota also counts as exceeded once metadata and znodes, which stay in memory, take this much.
  int64_t resident_quota_bytes = 0;
  // If true, the quota is also no more than the budget's usual data (capacities.h).
  bool quota_follows_memory = false;
  // If set, the quota also counts as exceeded while this returns true. It is given the size of the data in memory.
  std::function<bool(int64_t resident_bytes)> is_heap_full;
  // This limits the response to a KV request, and so does the budget (response_budget.h).
  uint64_t response_bytes_max = 1 << 30;
  // The services share this budget with their transports. Without one, they have their own, which follows from
  // `response_bytes_max` and `watch_bytes_max`.
  std::shared_ptr<runtime::MemoryBudget> memory;
  uint64_t cache_bytes = 0;  // The storage engine takes this much memory beside what the quota counts.

  int64_t lease_ttl_min_seconds = 2;
  // Users. Without `entropy`, for passwords' salts and for tokens, there are none.
  runtime::Entropy* entropy = nullptr;
  int bcrypt_cost = 10;
  int64_t token_ttl_millis = 300'000;    // Of a token that is not used.
  bool certificates_name_users = false;  // A client without a token is who its certificate says.
  std::shared_ptr<const Jwt> jwt;        // Tokens are signed; null: they are kept by the members.
  // True if ServiceObserver::OnHasUsers was called in an earlier run of this member.
  bool had_users = false;
  // If set, the calls of other processes wait while this returns true.
  std::function<bool()> awaits_auth;
  // Runs `work`, which hashes a password, on another thread, then `done` on the node's; null: there is none.
  using Aside = std::function<void(std::function<void()> work, std::function<void()> done)>;
  Aside aside;
  // The same for reading keys from disk; null: the node's thread waits for them.
  Aside prefetch;

  int64_t request_timeout_micros = 7'000'000;
  int64_t election_timeout_micros =
      runtime::kDefaultElectionTimeoutMicros;  // This is the configured one; see ServiceContext::TimeoutMicros.
  int64_t poll_micros() const { return PollMicros(election_timeout_micros); }

  int64_t progress_notify_micros = 600'000'000;
  // What one turn of the node's thread does of long work, for all clients together (kvsm/work.h): about a millisecond.
  uint64_t slice = 2000;
  uint64_t watch_unsent_bytes_max = 4 << 20;  // A client that has so much before it gets no more until it takes some.
  uint64_t watch_slice_bytes_max = 1 << 20;   // Of the past, read at a time for those that are behind.
  uint64_t watch_bytes_max = uint64_t{1} << 30;  // All watches of this member may take this much memory.

  // Tests and the simulator divide every threshold by this, so that small data takes the paths for large data.
  uint64_t threshold_divisor = 1;
  uint64_t Threshold(uint64_t normal) const { return std::max<uint64_t>(1, normal / threshold_divisor); }

  // The newest cluster version that this member uses. Tests lower it to make clusters of mixed versions.
  uint32_t cluster_version_max = kvsm::kClusterVersionMax;
  // While this member leads, it admits this many learners. Each costs the leader as much bandwidth as a voter.
  uint32_t learners_max = 1;
  // If true, the ids of the members that this one admits have a random part (member_id.h), which needs `entropy`.
  bool draws_member_ids = false;
  // These control the corruption check. An interval of 0 turns the periodic check off; a short one is safe, because
  // hashing is rate-limited.
  bool checks_state_at_start = true;
  int64_t state_check_interval_micros = 60'000'000;

  ServiceObserver* observer = nullptr;  // May be null. It must outlive the services.

  bool backups_are_images = false;  // Snapshots are made in our own form instead of etcd's.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_OPTIONS_H_
