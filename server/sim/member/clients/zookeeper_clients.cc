#include "server/sim/member/clients/zookeeper_clients.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/command.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/member/zookeeper_port.h"
#include "server/sim/member/checks/late_sessions.h"
#include "server/sim/member/process.h"
#include "server/sim/service/disk_application.h"
#include "server/sim/service/evidence.h"
#include "server/sim/service/reload_check.h"
#include "server/zookeeper/sim/evidence.h"
#include "server/zookeeper/sim/export_check.h"
#include "server/zookeeper/sim/ledger.h"
#include "server/zookeeper/sim/lock_client.h"
#include "server/zookeeper/sim/random_client.h"
#include "server/zookeeper/sim/stalled_client.h"
#include "server/zookeeper/sim/visitors.h"
#include "sim/process/client_computer.h"
#include "sim/process/step_queue.h"
#include "sim/promises.h"

namespace lockstep::sim::member {

class ZooKeeperClients::Parts {
 public:
  Parts(Context& context, Fleet& fleet)
      : context_(context),
        world_(context.world),
        fleet_(fleet),
        computer_(context, /*drift_ppm_max=*/0),
        zk_{.world = context.world,
            .tasks = computer_.tasks(),
            .network = context.wires.network(),
            .options = context.tuning.zookeeper,
            .drift_ppm_max = context.tuning.drift_ppm_max,
            .first_goal = kOwnGoalNames.size(),
            .pick_target = [this](const zk::Ledger* ledger) { return PickTarget(ledger); },
            .stamp_of = [this](uint32_t server) { return StampOf(fleet_[server]); }},
        generator_(zk_),
        visitors_(zk_, generator_),
        visit_timer_(context.tasks),
        check_timer_(context.tasks) {}

  bool is_enabled() const { return context_.tuning.zookeeper_servers != 0; }
  void FollowLog();
  void CheckPromptPings();
  void Start();
  void Stop();
  void StartStalledClient(const Host& host);
  std::deque<zk::Session>& idle_clients() { return idle_clients_; }
  bool StartIdleClients(int count) {
    constexpr uint32_t kLastIdleClient = 199;
    if (std::ranges::none_of(fleet_.Members(), [](const Host* host) { return HasPort(*host); })) return false;
    idle_clients_.clear();
    for (uint32_t i = 0; std::cmp_less(i, count); ++i) {
      idle_clients_.emplace_back(zk_, kLastIdleClient - i, /*follows_clusters=*/true, zk::Session::Callbacks())
          .AskForLongestTimeout();
    }
    return true;
  }
  void PlanRecovery(Procedure& recovery);
  void PlanLoad(Procedure& recovery);
  void CheckFinalState();

  static bool HasPort(const Host& host) {
    return host.is_listening() && host.server()->daemon()->settings().zookeeper.is_enabled();
  }

 private:
  static constexpr int64_t kCheckMicros = 100'000;

  // Progress records when the process on one host last applied a command, and how many snapshots it has restored.
  struct Progress {
    uint64_t process = 0;
    uint64_t restores = 0;
    int64_t applied_micros = 0;
    int64_t in_time_micros = 0;  // The last check that found no connection past its deadline ran then.
    bool had_stale_clients = false;
    // For `stalled_micros`, the member has had clients, committed entries to apply, and this applied index, number of
    // slices and latency.
    std::tuple<Index, uint64_t, int64_t> position;
    int64_t stalled_micros = 0;
  };

  zk::Ledger& LedgerOf(const ClusterRecord& cluster) { return ledgers_.try_emplace(cluster.number, zk_).first->second; }
  zk::Target TargetOf(const Host& host) {
    return {host.number(), ZooKeeperAddress(host.number(), *host.cluster()), &LedgerOf(*host.cluster())};
  }
  std::optional<zk::Target> PickTarget(const zk::Ledger* ledger);
  static zk::PortStamp StampOf(const Host& host);
  void BeforeApply(const Host& host, const std::shared_ptr<kvsm::Machine>& offline,
                   std::span<const runtime::Command> commands);
  void Visit();
  void ResumeInherited();
  void CheckCutOffMembers();
  void CheckStall(const Host& host, bool has_clients, Progress& progress);

