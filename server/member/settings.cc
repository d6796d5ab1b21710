#include "server/member/settings.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvsm/cluster_version.h"

namespace lockstep::server {
namespace {

absl::Status Refuse(const std::string& flag, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("--", flag, ": ", why));
}

// FNV-1a.
uint64_t Hash(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace

bool VerifiesZooKeeperCertificates(const Settings& settings) {
  return settings.zookeeper.has_tls() && !settings.client_tls.files.authority.empty() &&
         settings.zookeeper.client_auth != ZooKeeperSettings::ClientAuth::kNone;
}

bool RequiresZooKeeperCertificates(const Settings& settings) {
  return VerifiesZooKeeperCertificates(settings) &&
         settings.zookeeper.client_auth == ZooKeeperSettings::ClientAuth::kNeed;
}

absl::Status CheckInitialCluster(const Settings& settings) {
  const auto mine = settings.initial_cluster.find(settings.name);
  if (mine == settings.initial_cluster.end()) {
    return Refuse("initial-cluster", absl::StrCat("no member is called '", settings.name, "', as --name says"));
  }
  if (mine->second == settings.peer_urls) return absl::OkStatus();
  return Refuse("initial-cluster",
                absl::StrCat("'", settings.name, "' has the URLs ", absl::StrJoin(mine->second, ","),
                             ", but --initial-advertise-peer-urls says ", absl::StrJoin(settings.peer_urls, ",")));
}

std::optional<int64_t> ParseDuration(std::string_view text) {
  static constexpr std::pair<std::string_view, double> kUnits[] = {{"ms", 1e3},   {"us", 1},   {"ns", 1e-3},
                                                                   {"h", 3600e6}, {"m", 60e6}, {"s", 1e6}};
  if (text == "0") return 0;
  if (text.empty()) return std::nullopt;
  double micros = 0;
  while (!text.empty()) {
    double value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc() || value < 0) return std::nullopt;
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    const auto* unit = std::find_if(std::begin(kUnits), std::end(kUnits),
                                    [text](const auto& candidate) { return text.starts_with(candidate.first); });
    if (unit == std::end(kUnits)) return std::nullopt;
    text.remove_prefix(unit->first.size());
    micros += value * unit->second;
  }
  if (micros > 9e15) return std::nullopt;
  return static_cast<int64_t>(micros);
}

uint32_t NewestClusterVersion() { return kvsm::kClusterVersionMax; }

bool AuthenticatesPeers(const Settings& settings) {
  return settings.listen_peers.front().is_secure && !settings.peer_tls.files.authority.empty();
}

bool ChecksPeerHosts(const Settings& settings) {
  return AuthenticatesPeers(settings) && !settings.peer_tls.skips_host_check;
}

uint64_t FoundedClusterId(const Settings& settings) {
  std::string text = settings.token;
  for (const auto& [name, urls] : settings.initial_cluster) {
    absl::StrAppend(&text, "\n", name, "=", absl::StrJoin(urls, ","));
  }
  return std::max<uint64_t>(1, Hash(text));
}

}  // namespace lockstep::server
