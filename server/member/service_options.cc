#include "server/member/service_options.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/remedy.h"
#include "server/etcd/service/member_id.h"
#include "server/member/join.h"

namespace lockstep::server {

uint64_t UsualDataBytes(uint64_t pool_bytes) {
  return runtime::MemoryLimits{.total_bytes = pool_bytes}.usual_data_bytes();
}

uint64_t UsualCacheBytes(uint64_t pool_bytes) {
  constexpr uint64_t kCacheBytesMin = 16 << 20;
  return std::clamp(UsualDataBytes(pool_bytes) / 2, kCacheBytesMin, Settings().cache_bytes);
}

bool QuotaFollowsMemory(const Settings& settings) {
  const int64_t bytes = std::min(kEtcdQuotaBytes, static_cast<int64_t>(UsualDataBytes(settings.memory_bytes)));
  return bytes > 0 && settings.resident_quota_bytes == bytes &&
         settings.quota_bytes == (settings.keeps_on_disk ? kEtcdQuotaBytes : bytes);
}

const char* RemedyForLargeStore(const Settings& settings) {
  return settings.keeps_on_disk ? "give this member more memory, or delete znodes and leases"
                                : "give this member three times the store's size and 100 MiB, or start it with "
                                  "--storage-engine=disk, which moves etcd's keys to the disk";
}

absl::Status CannotHoldStore(const Settings& settings) {
  return runtime::WithRemedy(absl::ResourceExhaustedError(absl::StrCat("this member's memory cannot hold the store: ",
                                                                       RemedyForLargeStore(settings))),
                             {runtime::Remedy::Action::kChangeRequest});
}

runtime::MemoryLimits MemoryLimitsOf(const Settings& settings) {
  constexpr uint64_t kNone = runtime::MemoryLimits::kNone;
  runtime::MemoryLimits limits{.total_bytes = settings.memory_bytes != 0 ? settings.memory_bytes : kNone};
  limits.caps[runtime::Account::kRequests] = limits.caps[runtime::Account::kResponses] =
      std::min(settings.client_buffer_bytes_max / 2, kNone);
  if (settings.memory_bytes == 0) limits.caps[runtime::Account::kWork] = settings.response_bytes_max / 2;
  limits.caps[runtime::Account::kWatches] = std::min(settings.watch_bytes_max, kNone);
  limits.response_bytes_max = settings.response_bytes_max;
  limits.is_short = settings.is_memory_short;
  return limits;
}

std::string WhyDataCannotFit(const Settings& settings) {
  const uint64_t bytes_max = MemoryLimitsOf(settings).data_bytes_max();
  const uint64_t bytes = settings.keeps_on_disk ? settings.cache_bytes : static_cast<uint64_t>(settings.quota_bytes);
  if (settings.memory_bytes == 0 || bytes <= bytes_max) return "";
  return absl::StrCat(settings.keeps_on_disk ? "--cache-bytes" : "--quota-backend-bytes", " allows more than the ",
                      bytes_max, " bytes that the memory limit leaves for data: lower it, ",
                      settings.keeps_on_disk ? "" : "use --storage-engine=disk, ", "or add memory");
}

ServiceOptions MakeServiceOptions(const Settings& settings, const MemberRecord& record,
                                  std::shared_ptr<runtime::MemoryBudget> memory, runtime::Entropy& entropy,
                                  ServiceObserver& observer, std::shared_ptr<const Jwt> jwt, BackgroundRunner aside,
                                  BackgroundRunner prefetch) {
  ServiceOptions options;
  options.jwt = std::move(jwt);
  options.entropy = &entropy;
  options.aside = std::move(aside);
  options.prefetch = std::move(prefetch);
  options.bcrypt_cost = settings.bcrypt_cost;
  options.token_ttl_millis = settings.auth_token_ttl_seconds * 1000;
  options.certificates_name_users = settings.client_tls.demands_certificates;
  options.cluster_id = record.cluster_id;
  options.self = record.self;
  options.version = settings.advertised_version;
  options.name = settings.name;
  options.client_urls = settings.client_urls;
  if (record.is_founder) {
    for (const ListedMember& founder : Founders(settings, record)) {
      options.founders.push_back({NodeOf(founder.id), founder.name, founder.peer_urls});
    }
  }
  options.learners_max = settings.learners_max;
  options.draws_member_ids = true;
  options.txn_operations_max = settings.transaction_operations_max;
  options.request_bytes_max = settings.request_bytes_max;
  options.watch_bytes_max = settings.watch_bytes_max;
  options.response_bytes_max = settings.response_bytes_max;
  options.quota_follows_memory = QuotaFollowsMemory(settings);
  options.quota_bytes = options.quota_follows_memory ? kEtcdQuotaBytes : settings.quota_bytes;
  options.resident_quota_bytes = options.quota_follows_memory ? kEtcdQuotaBytes : settings.resident_quota_bytes;
  options.is_heap_full = settings.is_heap_full;
  options.awaits_auth = settings.awaits_auth;
  options.memory = std::move(memory);
  options.cache_bytes = settings.keeps_on_disk ? settings.cache_bytes : 0;
  options.disarms_quota_alarm = settings.manages_quota;
  options.compacts_for_quota = settings.compaction_revisions != 0 || settings.compaction_micros != 0;
  options.backups_are_images = settings.backups_are_images;
  // An election extends a lease by its own length, so the default timeout is no reason to refuse short leases.
  const bool is_default =
      !settings.names_election_timeout && settings.election_timeout_micros == Settings().election_timeout_micros;
  options.lease_ttl_min_seconds =
      is_default ? 1 : std::max<int64_t>(1, (settings.election_timeout_micros * 3 / 2 + 999'999) / 1'000'000);
  options.request_timeout_micros = kRequestMicros + 2 * settings.election_timeout_micros;
  options.election_timeout_micros = settings.election_timeout_micros;
  options.progress_notify_micros = settings.progress_notify_micros;
  options.had_users = record.has_users;
  options.checks_state_at_start = settings.checks_state_at_start;
  options.state_check_interval_micros = settings.state_check_interval_micros;
  options.cluster_version_max = settings.cluster_version_max;
  options.threshold_divisor = settings.threshold_divisor;
  options.watch_slice_bytes_max = options.Threshold(options.watch_slice_bytes_max);
  options.observer = &observer;
  return options;
}

}  // namespace lockstep::server
