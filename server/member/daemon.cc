#include "server/member/daemon.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/driver/driver.h"
#include "runtime/recording/recorder.h"
#include "server/etcd/service/member_id.h"
#include "server/http/shared_port.h"
#include "server/member/auto_compaction.h"
#include "server/member/corrupt_leader.h"
#include "server/member/join.h"
#include "server/member/member_monitor.h"
#include "server/member/monitoring/certificate_monitor.h"
#include "server/member/monitoring/health_pages.h"
#include "server/member/monitoring/metrics_page.h"
#include "server/member/monitoring/pages.h"
#include "server/member/networks.h"
#include "server/member/refusals.h"
#include "server/member/service_options.h"
#include "server/member/session_ending.h"
#include "server/member/space_guard.h"
#include "server/member/zookeeper_port.h"
#include "server/rpc/reflection.h"

namespace lockstep::server {
namespace {

constexpr int64_t kDrainMicros = 500'000;
constexpr int64_t kWithdrawalMicros = 2'000'000;
constexpr int64_t kDrainStepMicros = 10'000;
constexpr int64_t kReadinessPollMicros = 10'000;
constexpr int64_t kHandOverMicros = 2'000'000;
constexpr int64_t kHeartbeatsAfterHandOver = 2;
// A former leader stays for slow voters at most this long, because supervisors commonly kill after ten seconds.
constexpr int64_t kStayMicrosMax = 5'000'000;
// This many entries of 1 MiB fit the driver's cache. Older ones that have left it are read off the event loop.
constexpr uint64_t kResidentEntries = 16;
constexpr std::string_view kForMembers =
    "This port is for members: the certificate must be valid for the host of a member's peer URL.\n";
// Half of etcd's spread: of few members, two seldom begin within a round trip of each other even so.
constexpr uint32_t kElectionSpreadPercent = 50;
// A member that starts waits for a quarter of the election timeout, but long enough for the others to reach it.
constexpr int64_t kFirstElectionMicrosMin = 250'000;

// Bounds the entries that wait for a slow link or disk, which no account of the pool is charged for.
void FitReplicationToPool(uint64_t pool_bytes, runtime::DriverOptions& driver) {
  constexpr uint64_t kWindowBytesMin = 8 << 20;
  constexpr uint64_t kWindowsPerPool = 32;
  // A backlog must hold the writes that all members have admitted.
  constexpr uint64_t kWindowsPerBacklog = 5;
  const uint64_t window_bytes = std::max(kWindowBytesMin, pool_bytes / kWindowsPerPool);
  driver.core.inflight_bytes_max = std::min(driver.core.inflight_bytes_max, window_bytes);
  driver.backlog_bytes_max = std::min(driver.backlog_bytes_max, kWindowsPerBacklog * window_bytes);
}

}  // namespace

// Made once there is a node and clients are listened for; gone before the node is.
struct Daemon::Parts {
  explicit Parts(Daemon& daemon)
      : members(daemon.env_, daemon.log_, *daemon.peers_.network, daemon.book_, daemon.services_,
                daemon.node_watch_.peers(), *daemon.node_, daemon.stopped_),
        corrupt_leader(daemon.env_.scheduler(), PollMicros(daemon.settings_.election_timeout_micros), daemon.machine_,
                       *daemon.node_),
        compaction(
            daemon.env_.clock(), daemon.env_.scheduler(), daemon.settings_, daemon.log_, daemon.machine_,
            [&daemon] { return daemon.node_->state().role == Role::kLeader; },
            [&daemon](int64_t revision) { daemon.services_.Compact(revision); }),
        certificates(
            daemon.env_, daemon.log_,
            {{"clients", daemon.clients_.certificate_expiry()}, {"members", daemon.peers_.certificate_expiry}}),
        vitals({daemon.env_, daemon.settings_, daemon.log_, daemon.seldom_, daemon.machine_, *daemon.running_,
                daemon.node_watch_, daemon.clients_.service().counters, daemon.zookeeper_.get()}),
        health(daemon.env_.scheduler(), daemon.machine_, daemon.services_, daemon.publication_, vitals, *daemon.node_,
               daemon.zookeeper_.get(), daemon.settings_.is_observer),
        metrics({.env = daemon.env_,
                 .settings = daemon.settings_,
                 .machine = daemon.machine_,
                 .timed_machine = daemon.timed_machine_,
                 .services = daemon.services_,
                 .node = *daemon.node_,
                 .node_watch = daemon.node_watch_,
                 .clients = daemon.clients_,
                 .certificates = certificates,
                 .health = health,
                 .vitals = vitals,
                 .zookeeper = daemon.zookeeper_.get()}),
        pages(daemon.env_, daemon.settings_, daemon.book_, *daemon.node_, health, metrics) {}

