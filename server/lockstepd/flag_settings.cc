#include "server/lockstepd/flag_settings.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "kvsm/disk/disk_options.h"
#include "runtime/codec/frame.h"
#include "server/lockstepd/log_file.h"
#include "server/lockstepd/zookeeper_flags.h"
#include "server/member/posix/memory_limit.h"

namespace lockstep::server {
namespace {

// The largest request leaves room for the small header that the log command adds to it (kvsm/command.h).
constexpr uint64_t kRequestBytesMax = runtime::FrameLimits{}.payload_bytes_max - 64;
constexpr int64_t kQuotaBytesNone = int64_t{1} << 62;  // A quota of this size is effectively unlimited.
constexpr uint64_t kTokenSecondsMax = 365 * 24 * 3600;

absl::Status Refuse(const std::string& flag, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("--", flag, ": ", why));
}

absl::StatusOr<std::vector<Url>> ReadUrls(const FlagValues& flags, const std::string& flag) {
  std::vector<Url> urls;
  for (const std::string& text : flags.List(flag)) {
    auto url = ParseUrl(text);
    if (!url.ok()) return Refuse(flag, std::string(url.status().message()));
    urls.push_back(*std::move(url));
  }
  return urls;
}

// An address bar shows an origin with a final slash, but a browser sends it without one.
absl::Status ReadOrigins(const FlagValues& flags, Settings& settings) {
  for (std::string origin : flags.List("cors")) {
    if (origin.ends_with('/')) origin.pop_back();
    if (const size_t scheme = origin.find("://");
        scheme != origin.npos && origin.find('/', scheme + 3) != origin.npos) {
      return Refuse("cors",
                    absl::StrCat("'", origin, "' has a path, but a browser names only the site: remove the path"));
    }
    settings.origins.push_back(std::move(origin));
  }
  return absl::OkStatus();
}

TlsSettings ReadTls(const FlagValues& flags, const std::string& prefix) {
  TlsSettings tls;
  tls.files = {.certificate = flags.Text(prefix + "cert-file"),
               .key = flags.Text(prefix + "key-file"),
               .authority = flags.Text(prefix + "trusted-ca-file"),
               .revoked = flags.Text(prefix.empty() ? "client-crl-file" : "peer-crl-file")};
  tls.automatic = flags.Switch(prefix + "auto-tls") && tls.files.certificate.empty();
  tls.demands_certificates = flags.Switch(prefix + "client-cert-auth");
  if (prefix.empty()) {
    tls.hosts = flags.List("client-cert-allowed-hostname");
    tls.common_names = flags.List("client-cert-allowed-cn");
  } else {
    tls.hosts = flags.List("peer-cert-allowed-hostname");
    tls.common_names = flags.List("peer-cert-allowed-cn");
    tls.skips_host_check = flags.Switch("peer-skip-client-san-verification");
  }
  return tls;
}

absl::Status CheckTls(const TlsSettings& tls, const std::string& prefix) {
  if (tls.files.certificate.empty() != tls.files.key.empty()) {
    return Refuse(prefix + "cert-file", absl::StrCat("this flag and --", prefix, "key-file must be set together"));
  }
  if (tls.demands_certificates && tls.files.authority.empty()) {
    return Refuse(prefix + "client-cert-auth",
                  absl::StrCat("verifying certificates requires --", prefix, "trusted-ca-file"));
  }
  if (tls.files.authority.empty() && !(tls.common_names.empty() && tls.hosts.empty())) {
    return Refuse(prefix + "trusted-ca-file", "required to verify the names or hosts in certificates");
  }
  if (tls.automatic && !prefix.empty() && !tls.files.authority.empty()) {
    return Refuse("peer-auto-tls",
                  "self-signed certificates cannot be verified by a CA: set --peer-cert-file, or omit "
                  "--peer-trusted-ca-file");
  }
  return absl::OkStatus();
}

absl::Status CheckScheme(const std::vector<Url>& urls, const TlsSettings& tls, const std::string& flag) {
  for (const Url& url : urls) {
    if (url.is_secure && !tls.is_set()) {
      return Refuse(flag, absl::StrCat(FormatUrl(url), " requires a certificate and a key"));
    }
  }
  return absl::OkStatus();
}

absl::Status ReadCluster(const FlagValues& flags, Settings& settings) {
  const std::vector<std::string> parts = flags.List("initial-cluster");
  for (const std::string& part : parts) {
    const size_t equals = part.find('=');
    if (equals == std::string::npos)
      return Refuse("initial-cluster", absl::StrCat("'", part, "' must have the form NAME=URL"));
    const std::string url = part.substr(equals + 1);
    if (auto parsed = ParseUrl(url); !parsed.ok()) {
      return Refuse("initial-cluster", std::string(parsed.status().message()));
    }
    settings.initial_cluster[part.substr(0, equals)].push_back(url);
  }
  settings.names_cluster = !parts.empty();
  if (parts.empty()) settings.initial_cluster[settings.name] = settings.peer_urls;
  for (auto& [name, urls] : settings.initial_cluster) std::sort(urls.begin(), urls.end());
  const std::string state = flags.Text("initial-cluster-state");
  if (state != "new" && state != "existing") return Refuse("initial-cluster-state", "must be 'new' or 'existing'");
  settings.joins = state == "existing";
  settings.token = flags.Text("initial-cluster-token");
  settings.may_vote_twice = flags.Switch("unsafe-may-vote-twice");
  settings.forces_new_cluster = flags.Switch("force-new-cluster");
  return absl::OkStatus();
}

absl::Status ReadCompaction(const FlagValues& flags, Settings& settings) {
  const std::string mode = flags.Text("auto-compaction-mode");
  std::string kept = flags.Text("auto-compaction-retention");
  const bool is_number =
      !kept.empty() && std::all_of(kept.begin(), kept.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (mode == "revision") {
    const auto [end, error] = std::from_chars(kept.data(), kept.data() + kept.size(), settings.compaction_revisions);
    if (!is_number || error != std::errc()) return Refuse("auto-compaction-retention", "must be a number of revisions");
    return absl::OkStatus();
  }
  if (mode != "periodic") return Refuse("auto-compaction-mode", "must be 'periodic' or 'revision'");
  if (is_number && kept != "0") kept += "h";
  const auto micros = ParseDuration(kept);
  if (!micros.has_value()) return Refuse("auto-compaction-retention", "must be a duration, such as 1h");
  settings.compaction_micros = *micros;
  return absl::OkStatus();
}

bool IsAnyHost(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.empty() || host == "0.0.0.0" || host == "[::]";
}

// Reads the advertised client URLs, which default to the URLs that this member listens on.
absl::Status ReadClientUrls(const FlagValues& flags, Settings& settings) {
  if (auto advertised = ReadUrls(flags, "advertise-client-urls"); !advertised.ok()) return advertised.status();
  settings.client_urls = flags.List("advertise-client-urls");
  if (!settings.client_urls.empty()) return absl::OkStatus();
  for (const Url& url : settings.listen_clients) {
    const bool is_any = IsAnyHost(url.address);
    const std::string address = is_any ? "localhost" + url.address.substr(url.address.rfind(':')) : url.address;
    settings.client_urls.push_back(FormatUrl({url.is_secure, address}));
    if (!is_any) continue;
    settings.remarks.push_back(absl::StrCat("clients on other machines are told to use ", settings.client_urls.back(),
                                            ": set --advertise-client-urls"));
  }
  return absl::OkStatus();
}

absl::Status ReadAddresses(const FlagValues& flags, Settings& settings) {
  auto clients = ReadUrls(flags, "listen-client-urls");
  if (!clients.ok()) return clients.status();
  if (clients->empty()) return Refuse("listen-client-urls", "at least one URL is required");
  settings.listen_clients = *std::move(clients);
  if (absl::Status status = ReadClientUrls(flags, settings); !status.ok()) return status;
  auto more = ReadUrls(flags, "listen-client-http-urls");
  if (!more.ok()) return more.status();
  settings.listen_clients.insert(settings.listen_clients.end(), more->begin(), more->end());
  auto metrics = ReadUrls(flags, "listen-metrics-urls");
  if (!metrics.ok()) return metrics.status();
  settings.listen_metrics = *std::move(metrics);
  auto peers = ReadUrls(flags, "listen-peer-urls");
  if (!peers.ok()) return peers.status();
  if (peers->empty()) return Refuse("listen-peer-urls", "at least one URL is required");
  settings.listen_peers = *std::move(peers);
  const bool is_secure = settings.listen_peers.front().is_secure;
  const auto differs = [is_secure](const Url& url) { return url.is_secure != is_secure; };
  if (std::any_of(settings.listen_peers.begin(), settings.listen_peers.end(), differs)) {
    return Refuse("listen-peer-urls", "either all URLs or none must use https://");
  }
  settings.peer_urls = flags.List("initial-advertise-peer-urls");
  settings.names_peer_urls = flags.IsSaid("initial-advertise-peer-urls");
  if (settings.peer_urls.empty()) return Refuse("initial-advertise-peer-urls", "at least one URL is required");
  std::sort(settings.peer_urls.begin(), settings.peer_urls.end());
  return absl::OkStatus();
}

// Reads the flags of the corruption checks. etcd has two periodic checks, and Lockstep has one, which runs at the
// shorter interval of the enabled etcd checks.
void ReadCorruptionCheck(const FlagValues& flags, Settings& settings) {
  settings.checks_state_at_start = flags.Switch("experimental-initial-corrupt-check");
  bool checks_compactions = flags.Switch("experimental-compact-hash-check-enabled");
  for (const std::string& gate : flags.List("feature-gates")) {
    if (gate.starts_with("InitialCorruptCheck=")) settings.checks_state_at_start = !gate.ends_with("=false");
    if (gate.starts_with("CompactHashCheck=")) checks_compactions = !gate.ends_with("=false");
  }
  int64_t& interval = settings.state_check_interval_micros;
  interval = flags.DurationMicros("corrupt-check-time");
  const int64_t compaction_interval = flags.DurationMicros("compact-hash-check-time");
  if (checks_compactions && compaction_interval > 0 && (interval == 0 || compaction_interval < interval)) {
    interval = compaction_interval;
  }
}

absl::Status ReadQuota(const FlagValues& flags, Settings& settings) {
  if (!absl::SimpleAtoi(flags.Text("quota-backend-bytes"), &settings.quota_bytes)) {
    return Refuse("quota-backend-bytes", "must be a number");
  }
  if (settings.quota_bytes == 0) SetDefaultQuota(settings);
  if (settings.quota_bytes < 0) settings.quota_bytes = kQuotaBytesNone;
  return absl::OkStatus();
}

absl::Status ReadResponseLimit(const FlagValues& flags, Settings& settings) {
  // The maximum response size must exceed the maximum request size, so that any key that was written can be read.
  const uint64_t least = settings.request_bytes_max + 1024;
  constexpr uint64_t kMost = kResponseBytesLimit;
  const uint64_t bytes = flags.Number("max-response-bytes");
  if (bytes != 0 && (bytes < least || bytes > kMost)) {
    return Refuse("max-response-bytes",
                  absl::StrCat("must be 0, or from ", least, " (a little more than --max-request-bytes) to ", kMost));
  }
  if (bytes != 0) settings.response_bytes_max = bytes;
  return absl::OkStatus();
}

absl::Status ReadClientLimits(const FlagValues& flags, Settings& settings) {
  const uint64_t buffers = flags.Number("max-client-buffer-bytes");
  if (buffers != 0 && buffers < kClientBufferBytesMin) {
    return Refuse("max-client-buffer-bytes", absl::StrCat("must be 0, or at least ", kClientBufferBytesMin));
  }
  if (buffers != 0) settings.client_buffer_bytes_max = buffers;
  if (const uint64_t watches = flags.Number("max-watch-bytes"); watches != 0) settings.watch_bytes_max = watches;
  return absl::OkStatus();
}

absl::Status ReadBackupFormat(const FlagValues& flags, Settings& settings) {
  const std::string format = flags.Text("backup-format");
  if (format != "etcd" && format != "lockstep") return Refuse("backup-format", "must be 'etcd' or 'lockstep'");
  settings.backups_are_images = format == "lockstep";
  return absl::OkStatus();
}

absl::Status ReadStorage(const FlagValues& flags, Settings& settings) {
  const std::string engine = flags.Text("storage-engine");
  if (engine != "memory" && engine != "disk") return Refuse("storage-engine", "must be 'memory' or 'disk'");
  settings.keeps_on_disk = engine == "disk";
  settings.cache_bytes = flags.IsSaid("cache-bytes") ? flags.Number("cache-bytes") : DefaultCacheBytes();
  if (settings.keeps_on_disk && settings.cache_bytes < kvsm::DiskOptions::kCacheBytesMin) {
    return Refuse("cache-bytes", absl::StrCat("must be at least ", kvsm::DiskOptions::kCacheBytesMin, " bytes"));
  }
  if (!settings.keeps_on_disk && flags.IsSaid("cache-bytes")) {
    settings.remarks.emplace_back("--cache-bytes has no effect without --storage-engine=disk");
  }
  return absl::OkStatus();
}

absl::Status ReadTlsVersion(const FlagValues& flags, Settings& settings) {
  const std::string least = flags.Text("tls-min-version");
  if (least != "TLS1.2" && least != "TLS1.3") return Refuse("tls-min-version", "must be 'TLS1.2' or 'TLS1.3'");
  settings.allows_tls_1_2 = least == "TLS1.2";
  return absl::OkStatus();
}

absl::Status ReadLog(const FlagValues& flags, Settings& settings) {
  settings.log_level = flags.Text("log-level");
  settings.log_outputs = flags.List("log-outputs");
  if (!flags.Switch("enable-log-rotation")) return absl::OkStatus();
  if (settings.log_outputs.size() != 1 || !IsLogFile(settings.log_outputs.front())) {
    return Refuse("enable-log-rotation", "requires exactly one file in --log-outputs");
  }
  auto rotation = ParseLogRotation(flags.Text("log-rotation-config-json"));
  if (!rotation.ok()) return Refuse("log-rotation-config-json", std::string(rotation.status().message()));
  settings.log_rotation = *rotation;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Settings> MakeSettings(const FlagValues& flags) {
  Settings settings;
  settings.remarks = flags.remarks();
  settings.name = flags.Text("name");
  settings.data_dir = DataDirectoryOf(flags);
  settings.client_tls = ReadTls(flags, "");
  settings.peer_tls = ReadTls(flags, "peer-");
  settings.ciphers = flags.Text("cipher-suites");
  settings.certificate_years =
      static_cast<int>(std::clamp<uint64_t>(flags.Number("self-signed-cert-validity"), 1, 100));
  settings.hosts = flags.List("host-whitelist");
  if (absl::Status status = ReadOrigins(flags, settings); !status.ok()) return status;
  settings.heartbeat_micros = static_cast<int64_t>(flags.Number("heartbeat-interval")) * 1000;
  settings.election_timeout_micros = static_cast<int64_t>(flags.Number("election-timeout")) * 1000;
  settings.names_election_timeout = flags.IsSaid("election-timeout");
  if (!flags.IsSaid("heartbeat-interval")) {
    settings.heartbeat_micros =
        std::clamp<int64_t>(settings.election_timeout_micros / 5, 50'000, settings.heartbeat_micros);
  }
  settings.snapshot_entries = flags.Number("snapshot-count");
  settings.recording_bytes = flags.Number("recording-bytes");
  settings.records_answers = flags.Switch("record-answers");
  settings.answers_salt = flags.Text("record-answers-salt");
  if (settings.records_answers && settings.recording_bytes == 0) {
    return Refuse("record-answers", "requires a recording, but --recording-bytes is 0");
  }
  if (!settings.answers_salt.empty() && !settings.records_answers) {
    return Refuse("record-answers-salt", "requires --record-answers");
  }
  settings.request_bytes_max = flags.Number("max-request-bytes");
  settings.has_gateway = flags.Switch("enable-grpc-gateway");
  settings.learners_max = static_cast<uint32_t>(std::min<uint64_t>(flags.Number("max-learners"), UINT32_MAX));
  settings.is_observer = flags.Switch("observer");
  settings.transaction_operations_max = static_cast<uint32_t>(flags.Number("max-txn-ops"));
  settings.calls_max = static_cast<uint32_t>(flags.Number("max-concurrent-streams"));
  settings.keepalive_interval_micros = flags.DurationMicros("grpc-keepalive-interval");
  settings.keepalive_timeout_micros = flags.DurationMicros("grpc-keepalive-timeout");
  settings.progress_notify_micros = flags.DurationMicros("watch-progress-notify-interval");
  ReadCorruptionCheck(flags, settings);
  settings.advertised_version = flags.Text("advertised-version");
  if (absl::Status status = ReadLog(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadBackupFormat(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadStorage(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadQuota(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadTlsVersion(flags, settings); !status.ok()) return status;
  settings.auth_token = flags.Text("auth-token");
  // As in etcd, an invalid --auth-token-ttl or --bcrypt-cost falls back to the default.
  const uint64_t seconds = flags.Number("auth-token-ttl");
  settings.auth_token_ttl_seconds = seconds == 0 ? 300 : static_cast<int64_t>(std::min(seconds, kTokenSecondsMax));
  const uint64_t cost = flags.Number("bcrypt-cost");
  settings.bcrypt_cost = cost < 4 || cost > 31 ? 10 : static_cast<int>(cost);
  if (absl::Status status = ReadAddresses(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadCluster(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadCompaction(flags, settings); !status.ok()) return status;
  if (absl::Status status = CheckTls(settings.client_tls, ""); !status.ok()) return status;
  if (absl::Status status = CheckTls(settings.peer_tls, "peer-"); !status.ok()) return status;
  if (absl::Status status = CheckScheme(settings.listen_clients, settings.client_tls, "listen-client-urls");
      !status.ok()) {
    return status;
  }
  if (absl::Status status = CheckScheme(settings.listen_peers, settings.peer_tls, "listen-peer-urls"); !status.ok()) {
    return status;
  }
  if (settings.request_bytes_max > kRequestBytesMax) {
    return Refuse("max-request-bytes",
                  absl::StrCat("must be at most ", kRequestBytesMax, ", the size limit of a peer message"));
  }
  ScaleLimitsToMemory(settings);
  if (absl::Status status = ReadClientLimits(flags, settings); !status.ok()) return status;
  if (absl::Status status = ReadResponseLimit(flags, settings); !status.ok()) return status;
  if (settings.election_timeout_micros < 5 * settings.heartbeat_micros) {
    return Refuse("election-timeout", "must be at least five times --heartbeat-interval");
  }
  if (absl::Status status = ReadZooKeeperFlags(flags, settings); !status.ok()) return status;
  return settings;
}

}  // namespace lockstep::server
