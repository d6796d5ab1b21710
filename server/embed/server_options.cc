#include "server/embed/server_options.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/disk/disk_options.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/socket_address.h"
#include "server/embed/simulator.h"
#include "server/member/posix/memory_limit.h"

namespace lockstep::kv::internal {
namespace {

// A member without a peer port uses lockstepd's default peer URL, so that an embedded server and lockstepd can open
// each other's data directories.
constexpr const char* kUnusedPeerUrl = "http://localhost:2380";
// A member without a client port advertises this placeholder. With no client URL at all, the cluster would treat it as
// a member that has never started, and would let it rejoin after it has lost its data.
constexpr const char* kUnusedClientUrl = "http://localhost:0";
constexpr int64_t kCompactionCheckMicros = 100'000;
constexpr int64_t kRevisionsNearQuota = 1000;
// Log segments are filled with zeros in advance, so a small segment size speeds up the first start and saves disk space
// in a small store.
constexpr uint64_t kSegmentBytes = 8 << 20;
constexpr int kHeartbeatsPerElectionTimeout = 5;

absl::Status BadOption(const std::string& option, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("ServerOptions::", option, ": ", why));
}

absl::Status CheckUrl(const std::string& option, const std::string& text) {
  const auto url = server::ParseUrl(text);
  return url.ok() ? absl::OkStatus() : BadOption(option, std::string(url.status().message()));
}

absl::Status CheckUrls(const ServerOptions& options) {
  const std::pair<const char*, const std::string&> urls[] = {{"peer_url", options.peer_url},
                                                             {"listen_peer_url", options.listen_peer_url},
                                                             {"client_url", options.client_url},
                                                             {"advertise_client_url", options.advertise_client_url},
                                                             {"metrics_url", options.metrics_url}};
  absl::Status status;
  for (const auto& [option, url] : urls) {
    if (!url.empty()) status.Update(CheckUrl(option, url));
  }
  for (const auto& [name, url] : options.initial_cluster) status.Update(CheckUrl("initial_cluster", url));
  return status;
}

absl::Status CheckHostAndPort(const std::string& option, const std::string& address) {
  if (address.empty() || (address.find_first_of("/,") == std::string::npos && runtime::SplitAddress(address).ok())) {
    return absl::OkStatus();
  }
  return BadOption(option, absl::StrCat("'", address, "' must have the form HOST:PORT"));
}

// Requires: `url` is empty or valid.
bool IsSecure(const std::string& url) { return !url.empty() && server::ParseUrl(url)->is_secure; }

absl::Status CheckTlsFiles(const std::string& option, const TlsFiles& tls, bool is_needed) {
  if (is_needed && (tls.certificate.empty() || tls.key.empty())) {
    return BadOption(option, "an https:// or unixs:// URL needs a certificate and a key");
  }
  if (!is_needed && tls != TlsFiles()) {
    return BadOption(option, "it is set, but the URL is neither https:// nor unixs://");
  }
  return absl::OkStatus();
}

absl::Status CheckCluster(const ServerOptions& options) {
  if (options.name.empty()) return BadOption("name", "it is empty");
  if (options.peer_url.empty()) {
    const bool is_alone = options.initial_cluster.empty() && !options.join_existing && options.listen_peer_url.empty();
    return is_alone ? absl::OkStatus() : BadOption("peer_url", "a member of a cluster needs one");
  }
  if (options.peer_url.ends_with(":0")) return BadOption("peer_url", "the other members need a fixed port");
  if (!options.listen_peer_url.empty() && IsSecure(options.listen_peer_url) != IsSecure(options.peer_url)) {
    return BadOption("listen_peer_url", "it must use TLS if and only if peer_url does");
  }
  if (options.join_existing && options.initial_cluster.size() < 2) {
    return BadOption("initial_cluster", "to join a cluster, list its members and this one");
  }
  if (!options.initial_cluster.empty() && !options.initial_cluster.contains(options.name)) {
    return BadOption("initial_cluster", absl::StrCat("it has no member with the name '", options.name, "'"));
  }
  return absl::OkStatus();
}

absl::Status CheckZooKeeperOptions(const ServerOptions& options) {
  const TlsFiles& tls = options.client_tls;
  if (!options.secure_zookeeper_address.empty() && (tls.certificate.empty() || tls.key.empty())) {
    return BadOption("client_tls", "secure_zookeeper_address needs a certificate and a key");
  }
  absl::Status status = CheckHostAndPort("zookeeper_address", options.zookeeper_address);
  status.Update(CheckHostAndPort("secure_zookeeper_address", options.secure_zookeeper_address));
  return status;
}

absl::Status CheckOptions(const ServerOptions& options) {
  if (options.data_dir.empty()) return BadOption("data_dir", "it is required");
  if (absl::Status status = CheckUrls(options); !status.ok()) return status;
  absl::Status status = CheckCluster(options);
  status.Update(CheckTlsFiles("peer_tls", options.peer_tls, IsSecure(options.peer_url)));
  status.Update(CheckZooKeeperOptions(options));
  status.Update(CheckTlsFiles(
      "client_tls", options.client_tls,
      IsSecure(options.client_url) || IsSecure(options.metrics_url) || !options.secure_zookeeper_address.empty()));
  if (!status.ok()) return status;
  if (options.election_timeout < std::chrono::milliseconds(10) || options.election_timeout > std::chrono::minutes(10)) {
    return BadOption("election_timeout", "it must be from 10 ms to 10 minutes");
  }
  if (options.storage_engine == StorageEngine::kDisk && options.cache_bytes < kvsm::DiskOptions::kCacheBytesMin) {
    return BadOption("cache_bytes", absl::StrCat("it must be at least ", kvsm::DiskOptions::kCacheBytesMin));
  }
  if (options.quota_bytes <= 0) return BadOption("quota_bytes", "it must be positive");
  if (options.history_revisions < 0) return BadOption("history_revisions", "it must not be negative");
  if (options.enable_auth && (options.credentials.user != "root" || options.credentials.password.empty())) {
    return BadOption("enable_auth", "set credentials to the user \"root\" and a password");
  }
  return absl::OkStatus();
}

std::vector<server::Url> UrlList(const std::string& url) {
  return url.empty() ? std::vector<server::Url>() : std::vector{*server::ParseUrl(url)};
}

const std::string& FirstSet(const std::string& first, const std::string& second) {
  return first.empty() ? second : first;
}

server::TlsSettings TlsSettingsOf(const TlsFiles& tls) {
  return {.files = {tls.certificate, tls.key, tls.authority, tls.revoked},
          .demands_certificates = !tls.authority.empty()};
}

void SetAddresses(const ServerOptions& options, Settings& settings) {
  settings.has_peer_port = settings.names_peer_urls = !options.peer_url.empty();
  settings.peer_urls = {settings.has_peer_port ? options.peer_url : kUnusedPeerUrl};
  settings.listen_peers = UrlList(FirstSet(options.listen_peer_url, settings.peer_urls.front()));
  for (const auto& [name, url] : options.initial_cluster) settings.initial_cluster[name] = {url};
  settings.names_cluster = !options.initial_cluster.empty();
  if (!settings.names_cluster) settings.initial_cluster[options.name] = settings.peer_urls;
  settings.listen_clients = UrlList(options.client_url);
  settings.listen_metrics = UrlList(options.metrics_url);
  settings.zookeeper.address = options.zookeeper_address;
  settings.zookeeper.secure_address = options.secure_zookeeper_address;
  const std::string& advertised = FirstSet(options.advertise_client_url, options.client_url);
  settings.client_urls = {advertised.empty() ? kUnusedClientUrl : advertised};
}

}  // namespace

