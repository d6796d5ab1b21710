#include "server/member/zookeeper_port.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/cluster_version.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "server/etcd/service/member_id.h"
#include "server/zookeeper/admin_commands.h"

namespace lockstep::server {
namespace {

constexpr int64_t kStallPollsPerElectionTimeout = 4;
constexpr int64_t kAdminRetryMicros = 1000;

// Returns the port of a "host:port", or "-1", as ZooKeeper prints it, if the address is empty.
std::string PortOrNone(const std::string& address) {
  return address.empty() ? "-1" : address.substr(address.rfind(':') + 1);
}

zookeeper::Mode ModeOf(const State& state) {
  const Configuration& configuration = state.configuration();
  if (configuration.learners.contains(state.id)) return zookeeper::Mode::kObserver;
  if (state.role != Role::kLeader) return zookeeper::Mode::kFollower;
  const bool is_alone = configuration.voters.size() == 1 && configuration.learners.empty();
  return is_alone ? zookeeper::Mode::kStandalone : zookeeper::Mode::kLeader;
}

// Anyone can get a digest or ip identity, so only the other schemes keep strangers out.
bool ProtectsZooKeeper(const Settings& settings) {
  if (settings.zookeeper.address.empty() && RequiresZooKeeperCertificates(settings)) return true;
  const std::vector<std::string>& schemes = settings.zookeeper.options.required_schemes;
  return !schemes.empty() &&
         std::ranges::all_of(schemes, [](const auto& scheme) { return scheme == "sasl" || scheme == "x509"; });
}

// Returns true if no client without a certificate can connect to etcd's API.
bool ProtectsEtcdPorts(const Settings& settings) {
  return std::ranges::all_of(settings.listen_clients, [&settings](const Url& url) {
    return url.is_secure && !settings.client_tls.files.authority.empty();
  });
}

}  // namespace

ZooKeeperPort::ZooKeeperPort(const Member& member)
    : member_(member),
      poll_timer_(member.env.scheduler()),
      stall_(ApplyStall::kTimeoutsBeforeDismissal * member.settings.election_timeout_micros),
      stall_timer_(member.env.scheduler()) {}

absl::StatusOr<std::unique_ptr<ZooKeeperPort>> ZooKeeperPort::Open(const Member& member, ClientServers& clients) {
  zookeeper::Options options = member.settings.zookeeper.options;
  if (absl::Status status = zookeeper::CheckOptions(options); !status.ok()) return status;
  std::unique_ptr<ZooKeeperPort> port(new ZooKeeperPort(member));
  // The ZooKeeper server is created below. That is safe, because `accept` runs only in later tasks.
  const auto accept = [raw = port.get()](std::unique_ptr<runtime::Connection> connection, bool is_secure) {
    raw->server_->Accept(std::move(connection), is_secure);
  };
  const auto admin = [raw = port.get()](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
    raw->ServeAdmin(request.path, reply);
  };
  if (absl::Status status = clients.ListenForZooKeeper(accept, admin); !status.ok()) return status;
  options.configuration_lines.insert(
      options.configuration_lines.begin(),
      {"clientPort=" + PortOrNone(clients.zookeeper_address()),
       "secureClientPort=" + PortOrNone(clients.secure_zookeeper_address()), "dataDir=" + member.settings.data_dir,
       "dataLogDir=" + member.settings.data_dir, absl::StrCat("tickTime=", member.settings.heartbeat_micros / 1000)});
  port->StartServer(options);
  return port;
}

void ZooKeeperPort::StartServer(const zookeeper::Options& options) {
  const auto report = [&seldom = member_.seldom](std::string_view address, const absl::Status& why) {
    // The client's port is omitted, so that a client that keeps reconnecting produces identical log lines, which the
    // rate-limited logger suppresses.
    const std::string host(address.substr(0, address.rfind(':')));
    seldom.Warn("closed a ZooKeeper connection",
                {LogLines::Private("client", host), {"why", std::string(why.message())}});
  };
  MemberEnvironment& env = member_.env;
  server_ = std::make_unique<zookeeper::Server>(env.clock(), env.scheduler(), env.entropy(), *this, options, report,
                                                member_.store.memory());
  member_.machine.SetZnodeObserver(&server_->observer(), [this] { server_->OnStateReplaced(); });
  member_.store.SetLeaderChanged([this] { server_->OnLeaderChanged(); });
  poll_timer_.Set(0, [this] { Poll(); });
  stall_timer_.Set(0, [this] { PollStall(); });
}

void ZooKeeperPort::ServeAdmin(const std::string& path, const std::shared_ptr<HttpReply>& reply) {
  const std::string root = member_.settings.zookeeper.admin_path + "/";
  if (path == root || path + "/" == root) {
    return reply->Respond({.content_type = "text/html", .body = zookeeper::ListAdminCommands(root)});
  }
  if (!path.starts_with(root)) return reply->Respond({.status = 404, .body = "404 page not found\n"});
  std::optional<std::string> answer = server_->RunAdminCommand(path.substr(root.size()));
  if (answer.has_value()) return reply->Respond({.content_type = "application/json", .body = *std::move(answer)});
  member_.env.scheduler().RunAfter(kAdminRetryMicros,
                                   lifetime_.Guard([this, path, reply] { ServeAdmin(path, reply); }));
}

void ZooKeeperPort::Poll() {
  poll_timer_.Set(election_timeout_micros(), [this] { Poll(); });
  const State& state = member_.node.state();
  earlier_round_ =
      std::exchange(last_round_, {state.current_term, state.role == Role::kLeader ? state.leading.round : 0});
  // Whether etcd's authentication is on is known only once the member has caught up.
  if (!member_.publication.is_done()) return;
  WarnIfHalfProtected();
  WarnIfRecovering();
}

void ZooKeeperPort::WarnIfRecovering() {
  const bool waits = server_->statistics().defers_ephemerals;
  if (std::exchange(is_recovering_, waits) || !waits) return;
  member_.seldom.Warn("ZooKeeper's clients wait for the sessions from before the recovery",
                      {{"why",
                        "their holders may still rely on their locks, so no ephemeral node is created until "
                        "--zookeeper-max-session-timeout has passed"}});
}

void ZooKeeperPort::PollStall() {
  const int64_t interval_micros = member_.settings.election_timeout_micros / kStallPollsPerElectionTimeout;
  stall_timer_.Set(interval_micros, [this] { PollStall(); });
  stall_.Poll(member_.node, interval_micros, member_.machine.pauses());
}

void ZooKeeperPort::WarnIfHalfProtected() {
  const Settings& settings = member_.settings;
  const bool protects_etcd = member_.machine.state()->auth().enabled() || ProtectsEtcdPorts(settings);
  const bool differs = !settings.listen_clients.empty() && protects_etcd != ProtectsZooKeeper(settings);
  if (std::exchange(is_half_protected_, differs) || !differs) return;
  member_.seldom.Warn("only one of the two client protocols requires authentication",
                      {{"why", protects_etcd ? "anyone who reaches the ZooKeeper port can fill the quota: set "
                                               "--zookeeper-enforce-auth-schemes to sasl or x509"
                                             : "anyone who reaches etcd's client URLs can back up all znodes and "
                                               "change the cluster: run 'etcdctl auth enable'"}});
}

uint32_t ZooKeeperPort::needed_cluster_version() const {
  return member_.settings.zookeeper.options.has_sasl() ? kvsm::kClusterVersionSasl : kvsm::kClusterVersionZnodes;
}

ZooKeeperPort::~ZooKeeperPort() {
  lifetime_.End();
  member_.store.SetLeaderChanged(nullptr);
  member_.machine.SetZnodeObserver(nullptr, nullptr);
  server_.reset();
}

int64_t ZooKeeperPort::election_timeout_micros() const {
  return std::max(member_.settings.election_timeout_micros, member_.node.headway().timeout_micros);
}

std::string ZooKeeperPort::WhyUnavailable() const {
  const kvsm::Machine& machine = *member_.machine.state();
  if (machine.HasAlarm(etcdserverpb::CORRUPT)) {
    return "the CORRUPT alarm is active: replace the corrupt member, then run 'etcdctl alarm disarm'";
  }
  if (member_.node.state().leader == kNoNode) return "this member has no leader";
  if (!member_.publication.is_done() || !member_.store.is_open()) return "this member is catching up";
  if (member_.ending.is_pending()) return "--force-new-cluster is ending the former sessions";
  if (stall_.is_stalled()) return "this member does not apply what the others have committed: check its disk";
  if (machine.cluster_version() >= needed_cluster_version()) return "";
  return absl::StrCat("ZooKeeper's protocol", member_.settings.zookeeper.options.has_sasl() ? " with SASL" : "",
                      " needs cluster version ", needed_cluster_version(), ", but the cluster is at version ",
                      machine.cluster_version(),
                      machine.is_downgraded()
                          ? ": cancel the downgrade"
                          : ": if that lasts, upgrade and start every member, or remove those that are gone");
}

std::string ZooKeeperPort::WhyStarting() {
  if (has_started_) return "";
  const kvsm::Machine& machine = *member_.machine.state();
  const uint32_t needed = needed_cluster_version();
  // The cluster version rises only once every member runs a release that supports it.
  const auto holds_back = [&](NodeId peer) {
    if (const auto version = member_.node.ApplicationVersionOf(peer)) return *version < needed;
    return peer != member_.node.state().id && !member_.node.peers().trouble(peer).ok();
  };
  NodeSet members = member_.node.state().configuration().Members();
  for (const auto& [id, listed] : machine.members().all()) members.insert(NodeOf(id));
  const bool awaits_upgrade =
      machine.cluster_version() < needed && (machine.is_downgraded() || std::ranges::any_of(members, holds_back));
  const bool awaits_operator = awaits_upgrade || machine.HasAlarm(etcdserverpb::CORRUPT);
  std::string why = member_.publication.is_done() && awaits_operator ? "" : WhyUnavailable();
  has_started_ = why.empty();
  return why;
}

zookeeper::ReplicaStatus ZooKeeperPort::status() const {
  const State& state = member_.node.state();
  return {.why_unavailable = WhyUnavailable(),
          .is_corrupt = member_.machine.state()->HasAlarm(etcdserverpb::CORRUPT),
          .is_stalled = stall_.is_stalled(),
          .mode = ModeOf(state),
          .server_id = state.id.number,
          .allows_sasl = member_.machine.state()->cluster_version() >= kvsm::kClusterVersionSasl,
          .is_readable = member_.publication.is_done() && !member_.ending.is_pending()};
}

zookeeper::ReplicaHealth ZooKeeperPort::health() const {
  const State& state = member_.node.state();
  const kvsm::Machine& machine = *member_.machine.state();
  const FileUsage files = member_.env.file_usage();
  zookeeper::ReplicaHealth health{.voters = static_cast<int64_t>(state.configuration().voters.size()),
                                  .is_full = machine.HasAlarm(etcdserverpb::NOSPACE) || !member_.has_disk_space(),
                                  .store_bytes = machine.bytes(),
                                  .quota_bytes = member_.store.quota_bytes(),
                                  .open_files = files.open,
                                  .open_files_max = files.limit,
                                  .leader_id = state.leader.number};
  std::map<uint64_t, std::string> learner_addresses;
  for (const auto& [id, member] : machine.members().all()) {
    if (member.peerurls().empty()) continue;
    (member.islearner() ? learner_addresses : health.voter_addresses)[kvsm::NumberOf(id)] =
        ParseUrl(member.peerurls(0)).value_or(Url()).address;
  }
  if (state.role != Role::kLeader) return health;
  for (const auto& [id, progress] : state.leading.peers) {
    if (progress.acked_round == 0 || std::pair(state.current_term, progress.acked_round) < earlier_round_) continue;
    ++health.active_peers;
    if (progress.mode != ProgressMode::kReplicate) continue;
    ++(state.configuration().learners.contains(id) ? health.synced_learners : health.synced_voters);
    health.synced_learner_addresses.insert(learner_addresses.extract(id.number));
  }
  return health;
}

void ZooKeeperPort::Submit(std::string batch, std::function<void(bool is_applied)> done) {
  member_.store.SubmitZnodes(batch, lifetime_.Guard(std::move(done)));
}

void ZooKeeperPort::AwaitFresh(std::function<void(bool is_fresh)> done) {
  member_.store.AwaitFresh(lifetime_.Guard(std::move(done)));
}

void ZooKeeperPort::RunAside(std::function<void()> work, std::function<void()> done) {
  if (worker_ == nullptr) worker_ = member_.env.MakeExecutor();
  worker_->Run(std::move(work), lifetime_.Guard(std::move(done)));
}

void ZooKeeperPort::ConfirmLeader(std::function<void(bool is_confirmed)> done) {
  const auto report = lifetime_.Guard(std::move(done));
  if (member_.node.ConfirmLeader([report](const runtime::Answer& answer) { report(answer.ok()); }).ok()) return;
  member_.env.scheduler().RunAfter(0, [report] { report(false); });
}

void ZooKeeperPort::VisitUnapplied(BatchVisitor visit) const {
  using kvsm::CommandKind;
  // A batch has no effect while the alarm is active, or if a downgrade has overtaken the first one.
  if (member_.machine.state()->HasAlarm(etcdserverpb::CORRUPT) || state() == nullptr) return;
  int64_t log_millis = member_.machine.state()->log_millis();
  member_.node.VisitUnapplied([&](std::string_view bytes) {
    const std::optional<kvsm::Command> command = kvsm::DecodeCommand(bytes);
    if (!command.has_value()) return false;
    const CommandKind kind = kvsm::PlainKind(command->kind);
    log_millis = std::max(log_millis, command->log_millis);
    if (kind == CommandKind::kZnodes) return visit(command->body, log_millis);
    if (kind != CommandKind::kChangeMember) return kind != CommandKind::kAlarm;
    // These changes only edit the row of a member that stays.
    using Change = kvsm::proto::ChangeMember;
    Change change;
    return change.ParseFromArray(command->body.data(), static_cast<int>(command->body.size())) &&
           (change.action() == Change::PUBLISH || change.action() == Change::UPDATE ||
            change.action() == Change::PROMOTE);
  });
}

}  // namespace lockstep::server
