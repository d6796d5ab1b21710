#include "server/member/client_servers.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "core/check.h"
#include "runtime/remedy.h"

namespace lockstep::server {
namespace {

// As in etcd, a gRPC message may exceed the request size limit by this many bytes.
constexpr size_t kRequestOverheadBytes = 512 << 10;
// While accepting new clients is paused, connections that have been idle for this long are closed.
constexpr int64_t kIdleTimeoutWhenFullMicros = 10'000'000;

HttpOptions MakeHttpOptions(const Settings& settings, const runtime::WebAccess& access,
                            std::shared_ptr<runtime::MemoryBudget> memory) {
  HttpOptions options;
  options.message_bytes_max = settings.request_bytes_max + kRequestOverheadBytes;
  options.body_bytes_max = 2 * options.message_bytes_max;  // A request is larger as JSON than as protobuf.
  options.calls_max = settings.calls_max;
  options.memory = std::move(memory);
  options.connections_max = settings.client_connections_max;
  options.call_micros = static_cast<int64_t>(settings.threshold_divisor - 1);
  options.access = access;
  if (settings.keepalive_interval_micros > 0) options.keepalive_interval_micros = settings.keepalive_interval_micros;
  if (settings.keepalive_timeout_micros > 0) options.keepalive_timeout_micros = settings.keepalive_timeout_micros;
  return options;
}

}  // namespace

runtime::WebAccess WebAccessOf(const Settings& settings, const std::map<NodeId, std::string>& peer_addresses) {
  runtime::WebAccess access{.origins = settings.origins, .hosts = settings.hosts};
  for (const auto& urls :
       {settings.listen_clients, settings.listen_metrics, settings.listen_peers, settings.zookeeper.admin_urls}) {
    for (const Url& url : urls) access.own_addresses.push_back(url.address);
  }
  for (const auto& texts : {settings.client_urls, settings.peer_urls}) {
    for (const std::string& text : texts) {
      if (const auto url = ParseUrl(text); url.ok()) access.own_addresses.push_back(url->address);
    }
  }
  for (const auto& [member, address] : peer_addresses) access.own_addresses.push_back(address);
  std::erase_if(access.own_addresses, [](const std::string& address) {
    return runtime::PortKindOf(address, /*is_encrypted=*/false) == runtime::PortKind::kSocketFile;
  });
  return access;
}

ClientServers::ClientServers(MemberEnvironment& env, const Settings& settings, const LogLines& log, SeldomLines& seldom,
                             std::shared_ptr<runtime::MemoryBudget> memory, const RpcMethods& methods, HttpPages pages,
                             HttpService& page_service)
    : env_(env),
      settings_(settings),
      log_(log),
      seldom_(seldom),
      client_service_{.clock = env.clock(),
                      .scheduler = env.scheduler(),
                      .methods = methods,
                      .pages = std::move(pages),
                      .options = MakeHttpOptions(settings, page_service.options.access, std::move(memory)),
                      .counters = {}},
      page_service_(page_service) {}

absl::Status ClientServers::Listen() {
  const auto paused = [this](const absl::Status& why, int64_t micros, uint32_t arrived) {
    accept_paused_micros_ += micros;
    client_service_.counters.Count(
        {RpcCode::kResourceExhausted, "it accepted no connections at " + std::string(why.message())}, arrived);
    seldom_.Warn("not accepting new clients until idle connections are closed", {{"why", std::string(why.message())}});
    client_server_->LeaveIdle(kIdleTimeoutWhenFullMicros);
  };
  const auto refused = [this] {
    ++refused_;
    client_service_.counters.Count(
        {RpcCode::kUnauthenticated, "the client's TLS handshake or certificate was refused"});
  };
  auto networks = env_.OpenClientNetworks(settings_, seldom_, {.refused = refused, .paused = paused});
  if (!networks.ok()) return networks.status();
  networks_ = *std::move(networks);
  client_server_ = std::make_unique<HttpServer>(client_service_, [this](const absl::Status& why) {
    log_.Debug("a client's connection has ended", {{"why", std::string(why.message())}});
  });
  page_server_ = std::make_unique<HttpServer>(page_service_);
  if (absl::Status status = ListenAt(settings_.listen_clients, *client_server_); !status.ok()) return status;
  return ListenAt(settings_.listen_metrics, *page_server_);
}

absl::Status ClientServers::ListenAt(const std::vector<Url>& urls, HttpServer& server) {
  std::set<std::string> addresses;
  for (const Url& url : urls) addresses.insert(url.address);
  for (const std::string& address : addresses) {
    const ClientNetworks::Port& port = networks_.ports.at(address);
    const auto chosen = server.Listen(*port.network, address, port.is_encrypted);
    if (!chosen.ok()) return chosen.status();
    bound_addresses_.try_emplace(address, *chosen);
    log_.Info("listening", {{"address", *chosen}});
  }
  return absl::OkStatus();
}

absl::Status ClientServers::ListenForZooKeeper(const ZooKeeperAccept& accept, HttpPages admin) {
  auto plain = ListenForZooKeeperAt(settings_.zookeeper.address, /*is_secure=*/false, accept);
  if (!plain.ok()) return plain.status();
  auto secure = ListenForZooKeeperAt(settings_.zookeeper.secure_address, /*is_secure=*/true, accept);
  if (!secure.ok()) return secure.status();
  if (!settings_.zookeeper.admin_urls.empty()) {
    admin_service_.emplace(HttpService{.clock = env_.clock(),
                                       .scheduler = env_.scheduler(),
                                       .methods = page_service_.methods,
                                       .pages = std::move(admin),
                                       .options = {.access = page_service_.options.access},
                                       .counters = {}});
    admin_service_->counters.on_forced_close = page_service_.counters.on_forced_close;
    auto server = std::make_unique<HttpServer>(*admin_service_);
    if (absl::Status status = ListenAt(settings_.zookeeper.admin_urls, *server); !status.ok()) {
      return runtime::WithRemedy({status.code(), "--zookeeper-admin-urls: " + std::string(status.message())},
                                 runtime::RemedyOf(status));
    }
    admin_server_ = std::move(server);
  }
  zookeeper_ = *std::move(plain);
  secure_zookeeper_ = *std::move(secure);
  return absl::OkStatus();
}

// Returns null if `address` is empty.
absl::StatusOr<std::unique_ptr<runtime::Listener>> ClientServers::ListenForZooKeeperAt(const std::string& address,
                                                                                       bool is_secure,
                                                                                       const ZooKeeperAccept& accept) {
  if (address.empty()) return std::unique_ptr<runtime::Listener>();
  runtime::Network* network = is_secure ? networks_.secure_zookeeper.get() : networks_.zookeeper.get();
  LOCKSTEP_CHECK(network != nullptr);
  auto listener = network->Listen(
      address, [=](std::unique_ptr<runtime::Connection> connection) { accept(std::move(connection), is_secure); });
  if (!listener.ok()) {
    const absl::Status& why = listener.status();
    return runtime::WithRemedy(
        {why.code(), "cannot open the port for ZooKeeper clients: " + std::string(why.message())},
        runtime::RemedyOf(why));
  }
  const std::string bound = (*listener)->address();
  log_.Info("listening for ZooKeeper clients", {{"address", bound}, {"tls", is_secure ? "true" : "false"}});
  const bool needs_certificate = is_secure && RequiresZooKeeperCertificates(settings_);
  if (!needs_certificate && runtime::PortKindOf(bound, /*is_encrypted=*/false) != runtime::PortKind::kLoopback) {
    log_.Warn("the ZooKeeper port is open to other hosts, and only ACLs protect znodes: etcd's users do not apply",
              {{"address", bound}});
  }
  return listener;
}

void ClientServers::Close() {
  zookeeper_.reset();
  secure_zookeeper_.reset();
  client_server_.reset();
  page_server_.reset();
  admin_server_.reset();
}

}  // namespace lockstep::server