absl::StatusOr<Settings> MakeSettings(const ServerOptions& options) {
  if (absl::Status status = CheckOptions(options); !status.ok()) return status;
  if (absl::Status status = server::ReadCgroupLimit(); !status.ok()) return status;
  Settings settings;
  settings.name = options.name;
  settings.data_dir = options.data_dir;
  SetAddresses(options, settings);
  settings.token = options.cluster_token;
  settings.joins = options.join_existing;
  settings.forces_new_cluster = options.force_new_cluster;
  settings.peer_tls = TlsSettingsOf(options.peer_tls);
  settings.client_tls = TlsSettingsOf(options.client_tls);
  settings.election_timeout_micros = options.election_timeout.count() * 1000;
  settings.heartbeat_micros =
      std::min(settings.heartbeat_micros, settings.election_timeout_micros / kHeartbeatsPerElectionTimeout);
  settings.keeps_on_disk = options.storage_engine == StorageEngine::kDisk;
  const bool has_default_cache = options.cache_bytes == ServerOptions().cache_bytes && Simulator::Current() == nullptr;
  settings.cache_bytes = has_default_cache ? server::DefaultCacheBytes() : options.cache_bytes;
  const bool has_default_quota = options.quota_bytes == ServerOptions().quota_bytes && Simulator::Current() == nullptr;
  settings.quota_bytes = options.quota_bytes;
  if (has_default_quota) server::SetDefaultQuota(settings);
  settings.manages_quota = true;
  settings.compaction_revisions = options.history_revisions;
  settings.compaction_check_micros = kCompactionCheckMicros;
  settings.compaction_revisions_near_quota = kRevisionsNearQuota;
  settings.recording_bytes = 0;
  settings.segment_bytes = kSegmentBytes;
  settings.auth_token = "simple";
  settings.log_level = options.log_level;
  server::ScaleLimitsToMemory(settings);
  server::DeriveZooKeeperLimits(settings);
  if (options.configure != nullptr) options.configure(settings);
  settings.data_dir = runtime::paths::AbsolutePath(settings.data_dir);
  for (server::TlsSettings* tls : {&settings.peer_tls, &settings.client_tls}) {
    tls->files = runtime::paths::AbsoluteTlsPaths(tls->files);
  }
  if (Simulator* const simulator = Simulator::Current()) simulator->AdaptSettings(options.data_dir, settings);
  return settings;
}

}  // namespace lockstep::kv::internal
