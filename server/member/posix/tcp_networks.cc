#include "server/member/posix/tcp_networks.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "runtime/posix/tcp_network.h"
#include "runtime/posix/unix_socket.h"
#include "server/member/networks.h"
#include "server/member/posix/certificates.h"

namespace lockstep::server {
namespace {

// Converts the standard cipher suite names in the flag to OpenSSL's names. TLS 1.3 suites are always allowed.
absl::StatusOr<std::string> OpenSslCiphers(const std::string& names) {
  std::string ciphers;
  for (const absl::string_view part : absl::StrSplit(names, ',', absl::SkipEmpty())) {
    const std::string name(part);
    std::string ours = OPENSSL_cipher_name(name.c_str());
    // Go's older names for some cipher suites lack the "_SHA256" suffix.
    if (ours == "(NONE)") ours = OPENSSL_cipher_name((name + "_SHA256").c_str());
    if (ours == "(NONE)") {
      return absl::InvalidArgumentError(absl::StrCat("--cipher-suites: unknown cipher '", name, "'"));
    }
    if (!ours.starts_with("TLS_")) absl::StrAppend(&ciphers, ciphers.empty() ? "" : ":", ours);
  }
  return ciphers;
}

// Client connections leave this many file descriptors free for the Raft log, for peers and for the metrics port,
// in addition to those reserved for the storage engine.
constexpr uint32_t kFilesReservedFromClients = 150;

std::string HostOf(const std::string& address) {
  const std::string host_and_port = runtime::CertificateAddress(address);
  return host_and_port.substr(0, host_and_port.rfind(':'));
}

runtime::TlsFiles FilesOf(const TlsSettings& tls) {
  return {.certificate = tls.files.certificate,
          .key = tls.files.key,
          .authority = tls.files.authority,
          .revoked = tls.files.revoked};
}

// Returns a callback that logs the TLS events of `role`, which is "client" or "member". `refused` may be null.
runtime::TlsTold LogTlsEvents(const LogLines& log, SeldomLines& seldom, std::string role,
                              std::function<void()> refused) {
  return [&log, &seldom, role = std::move(role), refused = std::move(refused)](
             runtime::TlsEvent event, const std::string& whom, const absl::Status& why) {
    if (event == runtime::TlsEvent::kReloaded)
      return log.Info("reloaded the certificates", {{"for", role}, {"file", whom}});
    if (event == runtime::TlsEvent::kKeptOld) {
      seldom.Warn("cannot load the changed certificates; keeping the old ones",
                  {{"for", role}, {"file", whom}, {"why", std::string(why.message())}});
      return;
    }
    if (refused != nullptr) refused();
    LogRefusal(seldom, role, whom, why);
  };
}

CertificateExpiry ExpiryOf(std::shared_ptr<runtime::TlsContext> tls) {
  if (tls == nullptr) return nullptr;
  return [tls = std::move(tls)] { return tls->expires_seconds(); };
}

std::vector<Url> HttpUrls(const Settings& settings) {
  std::vector<Url> urls = settings.listen_clients;
  for (const auto* more : {&settings.listen_metrics, &settings.zookeeper.admin_urls}) {
    urls.insert(urls.end(), more->begin(), more->end());
  }
  return urls;
}

bool IsListenedFor(const Settings& settings, const Url& url) { return std::ranges::contains(HttpUrls(settings), url); }

// ClientTls holds the TLS contexts of the client ports. All of them are null if clients use no TLS.
struct ClientTls {
  std::shared_ptr<runtime::TlsContext> required;
  std::shared_ptr<runtime::TlsContext>
      optional;  // This context is set if some address also serves clients without TLS.
  // These are set if ZooKeeper's clients have a secure port, or one with and without TLS. They ignore ALPN.
  std::shared_ptr<runtime::TlsContext> zookeeper;
  std::shared_ptr<runtime::TlsContext> unified_zookeeper;
};

absl::StatusOr<ClientTls> LoadClientTls(const Settings& settings, const runtime::TlsTold& on_event) {
  if (!settings.client_tls.is_set()) return ClientTls{};
  runtime::TlsFiles files = FilesOf(settings.client_tls);
  if (settings.client_tls.automatic) {
    const std::string host = settings.listen_clients.empty() ? "localhost" : HostOf(settings.listen_clients[0].address);
    auto made = MakeCertificate(settings.data_dir + "/fixtures/client", host, settings.certificate_years);
    if (!made.ok()) return made.status();
    files.certificate = made->certificate;
    files.key = made->key;
  }
  auto ciphers = OpenSslCiphers(settings.ciphers);
  if (!ciphers.ok()) return ciphers.status();
  // As in etcd, setting a client CA requires every client to present a certificate that the CA has signed.
  runtime::TlsPolicy policy{
      .verify = files.authority.empty() ? runtime::TlsVerify::kNever : runtime::TlsVerify::kAlways,
      .allows_tls_1_2 = settings.allows_tls_1_2,
      .speaks_http = true,
      .ciphers = *ciphers,
      .common_names = settings.client_tls.common_names,
      .hosts = settings.client_tls.hosts};
  auto required = runtime::TlsContext::Load(files, policy, on_event);
  if (!required.ok()) return required.status();
  ClientTls tls{.required = *std::move(required)};
  runtime::TlsPolicy zookeeper = policy;
  zookeeper.speaks_http = false;
  if (!RequiresZooKeeperCertificates(settings)) {
    zookeeper.verify =
        VerifiesZooKeeperCertificates(settings) ? runtime::TlsVerify::kIfShown : runtime::TlsVerify::kNever;
  }
  for (const bool is_unified : {false, true}) {
    if (is_unified ? !settings.zookeeper.unifies_port : settings.zookeeper.secure_address.empty()) continue;
    zookeeper.accepts_plain = is_unified;
    auto loaded = runtime::TlsContext::Load(files, zookeeper, on_event);
    if (!loaded.ok()) return loaded.status();
    (is_unified ? tls.unified_zookeeper : tls.zookeeper) = *std::move(loaded);
  }
  const auto has_both = [&settings](const Url& url) { return IsListenedFor(settings, {!url.is_secure, url.address}); };
  if (std::ranges::none_of(HttpUrls(settings), has_both)) return tls;
  policy.accepts_plain = true;
  auto optional = runtime::TlsContext::Load(files, policy, on_event);
  if (!optional.ok()) return optional.status();
  tls.optional = *std::move(optional);
  return tls;
}

}  // namespace

absl::StatusOr<std::optional<PeerTls>> MakePeerTls(const Settings& settings) {
  const TlsSettings& tls = settings.peer_tls;
  if (!settings.listen_peers.front().is_secure) return std::optional<PeerTls>();
  PeerTls peer{.files = FilesOf(tls)};
  if (tls.automatic) {
    auto made = MakeCertificate(settings.data_dir + "/fixtures/peer", HostOf(settings.listen_peers.front().address),
                                settings.certificate_years);
    if (!made.ok()) return made.status();
    peer.files = *std::move(made);
  }
  // Without a CA, peers cannot be authenticated, and TLS provides only encryption.
  if (!AuthenticatesPeers(settings)) {
    peer.policy.verify = runtime::TlsVerify::kNever;
    return std::optional(peer);
  }
  peer.policy.checks_host = true;
  peer.policy.refuses_clients = true;
  peer.policy.common_names = tls.common_names;
  peer.policy.hosts = tls.hosts;
  return std::optional(peer);
}

absl::StatusOr<PeerNetwork> OpenTcpPeerNetwork(runtime::EventLoop& loop, const Settings& settings, const LogLines& log,
                                               SeldomLines& seldom) {
  const auto tls = MakePeerTls(settings);
  if (!tls.ok()) return tls.status();
  std::shared_ptr<runtime::TlsContext> context;
  if (tls->has_value()) {
    auto loaded =
        runtime::TlsContext::Load((*tls)->files, (*tls)->policy, LogTlsEvents(log, seldom, "member", nullptr));
    if (!loaded.ok()) return loaded.status();
    context = *std::move(loaded);
  }
  return PeerNetwork{std::make_unique<runtime::TcpNetwork>(loop, context), ExpiryOf(context)};
}

absl::StatusOr<ClientNetworks> OpenTcpClientNetworks(runtime::EventLoop& loop, const Settings& settings,
                                                     const LogLines& log, SeldomLines& seldom,
                                                     ClientPortEvents events) {
  const auto tls = LoadClientTls(settings, LogTlsEvents(log, seldom, "client", std::move(events.refused)));
  if (!tls.ok()) return tls.status();
  ClientNetworks networks{.certificate_expiry = ExpiryOf(tls->required)};
  const auto add = [&](const std::vector<Url>& urls, const runtime::TcpOptions& options) {
    for (const Url& url : urls) {
      const bool has_tls = tls->required != nullptr && IsListenedFor(settings, {true, url.address});
      const bool is_encrypted = has_tls && !IsListenedFor(settings, {false, url.address});
      std::shared_ptr<runtime::TlsContext> context;
      if (has_tls) context = is_encrypted ? tls->required : tls->optional;
      networks.ports.try_emplace(
          url.address,
          ClientNetworks::Port{std::make_unique<runtime::TcpNetwork>(loop, context, options), is_encrypted});
    }
  };
  // Disable the TCP timeout for unacknowledged data on client connections, because a client may read slowly.
  const runtime::TcpOptions client_options{
      .keepalive_seconds = 30,
      .unacknowledged_seconds = 0,
      .reserved_files = kFilesReservedFromClients,
      .paused = [paused = std::move(events.paused)](const absl::Status& why, uint32_t arrived) {
        paused(why, runtime::TcpOptions::kPauseMicros, arrived);
      }};
  add(settings.listen_clients, client_options);
  if (!settings.zookeeper.address.empty()) {
    networks.zookeeper = std::make_unique<runtime::TcpNetwork>(loop, tls->unified_zookeeper, client_options);
  }
  if (!settings.zookeeper.secure_address.empty()) {
    if (tls->zookeeper == nullptr) {
      return absl::InvalidArgumentError("the secure port for ZooKeeper clients needs a certificate and a key");
    }
    networks.secure_zookeeper = std::make_unique<runtime::TcpNetwork>(loop, tls->zookeeper, client_options);
  }
  // The other HTTP ports may use the reserved file descriptors, so that health probes succeed even while clients use
  // all the descriptors that they are allowed.
  const auto warn = [&seldom](const absl::Status& why, uint32_t /*arrived*/) {
    seldom.Warn("cannot take a connection at a monitoring port", {{"why", std::string(why.message())}});
  };
  add(HttpUrls(settings), {.keepalive_seconds = 30, .unacknowledged_seconds = 0, .paused = warn});
  return networks;
}

}  // namespace lockstep::server
