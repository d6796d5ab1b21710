#include "server/member/member_server.h"

#include <string>
#include <utility>
#include <vector>

#include "server/member/auth_token.h"
#include "server/member/daemon.h"
#include "server/member/introduction.h"
#include "server/member/restore/restore_finish.h"
#include "server/member/rival_search.h"

namespace lockstep::server {
namespace {

// Returns an error unless the member could listen on all of its addresses. `peers` is its peer network.
absl::Status CheckPorts(MemberEnvironment& env, const Settings& settings, SeldomLines& log, runtime::Network& peers) {
  const auto clients = env.OpenClientNetworks(settings, log, {.refused = [] {}, .paused = [](const auto&...) {}});
  if (!clients.ok()) return clients.status();
  std::vector<std::pair<std::string, runtime::Network*>> ports = {
      {settings.zookeeper.address, clients->zookeeper.get()},
      {settings.zookeeper.secure_address, clients->secure_zookeeper.get()}};
  for (const Url& url : settings.listen_peers) {
    if (settings.has_peer_port) ports.emplace_back(url.address, &peers);
  }
  for (const auto& [address, port] : clients->ports) ports.emplace_back(address, port.network.get());
  for (const auto& [address, network] : ports) {
    if (network == nullptr) continue;
    if (const auto listener = network->Listen(address, [](auto) {}); !listener.ok()) return listener.status();
  }
  return absl::OkStatus();
}

}  // namespace

struct MemberServer::Startup {
  std::unique_ptr<PendingRestore> restore;
  Daemon::Resources resources;
  // These two use the peer network of `resources`.
  std::unique_ptr<Introduction> introduction;
  std::unique_ptr<RivalSearch> search;
};

MemberServer::MemberServer(MemberEnvironment& env, Settings settings, const LogLines& log, Callbacks callbacks)
    : env_(env),
      settings_(std::move(settings)),
      log_(log),
      callbacks_(std::move(callbacks)),
      seldom_(log, env.clock()) {}

MemberServer::~MemberServer() = default;

void MemberServer::Start() {
  startup_ = std::make_unique<Startup>();
  auto restore = FinishRestore(env_, settings_, log_, [this](const absl::Status& status) {
    startup_->restore.reset();
    AfterStep(status.ok() ? OpenNetwork() : status);
  });
  if (!restore.ok()) return AfterStep(restore.status());
  startup_->restore = *std::move(restore);
  if (startup_->restore == nullptr) AfterStep(OpenNetwork());
}

absl::Status MemberServer::OpenNetwork() {
  Daemon::Resources& resources = startup_->resources;
  auto jwt = ReadAuthToken(env_, settings_.auth_token);
  if (!jwt.ok()) return jwt.status();
  resources.jwt = *std::move(jwt);
  if (settings_.listen_peers.front().is_secure && !AuthenticatesPeers(settings_)) {
    log_.Warn("peers are not authenticated, so anyone can connect as a member: set --peer-trusted-ca-file");
  }
  auto peers = env_.OpenPeerNetwork(settings_, seldom_);
  if (!peers.ok()) return peers.status();
  resources.peers = *std::move(peers);
  // Nothing undoes the forcing of a new cluster, so a start that is bound to fail must not get that far.
  if (settings_.forces_new_cluster) {
    if (absl::Status status = CheckPorts(env_, settings_, seldom_, *resources.peers.network); !status.ok())
      return status;
  }
  auto search =
      RivalSearch::ForFormerLeader(env_, *resources.peers.network, settings_, AfterSearch(&MemberServer::OpenData));
  if (!search.ok()) return search.status();
  startup_->search = *std::move(search);
  return startup_->search != nullptr ? absl::OkStatus() : OpenData();
}

std::function<void(const absl::Status&)> MemberServer::AfterSearch(absl::Status (MemberServer::*next)()) {
  return [this, next](const absl::Status& status) {
    startup_->search.reset();
    AfterStep(status.ok() ? (this->*next)() : status);
  };
}

absl::Status MemberServer::OpenData() {
  Daemon::Resources& resources = startup_->resources;
  auto data = MemberData::Open(env_, settings_, log_);
  if (!data.ok()) return data.status();
  resources.data = *std::move(data);
  if (resources.data->has_identity()) {
    startup_->search = RivalSearch::ForOriginal(env_.scheduler(), *resources.peers.network, settings_,
                                                resources.data->record(), AfterSearch(&MemberServer::StartDaemon));
    return startup_->search != nullptr ? absl::OkStatus() : StartDaemon();
  }

  auto introduction = Introduction::Start(env_, *resources.peers.network, settings_,
                                          [this](const absl::StatusOr<MemberRecord>& record) {
                                            const absl::Status status = startup_->resources.data->SetIdentity(record);
                                            startup_->introduction.reset();
                                            AfterStep(status.ok() ? StartDaemon() : status);
                                          });
  if (!introduction.ok()) return introduction.status();
  startup_->introduction = *std::move(introduction);
  return absl::OkStatus();
}

absl::Status MemberServer::StartDaemon() {
  auto daemon =
      Daemon::Start(env_, log_, seldom_, std::move(startup_->resources), callbacks_.ready, callbacks_.stopped);
  if (!daemon.ok()) return daemon.status();
  daemon_ = *std::move(daemon);
  return absl::OkStatus();
}

void MemberServer::AfterStep(const absl::Status& status) {
  if (status.ok() && daemon_ == nullptr) return;
  startup_.reset();
  callbacks_.started(status);
}

bool MemberServer::awaits_restored_members() const { return startup_ != nullptr && startup_->restore != nullptr; }

void MemberServer::Shutdown(std::function<void()> done) { daemon_->Shutdown(std::move(done)); }

}  // namespace lockstep::server