  MemberMonitor members;
  CorruptLeaderGuard corrupt_leader;
  AutoCompaction compaction;
  CertificateMonitor certificates;
  Vitals vitals;
  HealthPages health;
  MetricsPage metrics;
  Pages pages;
};

absl::StatusOr<std::unique_ptr<Daemon>> Daemon::Start(MemberEnvironment& env, const LogLines& log, SeldomLines& seldom,
                                                      Resources resources, std::function<void()> ready,
                                                      std::function<void(const absl::Status&)> stopped) {
  if (absl::Status status = resources.data->OpenEngine(); !status.ok()) return status;
  std::unique_ptr<Daemon> daemon(
      new Daemon(env, log, seldom, std::move(resources), std::move(ready), std::move(stopped)));
  const Settings& settings = daemon->settings_;
  log.Info("starting", {{"name", settings.name},
                        {"member", HexId(daemon->book_.record().self)},
                        {"cluster", absl::StrFormat("%x", daemon->book_.record().cluster_id)},
                        {"data-dir", settings.data_dir}});
  const auto warn = [&log](const absl::Status& why) {
    if (!why.ok()) log.Warn("other users can reach the data", {{"why", std::string(why.message())}});
  };
  warn(env.MakePrivate(settings.data_dir));
  if (const std::string why = WhyDataCannotFit(settings); !why.empty()) {
    log.Warn("the process may run out of memory before the store reaches its quota", {{"why", why}});
  }
  absl::Status status = daemon->OpenNode();
  if (status.ok()) {
    // What tells the member whose log reaches furthest, when a majority is lost.
    const LogPosition last = daemon->node_->state().last_log();
    log.Info("opened", {{"last-term", absl::StrCat(last.term)}, {"last-index", absl::StrCat(last.index)}});
  }
  if (status.ok()) status = daemon->clients_.Listen();
  if (status.ok()) status = daemon->OpenZooKeeperPort();
  if (status.ok()) status = daemon->data_->FinishStart();
  if (!status.ok()) return status;
  for (const absl::Status& why : daemon->running_->exposed_directories()) warn(why);
  daemon->Begin();
  return daemon;
}

JsonGateway::Aside Daemon::Aside(const std::unique_ptr<Executor>& executor) {
  // The executors are constructed after their users, so the pointer is read only when there is work.
  return [this, &executor](std::function<void()> work, std::function<void()> done) {
    executor->Run(std::move(work), lifetime_.Guard(std::move(done)));
  };
}

Daemon::Daemon(MemberEnvironment& env, const LogLines& log, SeldomLines& seldom, Resources resources,
               std::function<void()> ready, std::function<void(const absl::Status&)> stopped)
    : env_(env),
      data_(std::move(resources.data)),
      settings_(data_->settings()),
      log_(log),
      seldom_(seldom),
      ready_(std::move(ready)),
      stopped_(std::move(stopped)),
      machine_(data_->TakeStorage()),
      timed_machine_(env.clock(), machine_),
      book_(env, settings_, machine_, data_->record()),
      service_monitor_(
          settings_, log, seldom_, book_, machine_, stopped_,
          {.problems = [this] { return Problems(); }, .node = [this]() -> runtime::Group& { return *node_; }}),
      services_(env.clock(), env.scheduler(), machine_,
                MakeServiceOptions(settings_, book_.record(),
                                   std::make_shared<runtime::MemoryBudget>(env.scheduler(), MemoryLimitsOf(settings_)),
                                   env.entropy(), service_monitor_, std::move(resources.jwt), Aside(password_worker_),
                                   settings_.keeps_on_disk ? Aside(reader_) : nullptr)),
      memory_monitor_(env.scheduler(), settings_, log, seldom_, machine_, services_),
      founding_(env, settings_, log, book_, kRequestMicros, [this] { return node_->status(); }),
      node_watch_(env, settings_, log, seldom_, book_, services_, founding_, stopped_,
                  [this] {
                    if (parts_ != nullptr) parts_->members.OnRemoved();
                  }),
      gateway_(env.scheduler(), methods_, Aside(worker_)),
      page_service_{.clock = env.clock(),
                    .scheduler = env.scheduler(),
                    .methods = no_methods_,
                    .pages = [this](const HttpRequest& request,
                                    const std::shared_ptr<HttpReply>& reply) { parts_->pages.Serve(request, reply); },
                    .options = {.access = WebAccessOf(settings_, book_.record().addresses)},
                    .counters = {}},
      refusal_service_{.clock = env.clock(),
                       .scheduler = env.scheduler(),
                       .methods = no_methods_,
                       .pages =
                           [](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
                             reply->Respond({.status = 403, .body = std::string(kForMembers)});
                           },
                       .options = {},
                       .counters = {}},
      page_server_(page_service_),
      refusal_server_(refusal_service_),
      clients_(
          env, settings_, log, seldom_, services_.memory(), methods_,
          [this](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
            if (!settings_.has_gateway || !gateway_.Serve(request, reply)) parts_->pages.Serve(request, reply);
          },
          page_service_),
      publication_(env.scheduler(), book_, services_, [this] { OnPublished(); }),
      peers_(std::move(resources.peers)),
      worker_(env.MakeExecutor()),
      password_worker_(env.MakeExecutor()),
      reader_(env.MakeExecutor()) {
  gateway_.CountIn(clients_.service());
  memory_monitor_.LogForcedCloses(clients_.service(), "clients");
  memory_monitor_.LogForcedCloses(page_service_, "monitoring");
  AddMethods();
  health_.Set("", false);
}

void Daemon::AddMethods() {
  RpcMethods all;
  services_.Register(all);
  if (settings_.records_answers) {
    response_recorder_ =
        std::make_unique<ResponseRecorder>(env_.clock(), AnswersSalt(book_.record().cluster_id, settings_.answers_salt),
                                           [this](const traces::proto::Told& told) {
                                             if (node_ != nullptr && running_->recorder() != nullptr)
                                               running_->recorder()->Keep(told);
                                           });
    all = response_recorder_->Watch(all);
  }
  const Refusals refusals = {
      .is_learner =
          [this] {
            return !settings_.is_observer && node_->state().configuration().learners.contains(book_.record().self);
          },
      .apart = [this] { return founding_.apart(); },
      .awaits_members = [this](const std::shared_ptr<RpcCall>& call,
                               std::function<void()> again) { return publication_.Await(call, std::move(again)); }};
  GuardMethods(all, refusals, methods_);
  health_.Register(methods_);
  RegisterReflection(methods_);
}

Daemon::~Daemon() {
  lifetime_.End();
  // Calls end before what they ask: first the clients', then the node's. Both may still have work for the worker.
  clients_.Close();
  publication_.Stop();
  parts_.reset();
  zookeeper_.reset();
  session_ending_.reset();
  node_ = nullptr;
  running_.reset();
}

std::unique_ptr<runtime::Network> Daemon::SharePeerPort(runtime::Network& below) {
  const auto choose = [this](const runtime::Connection& connection) -> HttpServer& {
    const absl::Status status = ChecksPeerHosts(settings_) ? book_.CheckMember(connection) : absl::OkStatus();
    if (status.ok()) return page_server_;
    node_watch_.OnTrouble("whoever asks for a page", status);
    return refusal_server_;
  };
  const bool has_tls = settings_.listen_peers.front().is_secure;
  return WithAllPeerAddresses(std::make_unique<SharedPortNetwork>(env_.scheduler(), below, has_tls, choose), settings_);
}

absl::Status Daemon::OpenNode() {
  const MemberRecord& record = book_.record();
  if (!settings_.has_peer_port && record.addresses.size() > 1) {
    return absl::FailedPreconditionError(
        absl::StrCat(settings_.data_dir, " belongs to a cluster of several members, so this one needs its peer URL"));
  }
  machine_.SetBeforeUsers([this] { book_.MarkUsers(); });
  runtime::GroupOptions options;
  options.segment_bytes = settings_.segment_bytes;
  options.cluster = record.cluster_id;
  options.id = record.self;
  options.application_version = settings_.cluster_version_max;
  if (record.is_founder) options.founding = FoundingConfiguration(settings_, record);
  options.unsafe_may_vote_twice = settings_.may_vote_twice;
  options.directory = settings_.data_dir + "/member";
  options.listen_address = settings_.listen_peers.front().address;
  options.announced_address = ParseUrl(settings_.peer_urls.front())->address;
  options.addresses = record.addresses;
  options.checks_certificate_names = !settings_.listen_peers.front().is_secure;
  options.checks_certificate_hosts = ChecksPeerHosts(settings_);
  options.member_poll_micros = settings_.heartbeat_micros;
  options.driver.election_timeout_micros = settings_.election_timeout_micros;
  options.driver.first_election_micros = std::max(kFirstElectionMicrosMin, settings_.election_timeout_micros / 4);
  options.driver.election_spread_percent = kElectionSpreadPercent;
  options.driver.heartbeat_micros = settings_.heartbeat_micros;
  options.driver.core.resident_entries = kResidentEntries;
  if (settings_.memory_bytes != 0) FitReplicationToPool(settings_.memory_bytes, options.driver);
  if (settings_.snapshot_entries != 0) options.driver.core.snapshot_interval_entries = settings_.snapshot_entries;
  auto node =
      env_.StartNode(settings_, options,
                     {timed_machine_, node_watch_, [this](runtime::Network& below) { return SharePeerPort(below); }});
  if (!node.ok()) return node.status();
  running_ = *std::move(node);
  node_ = &running_->group();
  book_.OnOpened(node_->state());
  node_->SetNoteReceiver([this](NodeId source, std::string_view bytes) { services_.ReceiveFromPeer(source, bytes); });
  services_.SetMembersChanged([this] {
    publication_.OnMembersChanged();
    parts_->members.OnMembersChanged();
  });
  space_guard_ = std::make_unique<SpaceGuard>(env_, log_, *node_, machine_, [this] {
    // The services may act on a change of the table before they report it, so the addresses come from the table itself.
    return parts_ != nullptr ? parts_->members.addresses().Store()
                             : absl::UnavailableError("this member is not running");
  });
  services_.Attach(*space_guard_, *this, env_.entropy().Draw());
  session_ending_ = std::make_unique<SessionEnding>(
      SessionEnding::Member{env_.scheduler(), settings_, seldom_, book_, machine_, services_, publication_, *node_});
  node_->FilterMessages([this](const runtime::Envelope& envelope) {
    const bool is_held_back = session_ending_ != nullptr && session_ending_->is_awaited();
    return !is_held_back && (may_send_ == nullptr || may_send_(envelope));
  });
  return absl::OkStatus();
}

absl::Status Daemon::OpenZooKeeperPort() {
  if (!settings_.zookeeper.is_enabled()) return absl::OkStatus();
  auto port = ZooKeeperPort::Open({env_, settings_, seldom_, machine_, services_, *node_, publication_,
                                   *session_ending_, [this] { return CheckSpace(*node_, machine_).ok(); }},
                                  clients_);
  if (!port.ok()) return port.status();
  zookeeper_ = *std::move(port);
  return absl::OkStatus();
}

std::vector<std::string> Daemon::Problems() const {
  std::vector<std::string> problems;
  if (parts_ == nullptr) return problems;
  for (auto& [name, why] : parts_->vitals.Checks()) {
    if (!why.empty()) problems.push_back(std::move(why));
  }
  if (!CheckSpace(*node_, machine_).ok()) {
    problems.emplace_back("the disk is full");
  } else if (const absl::Status disk = node_->status().storage; !disk.ok() && !absl::IsDeadlineExceeded(disk)) {
    problems.emplace_back("the disk fails: see this member's log");
  }
  return problems;
}

std::string Daemon::WriteMetrics() const { return parts_->metrics.Write(); }

void Daemon::ConfirmLeader(const std::function<void(bool)>& done) const {
  const auto answered = [done](const runtime::Answer& answer) { done(answer.status.ok()); };
  if (!services_.figures().has_leader || !node_->Read("", ReadLevel::kLinearizable, answered).ok()) done(false);
}

void Daemon::OnLogRemembered(const absl::Status& status) {
  if (status.ok()) return;
  log_.Warn("cannot record that this member has a log; the next start would not notice the loss of member/",
            {{"why", std::string(status.message())}});
}

void Daemon::Begin() {
  if (node_->has_driver()) OnLogRemembered(book_.KeepHasLogNow());
  parts_ = std::make_unique<Parts>(*this);
  publication_.Begin(*node_);
  parts_->members.Begin();
  parts_->certificates.Begin();
  parts_->compaction.Begin();
}

void Daemon::OnPublished() {
  book_.KeepHasLog(lifetime_.Guard([this](const absl::Status& status) {
    OnLogRemembered(status);
    AnnounceReadiness();
  }));
}

void Daemon::AnnounceReadiness() {
  if (is_stopping_) return;
  if (session_ending_->is_awaited() || (zookeeper_ != nullptr && !zookeeper_->WhyStarting().empty())) {
    env_.scheduler().RunAfter(kReadinessPollMicros, lifetime_.Guard([this] { AnnounceReadiness(); }));
    return;
  }
  health_.Set("", true);
  // In words that tools wait for.
  log_.Info("published", {{"name", settings_.name}});
  log_.Info("enabled capabilities for version", {{"version", settings_.advertised_version}});
  log_.Info("ready to serve client requests", {{"name", settings_.name}});
  ready_();
}

void Daemon::Shutdown(std::function<void()> done) {
  log_.Info("stopping");
  is_stopping_ = true;
  health_.Set("", false);
  publication_.Stop();
  parts_->members.Stop();
  parts_->compaction.Stop();
  // Members that have not heard of the new leader yet may still pass requests on: they are told.
  int64_t stay_micros = kHeartbeatsAfterHandOver * settings_.heartbeat_micros;
  if (const runtime::Driver* const driver = node_->driver()) {
    stay_micros = std::max(stay_micros, std::min(driver->MicrosNeededAfterHandover(), kStayMicrosMax));
  }
  const auto stop_serving = [this, stay_micros, done = std::move(done)] {
    services_.DismissWaiters();
    clients_.Shutdown();
    if (zookeeper_ != nullptr) zookeeper_->Shutdown();
    env_.scheduler().RunAfter(stay_micros, lifetime_.Guard([this, done] {
      Drain(done, env_.clock().ReadMonotonic().micros + kDrainMicros);
    }));
  };
  const bool leads = node_->state().role == Role::kLeader;
  const auto go_on = [this, stop_serving, leads, told = std::make_shared<bool>(false)] {
    if (std::exchange(*told, true)) return;
    // Only a leader can answer the writes that it has committed, also those that other members have forwarded.
    AwaitApplied(leads ? node_->state().commit_index : 0, env_.clock().ReadMonotonic().micros, stop_serving);
  };
  node_->HandOver(lifetime_.Guard([this, go_on](const runtime::Answer& answer) {
    if (!answer.status.ok()) log_.Info("leadership stays", {{"why", std::string(answer.status.message())}});
    go_on();
  }));
  env_.scheduler().RunAfter(kHandOverMicros, lifetime_.Guard([go_on] { go_on(); }));
}

void Daemon::AwaitApplied(Index index, int64_t progress_micros, const std::function<void()>& done) {
  const bool is_stalled = env_.clock().ReadMonotonic().micros - progress_micros >= kHandOverMicros;
  if (node_->state().applied_index >= index || is_stalled) return done();
  // The applied index cannot show progress, because it advances in batches.
  const uint64_t applied = timed_machine_.commands();
  env_.scheduler().RunAfter(kDrainStepMicros, lifetime_.Guard([this, index, progress_micros, applied, done] {
    const bool has_progressed = timed_machine_.commands() > applied;
    AwaitApplied(index, has_progressed ? env_.clock().ReadMonotonic().micros : progress_micros, done);
  }));
}

void Daemon::Drain(std::function<void()> done, int64_t until_micros) {
  const bool has_zookeeper_clients = zookeeper_ != nullptr && zookeeper_->statistics().connections > 0;
  const int64_t now = env_.clock().ReadMonotonic().micros;
  const bool has_clients = clients_.connections() > 0 || has_zookeeper_clients;
  // A key that stayed in line would win its lock unnoticed, so its deletion may wait for an election or a slow disk.
  const bool awaits_waiters = services_.has_waiters() && now < until_micros + kWithdrawalMicros;
  if ((!has_clients || now >= until_micros) && !awaits_waiters) {
    parts_->vitals.EndPeriod(now);
    return done();
  }
  env_.scheduler().RunAfter(
      kDrainStepMicros, lifetime_.Guard([this, done = std::move(done), until_micros] { Drain(done, until_micros); }));
}

}  // namespace lockstep::server