  Context& context_;
  World& world_;
  Fleet& fleet_;
  ClientComputer computer_;
  zk::Context zk_;
  std::map<uint32_t, zk::Ledger> ledgers_;  // The key is the cluster's number.
  std::map<uint32_t, Progress> progress_;   // The key is the server's number.
  std::vector<std::string> first_log_;      // Holds the commands of the first cluster.
  Index first_log_end_ = 0;
  bool is_stopped_ = false;
  zk::RequestGenerator generator_;
  std::deque<zk::RandomClient> clients_;
  std::deque<zk::LockClient> lock_clients_;
  std::deque<zk::Session> survivors_;  // These sessions go on after the faults, while all others must expire.
  std::deque<zk::Session> idle_clients_;
  zk::Visitors visitors_;
  std::optional<LateSessions> late_sessions_;
  StepQueue ping_steps_{context_, context_.pace_micros(), [](const std::string&) {}};
  runtime::Timer visit_timer_;
  runtime::Timer check_timer_;
  runtime::Timer resume_timer_{context_.tasks};
};

void ZooKeeperClients::Parts::FollowLog() {
  context_.describe_command = [](std::string_view command) {
    const auto decoded = kvsm::DecodeCommand(command);
    if (!decoded.has_value() || decoded->kind != kvsm::CommandKind::kZnodes) return DescribeCommand(command);
    return "ZooKeeper {" + zk::DescribeBatch(decoded->body) + "}";
  };
  context_.before_apply = [this](uint32_t server, const auto& offline, std::span<const runtime::Command> commands) {
    BeforeApply(fleet_[server], offline, commands);
  };
  context_.on_leader_confirmed = [this](uint32_t server) {
    if (fleet_[server].cluster() != nullptr) LedgerOf(*fleet_[server].cluster()).NoteConfirmation(server);
  };
}

void ZooKeeperClients::Parts::CheckPromptPings() {
  std::vector<Host*> members = fleet_.Members();
  if (std::ranges::any_of(members, [](Host* host) { return host->command_line().is_old_release; })) return;
  std::erase_if(members, [](Host* host) { return !HasPort(*host); });
  for (const Host* host : members) {
    ping_steps_.Retry(absl::StrCat("server ", host->number(), " serves a ZooKeeper session"),
                      [this, host](StepQueue::Done done) { visitors_.Probe(TargetOf(*host), false, std::move(done)); });
  }
  const auto open = std::make_shared<size_t>(members.size());
  for (const Host* host : members) ping_steps_.Do([=, this] { visitors_.Ping(TargetOf(*host), [open] { --*open; }); });
  ping_steps_.Await("the pings are answered", [open] { return *open == 0; });
  const int64_t deadline = world_.now + world_.scenario.liveness_bound_micros;
  while (!ping_steps_.is_idle() && world_.now < deadline && !world_.failed()) context_.RunNextTask();
  if (ping_steps_.is_idle() || !world_.checks.liveness) return;
  world_.Fail("ServesAtAnySpeed", kNoNode, "without faults, this never happened: " + ping_steps_.Describe());
}

void ZooKeeperClients::Parts::Start() {
  FollowLog();
  context_.while_applying = [this] {
    for (zk::RandomClient& client : clients_) client.ReadSoon();
  };
  uint32_t number = 0;
  for (int64_t count = world_.choices.Between(1, 4); count > 0; --count)
    clients_.emplace_back(zk_, ++number, generator_);
  for (int count = zk_.Pick({0, 2, 3}); count > 0; --count) lock_clients_.emplace_back(zk_, ++number, lock_clients_);
  Visit();
  ResumeInherited();
  CheckCutOffMembers();
  late_sessions_.emplace(context_, fleet_, zk_, LedgerOf(context_.clusters.front()));
}

std::optional<zk::Target> ZooKeeperClients::Parts::PickTarget(const zk::Ledger* ledger) {
  const bool tries_old_clusters = zk_.OneIn(4);
  const Host* const host = fleet_.Pick([&](const Host& any) {
    if (any.cluster() == nullptr || !HasZooKeeperPort(context_, any.number(), any.command_line())) return false;
    // A cluster gets no clients until a member has applied a command. Before that, the model does not know which
    // sessions the cluster has inherited.
    const zk::Ledger& hosts_ledger = LedgerOf(*any.cluster());
    if (!hosts_ledger.has_begun()) return false;
    return ledger != nullptr ? ledger == &hosts_ledger : tries_old_clusters || fleet_.Serves(any);
  });
  if (host == nullptr) return std::nullopt;
  const auto is_old = [host](const Host& any) {
    return any.cluster() == host->cluster() && any.command_line().is_old_release;
  };
  if (host->is_ready() && !fleet_.Select(is_old).empty()) zk_.Reach(zk::Goal::kOldReleaseWaitedFor);
  return TargetOf(*host);
}

zk::PortStamp ZooKeeperClients::Parts::StampOf(const Host& host) {
  if (!HasPort(host) || host.process()->is_dead()) return std::nullopt;
  const server::ZooKeeperPort* const port = host.server()->daemon()->zookeeper();
  if (port == nullptr) return std::nullopt;
  const zookeeper::ServerStatistics statistics = port->statistics();
  if (statistics.is_shut_down) return std::nullopt;
  return std::pair(host.process()->id(), statistics.connections_dropped);
}

void ZooKeeperClients::Parts::BeforeApply(const Host& host, const std::shared_ptr<kvsm::Machine>& offline,
                                          std::span<const runtime::Command> commands) {
  // This check skips some hosts. A process that the simulator has killed keeps running until its current task ends,
  // but what it applies has no effect. A member that is expected to refuse to start does not have the cluster's
  // state.
  if (world_.over || &host == &fleet_.stranger() || host.cluster() == nullptr || host.process()->is_dead() ||
      host.is_forgetful()) {
    return;
  }
  ClusterRecord& cluster = *host.cluster();
  zk::Ledger& ledger = LedgerOf(cluster);
  const std::shared_ptr<kvsm::Machine> store = offline != nullptr ? offline : host.store();
  if (!ledger.has_begun()) {
    LOCKSTEP_CHECK(store != nullptr);
    // A cluster that has applied no command passes on what it has inherited.
    const ClusterRecord* heir = &cluster;
    while (heir->imported_znodes == nullptr && heir->parent != nullptr && !LedgerOf(*heir->parent).has_begun())
      heir = heir->parent;
    if (heir->imported_znodes != nullptr) {
      ledger.Import(store, *heir->imported_znodes, heir->import_lacks_writes);
    } else {
      ledger.Inherit(store, heir->parent == nullptr ? nullptr : &LedgerOf(*heir->parent));
    }
  }
  if (cluster.forced_starts > 0 && store != nullptr) ledger.FollowRaise(store, commands.front().index);
  if (cluster.forced_starts > 1) ledger.NoteRepeatedForce();
  for (const runtime::Command& command : commands) {
    ledger.Follow(host.number(), command);
    if (cluster.parent != nullptr || command.index <= first_log_end_) continue;
    first_log_.emplace_back(command.bytes);
    first_log_end_ = command.index;
  }
  if (host.was_ready()) ledger.CheckInheritedUpTo(cluster.inherited_zxid);
  cluster.newest_zxid = ledger.zxid();
  if (store == nullptr || offline != nullptr || store->is_applying()) return;

  // The state of a member is compared with the model whenever it has been loaded from a disk or a snapshot.
  const server::Daemon& daemon = *host.server()->daemon();
  const Progress now{host.process()->id(), daemon.machine().restores(), world_.now};
  Progress& progress = progress_[host.number()];
  const bool is_restarted = now.process != progress.process;
  if (is_restarted || now.restores != progress.restores) {
    ledger.CheckReplica(host.number(), *store, commands.front().index);
    const zk::Goal restarted =
        daemon.settings().keeps_on_disk ? zk::Goal::kReloadedFromDisk : zk::Goal::kReloadedFromMemory;
    if (store->znodes() != nullptr) zk_.Reach(is_restarted ? restarted : zk::Goal::kSnapshotInstalled);
  }
  progress = now;
}

void ZooKeeperClients::Parts::Visit() {
  visit_timer_.Set(world_.choices.Between(100'000, 1'500'000), [this] {
    Visit();
    visitors_.Visit(clients_[world_.choices.Below(clients_.size())].session());
    for (int guests = zk_.Pick({1, 3}); guests > 0; --guests) visitors_.VisitAsGuest();
    CheckExport(zk_, LedgerOf(context_.clusters.back()));
  });
}

// Checks that a member which applies no commands, and so cannot renew its lease, closes its sessions' connections. It
// must do so within two thirds of the session timeout, or within the lease period plus a grace period. That is
// `cut_off_millis` or two election timeouts, but at most half of the session timeout.
// A member that applies its entries slowly gets three times their latency more.
// It then has a quarter of a lease period, because it notices a deadline only at a timer's next tick. That also holds
// if the deadline moves into the past, because a change of the leader resets the latency.
void ZooKeeperClients::Parts::CheckCutOffMembers() {
  check_timer_.Set(kCheckMicros, [this] { CheckCutOffMembers(); });
  const zookeeper::Options& options = zk_.options;
  for (const Host* host : fleet_.Select(HasPort)) {
    Progress& progress = progress_[host->number()];
    if (progress.process != host->process()->id()) continue;
    const zk::Ledger& ledger = LedgerOf(*host->cluster());
    const auto& peers = host->process()->network().peers();
    const zk::WriteStream* client = nullptr;
    for (const std::string_view peer : peers) {
      const zk::WriteStream* const stream = ledger.FindStream(peer.substr(0, peer.find(':')));
      // A client that has closed its session needs no lease, and may take its time to read that response.
      if (stream != nullptr && !stream->applied.empty() &&
          stream->sent[stream->applied.size() - 1].op == znodes::OpCode::kCloseSession) {
        continue;
      }
      if (client == nullptr || (stream != nullptr && stream->timeout_millis < client->timeout_millis)) client = stream;
    }
    CheckStall(*host, client != nullptr, progress);
    const EntryTimer& entries = host->process()->entries();
    // An election timeout grows to 3/2 of a silence, which a member notices after up to two timeouts.
    const int64_t silence_micros = entries.leaderless_micros() + 2 * world_.scenario.election_timeout_micros;
    const int64_t timeout_millis = client == nullptr ? options.session_timeout_millis_max : client->timeout_millis;
    const int64_t grace_millis = std::max<int64_t>(options.cut_off_millis, 3 * silence_micros / 1000);
    const int64_t millis =
        std::max(options.lease_millis + std::min(grace_millis, timeout_millis / 2), timeout_millis * 2 / 3);
    const int64_t latency_micros = entries.entry_micros();
    const auto with_drift = [this](int64_t micros) { return micros * 1'000'000 / (1'000'000 - zk_.drift_ppm_max); };
    const int64_t tick_micros = with_drift(options.lease_millis / 4 * 1000);
    const int64_t cut_off_micros = with_drift(millis * 1000 + 3 * latency_micros) + tick_micros;
    const int64_t idle_micros = world_.now - std::max(progress.applied_micros, host->process()->tasks().paused_until());
    const bool has_stale_clients = client != nullptr && idle_micros > cut_off_micros * 2 / 3;
    if (std::exchange(progress.had_stale_clients, has_stale_clients) && !has_stale_clients) {
      zk_.Reach(zk::Goal::kCutOffDropped);
    }
    if (client == nullptr || idle_micros <= cut_off_micros - tick_micros) progress.in_time_micros = world_.now;
    if (idle_micros <= cut_off_micros || world_.now - progress.in_time_micros <= kCheckMicros + tick_micros) continue;
    world_.Fail(
        "CutOffMemberDrops", {host->number(), 0},
        absl::StrCat("the member has applied nothing for ", idle_micros, " us, and still serves ", client->address));
  }
}

// Checks that a member sends its clients away if it cannot apply what other voters have committed. It has three
// election timeouts and four times the latency of its entries, and one more timeout to notice.
void ZooKeeperClients::Parts::CheckStall(const Host& host, bool has_clients, Progress& progress) {
  const State& state = *host.state();
  const NodeSet& voters = state.configuration().voters;
  const bool is_stalled = has_clients && state.commit_index > state.applied_index &&
                          voters.size() > (voters.contains(state.id) ? 1U : 0U) &&
                          host.process()->tasks().paused_until() < world_.now - kCheckMicros;
  const int64_t latency_micros = host.process()->entries().entry_micros();
  const std::tuple position(state.applied_index, host.server()->daemon()->machine().pauses(), latency_micros);
  const bool is_same = std::exchange(progress.position, position) == position;
  progress.stalled_micros =
      is_stalled && is_same ? progress.stalled_micros + kCheckMicros * (1'000'000 - zk_.drift_ppm_max) / 1'000'000 : 0;
  const int64_t tick_micros = int64_t{zk_.options.lease_millis} * 1000 / 8;
  if (progress.stalled_micros > 2 * world_.scenario.election_timeout_micros) Exercise(world_, "stalled with sessions");
  if (progress.stalled_micros <= 4 * (world_.scenario.election_timeout_micros + latency_micros) + tick_micros) return;
  world_.Fail("StalledMemberDrops", {host.number(), 0},
              absl::StrCat("the member has not applied entry ", state.applied_index + 1, " for ",
                           progress.stalled_micros, " us since it was committed, and still has clients"));
}

void ZooKeeperClients::Parts::ResumeInherited() {
  resume_timer_.Set(context_.pace_micros(), [this] { ResumeInherited(); });
  const ClusterRecord& cluster = context_.clusters.back();
  const bool is_imported = cluster.imported_znodes != nullptr;
  if (cluster.parent == nullptr || (is_imported && !cluster.import_lacks_writes)) return;
  const std::optional<zk::Target> target = PickTarget(&LedgerOf(cluster));
  if (target.has_value()) visitors_.ResumeInherited(*target, is_imported ? nullptr : &LedgerOf(*cluster.parent));
}

void ZooKeeperClients::Parts::StartStalledClient(const Host& host) {
  Process& process = *host.process();
  process.network().Inject(TargetOf(host).address, zk::StartStalledClient(zk_, host.number(), process.tasks()));
}

void ZooKeeperClients::Parts::Stop() {
  if (std::exchange(is_stopped_, true)) return;
  visit_timer_.Stop();
  for (zk::RandomClient& client : clients_) client.Stop();
  for (zk::LockClient& client : lock_clients_) client.Stop();
  constexpr uint32_t kFirstSurvivor = 200;
  for (uint32_t count = zk_.Pick({0, 4}); count > 0; --count) {
    survivors_.emplace_back(zk_, kFirstSurvivor + count, /*follows_clusters=*/true, zk::Session::Callbacks());
  }
}

void ZooKeeperClients::Parts::PlanRecovery(Procedure& recovery) {
  for (const Host* host : fleet_.Members()) {
    if ((context_.tuning.zookeeper_servers & Only(host->number())) == 0) continue;
    recovery.Retry(
        absl::StrCat("server ", host->number(), " serves a ZooKeeper session"),
        [this, host](Procedure::Done done) { visitors_.Probe(TargetOf(*host), /*is_calm=*/false, std::move(done)); });
  }
  const zk::Ledger& ledger = LedgerOf(context_.clusters.back());
  const auto open_sessions = [&ledger] {
    // The probes have outwaited a recovery's stand-in. Only a member with a port fits it to the run's short timeouts.
    std::set<znodes::SessionId> sessions = ledger.tree().sessions();
    sessions.erase(znodes::kStandIn.id);
    return sessions;
  };
  const auto silent = std::make_shared<std::set<znodes::SessionId>>();
  recovery.Do([this, open_sessions, silent] {
    Stop();
    *silent = open_sessions();
  });
  recovery.Await("the silent ZooKeeper sessions expire beside live ones", [this, &ledger, silent] {
    for (const zk::Session& survivor : survivors_) silent->erase(survivor.id());
    return std::ranges::none_of(*silent,
                                [&ledger](znodes::SessionId id) { return ledger.tree().sessions().contains(id); });
  });
  recovery.Do([this] {
    for (zk::Session& survivor : survivors_) survivor.Stop();
  });
  recovery.Await("all ZooKeeper sessions have expired", [open_sessions] { return open_sessions().empty(); });
  recovery.Await("all emptied containers and TTL nodes are gone", [&ledger] { return !ledger.HasRemovableNode(); });
}

void ZooKeeperClients::Parts::PlanLoad(Procedure& recovery) {
  const auto open = std::make_shared<int>(0);
  recovery.Do([this, open] {
    for (const Host* host : fleet_.Members()) {
      for (int sessions = HasPort(*host) ? 3 : 0; sessions > 0; --sessions) {
        ++*open;
        visitors_.Probe(TargetOf(*host), /*is_calm=*/true, [open](bool) { --*open; });
      }
    }
  });
  recovery.Await("all ZooKeeper ports serve under load", [open] { return *open == 0; });
}

void ZooKeeperClients::Parts::CheckFinalState() {
  for (const Host* host : fleet_.Members()) LedgerOf(*host->cluster()).CheckReplica(host->number(), *host->store(), 0);
  if (zk_.OneIn(2)) CheckReloads(world_, first_log_, /*generated=*/0, MakeDiskOpener(world_.scenario.seed));
  zk_.Reach(zk::Goal::kRecovered);
}

ZooKeeperClients::ZooKeeperClients(Context& context, Fleet& fleet) : parts_(std::make_unique<Parts>(context, fleet)) {}

ZooKeeperClients::~ZooKeeperClients() = default;

void ZooKeeperClients::Start() {
  if (parts_->is_enabled()) parts_->Start();
}

void ZooKeeperClients::FollowLog() {
  if (parts_->is_enabled()) parts_->FollowLog();
}

void ZooKeeperClients::CheckPromptPings() { parts_->CheckPromptPings(); }

void ZooKeeperClients::Stop() { parts_->Stop(); }

bool ZooKeeperClients::HasPort(const Host& host) const { return Parts::HasPort(host); }

void ZooKeeperClients::StartStalledClient(const Host& host) { parts_->StartStalledClient(host); }

bool ZooKeeperClients::StartIdleClients(int count) { return parts_->StartIdleClients(count); }

bool ZooKeeperClients::AreIdleClientsConnected() const {
  return std::ranges::all_of(parts_->idle_clients(), &zk::Session::is_connected);
}

void ZooKeeperClients::SilenceIdleClients() {
  for (zk::Session& client : parts_->idle_clients()) {
    client.Send({{.op = znodes::OpCode::kPing}}, nullptr);
    client.Stop();
  }
}

int ZooKeeperClients::CountIdleSessions() const {
  return static_cast<int>(std::ranges::count_if(parts_->idle_clients(), [](const zk::Session& client) {
    return client.ledger() != nullptr && client.ledger()->tree().sessions().contains(client.id());
  }));
}

void ZooKeeperClients::PlanRecovery(Procedure& recovery) {
  if (parts_->is_enabled()) parts_->PlanRecovery(recovery);
}

void ZooKeeperClients::PlanLoad(Procedure& recovery) { parts_->PlanLoad(recovery); }

void ZooKeeperClients::CheckFinalState() {
  if (parts_->is_enabled()) parts_->CheckFinalState();
}

}  // namespace lockstep::sim::member
