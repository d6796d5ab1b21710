#include "server/sim/member/operator/operator.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/member/members_page.h"
#include "server/sim/member/clients/administrator.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/operator/etcd_wal.h"
#include "server/sim/member/operator/zookeeper_import.h"

namespace lockstep::sim::member {
namespace {

using kvsm::Error;

constexpr Method kMemberAdd{"/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add"};
constexpr Method kMemberRemove{"/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove"};
constexpr Method kMemberPromote{"/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote"};
constexpr Method kSnapshot{.grpc_name = "/etcdserverpb.Maintenance/Snapshot",
                           .json_path = "/v3/maintenance/snapshot",
                           .kind = Method::Kind::kWholeStream};

// A restored member logs twice per second which peers it is waiting for. This wait is long enough for it to do so.
constexpr int64_t kRefusalReportMicros = 1'200'000;
// The operator sometimes starts a new member first and runs `member add` up to this much later. A joining member
// that is not in the member list gives up and exits after about half of this time, so the delay tests both
// outcomes: the member joins, or it exits first.
constexpr int64_t kLateAdditionMicrosMax = 5'000'000;
constexpr size_t kMembersMax = 5;
constexpr size_t kClustersMax = 3;

bool HasStored(const Host& host, const NodeSet& voters, size_t learners) {
  if (host.state() == nullptr) return false;
  const ConfigurationEntry& entry = host.state()->log.configuration();
  return entry.index <= host.stable_index() && entry.configuration.voters == voters &&
         entry.configuration.learners.size() == learners && !entry.configuration.joint();
}

bool ListsUnstartedMember(const HttpResult& members_page, const std::string& peer_url) {
  const auto page = server::DecodeMembersPage(members_page.body);
  return page.ok() && std::ranges::any_of(page->members, [&peer_url](const server::ListedMember& member) {
           return member.name.empty() && member.peer_urls == std::vector{peer_url};
         });
}

}  // namespace

CommandLine Operator::DrawCommandLine(std::vector<uint32_t> initial_cluster) {
  return {.initial_cluster = std::move(initial_cluster),
          .uses_disk_engine = world_.choices.Chance(context_.tuning.disk_engine_ppm)};
}

std::vector<uint32_t> Operator::MemberNumbers() {
  std::vector<uint32_t> numbers;
  for (const Host* host : fleet_.Members()) numbers.push_back(host->number());
  return numbers;
}

ClusterRecord& Operator::AddCluster(const ClusterRecord& parent) {
  ClusterRecord& cluster = context_.clusters.emplace_back();
  cluster.number = context_.clusters.size() - 1;
  cluster.parent = &parent;
  cluster.issued_before = context_.IssuedSoFar();
  return cluster;
}

void Operator::BeginProcedure() {
  procedure_.Abandon();
  is_change_acknowledged_ = false;
}

void Operator::Found() {
  std::vector<uint32_t> founders;
  for (uint32_t number = 1; number <= std::min(world_.scenario.founders, kServersMax); ++number)
    founders.push_back(number);
  const bool has_old_releases = world_.scenario.fault_ppm[Fault::kVersionChange] != 0;
  for (const uint32_t number : founders) {
    CommandLine line = DrawCommandLine(founders);
    line.is_old_release = has_old_releases && world_.choices.Below(3) != 0;
    fleet_[number].Install(context_.clusters.back(), std::move(line));
  }
  Settle();
  AddObserver();
}

void Operator::Settle() {
  procedure_.Await("every member is ready", [this] {
    return std::ranges::all_of(fleet_.Members(), [](const Host* host) { return host->was_ready(); });
  });
  procedure_.Await("every member has stored the configuration", [this, seen = std::make_shared<std::set<uint32_t>>()] {
    const std::vector<Host*> members = fleet_.Members();
    NodeSet voters;
    for (const Host* host : members) voters.insert(host->node_id());
    for (const Host* host : members) {
      if (HasStored(*host, voters, fleet_.Observers().size())) seen->insert(host->number());
    }
    return seen->size() == members.size();
  });
}

// On slow disks, a start takes longer than the later checks wait for a response.
// A host that must refuse its files counts as a member again only when these steps run.
void Operator::AwaitRestarts() {
  for (const Host& host : fleet_.all()) {
    procedure_.Await(absl::StrCat("server ", host.number(), " is ready again"),
                     [this, &host] { return !fleet_.IsMember(host) || host.is_ready(); });
  }
}

// ---- Membership.

void Operator::RiskQuorum() {
  std::vector<Host*> running = fleet_.Members();
  if (running.size() < 3 || running.size() % 2 == 0) return;
  for (size_t spare = running.size() / 2; spare > 0; --spare) {
    Host* const host = context_.Pick(running);
    std::erase(running, host);
    procedure_.Await("a member stays down", [host] {
      host->SetHeldDown(true);
      host->Stop();
      return host->process() == nullptr;
    });
  }
  const auto expect_refusal = [this, &asked = *context_.Pick(running)](const Method& method, const auto& request) {
    procedure_.Retry(absl::StrCat(method.json_path, " is refused"), [=, this, &asked](Procedure::Done done) {
      procedure_.Call<etcdserverpb::MemberListResponse>(
          asked, method, request, Error::kUnhealthy, std::move(done), [this](const auto&) {
            world_.Fail("Liveness", kNoNode, "the cluster has accepted a change that costs its quorum");
          });
    });
  };
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(server::MemberOf(context_.Pick(running)->node_id()));
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls(PeerUrl(kServersMax + 2));
  world_.choices.Below(2) == 0 ? expect_refusal(kMemberRemove, remove) : expect_refusal(kMemberAdd, add);
  procedure_.Do([this] {
    context_.Reach(Goal::kQuorumProtected);
    for (Host& host : fleet_.all()) host.SetHeldDown(false);
  });
  AwaitRestarts();
}

void Operator::ChangeMembership() {
  BeginProcedure();
  const std::vector<Host*> members = fleet_.Members();
  if (context_.tuning.has_observers && world_.choices.Below(3) == 0 && AddObserver()) return;
  if (members.size() == 1 || (members.size() < kMembersMax && world_.choices.Below(2) == 0)) {
    Host& host = *fleet_.Pick([this](const Host& other) { return !fleet_.Serves(other); });
    world_.Inject(Fault::kMembership, FaultPhase::kOnce, {host.number(), 0}, kNoNode, 1);
    return Add(host);
  }
  Host& host = *context_.Pick(fleet_.Serving());
  world_.Inject(Fault::kMembership, FaultPhase::kOnce, {host.number(), 0}, kNoNode, -1);
  host.Expect(Host::Expectation::kRemoval);
  Remove(host.node_id());
  procedure_.Do([this] { is_change_acknowledged_ = true; });
  Settle();
  procedure_.Sleep(context_.DrawDuration());
  procedure_.Do([this, &host] {
    if (host.has_exited_as_expected()) context_.Reach(Goal::kRemovedMemberExited);
    context_.Reach(Goal::kRemoved);
    host.Retire();
  });
}

bool Operator::AddObserver() {
  if (!context_.tuning.has_observers || fleet_.Observers().size() >= kObserversMax) return false;
  Host* const host = fleet_.Pick([this](const Host& other) { return !fleet_.Serves(other); });
  if (host != nullptr) Add(*host, /*as_observer=*/true);
  return host != nullptr;
}

void Operator::Add(Host& host, bool as_observer) {
  const bool as_learner = as_observer || world_.choices.Below(2) != 0;
  procedure_.Do([&host] { host.Retire(); });
  const auto start = [this, &host, as_observer] {
    CommandLine line = DrawCommandLine(MemberNumbers());
    line.initial_cluster.push_back(host.number());
    line.joins = true;
    line.is_observer = as_observer;
    host.Install(context_.clusters.back(), std::move(line));
  };
  // Operators sometimes start the member before they add it. Its supervisor restarts it until it can join.
  const bool starts_early = world_.choices.Below(4) == 3;
  if (starts_early) {
    procedure_.Do(start);
    procedure_.Sleep(world_.choices.Between(0, kLateAdditionMicrosMax));
  }
  Announce(PeerUrl(host.number()), as_learner);
  if (!starts_early) procedure_.Do(start);
  procedure_.Await("the new member is ready", [&host] { return host.was_ready(); });
  procedure_.Do([this, &host, as_learner, as_observer] {
    context_.Reach(Goal::kJoined);
    if (as_learner && fleet_.Observers().size() > (as_observer ? 1 : 0)) context_.Reach(Goal::kSeveralLearners);
    if (as_learner && !as_observer) {
      etcdserverpb::MemberPromoteRequest promote;
      promote.set_id(server::MemberOf(host.node_id()));
      procedure_.Send<etcdserverpb::MemberPromoteResponse>(kMemberPromote, promote, Error::kMemberNotLearner);
      procedure_.Do([this] { context_.Reach(Goal::kPromoted); });
    }
    procedure_.Do([this] { is_change_acknowledged_ = true; });
    Settle();
  });
}

void Operator::Announce(const std::string& peer_url, bool as_learner) {
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls(peer_url);
  add.set_islearner(as_learner);
  procedure_.RetryOnMember("the member is added", [this, add](const Host& asked, const Procedure::Done& done) {
    // The refusal of a second learner gives this advice.
    if (add.islearner() && context_.tuning.has_observers && asked.store()->is_downgraded()) {
      etcdserverpb::DowngradeRequest cancel;
      cancel.set_action(etcdserverpb::DowngradeRequest::CANCEL);
      api_.Call<etcdserverpb::DowngradeResponse>(asked, kRoot, kDowngrade, cancel, [](const auto&, const auto&) {});
    }
    // An earlier MemberAdd request may have succeeded although its response was lost. The cluster may then have no
    // quorum until the new member starts, so only the /members page can show that the member was added.
    api_.Fetch({.address = StackWires::Address(asked.number()), .method = "GET", .target = "/members"},
               world_.scenario.request_timeout_micros,
               [this, &asked, add, done, generation = asked.generation()](const HttpResult& page) {
                 if (asked.generation() != generation) return done(false);
                 if (ListsUnstartedMember(page, add.peerurls(0))) return done(true);
                 procedure_.Call<etcdserverpb::MemberAddResponse>(asked, kMemberAdd, add, Error::kPeerUrlExists, done);
               });
  });
}

void Operator::Remove(NodeId node) {
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(server::MemberOf(node));
  procedure_.Send<etcdserverpb::MemberRemoveResponse>(kMemberRemove, remove, Error::kMemberNotFound);
}

void Operator::ReplaceMember() {
  const std::vector<Host*> members = fleet_.Members();
  // The remaining members must form a majority without the one that is replaced.
  if (members.size() < 3) return;
  BeginProcedure();
  Host& host = *context_.Pick(members);
  const NodeId node = host.node_id();
  world_.Inject(Fault::kWipe, FaultPhase::kOnce, {host.number(), 0});
  const bool is_founder = host.cluster()->parent == nullptr && !host.command_line().joins;
  // A sole founder elects itself if a fault keeps its peers away (docs/limits.md), so EmptySoleFounder covers that one.
  if (is_founder && host.command_line().initial_cluster.size() > 1 && world_.choices.Below(2) != 0) {
    StartWithEmptyDirectory(host);
  } else {
    host.Retire();
  }
  Remove(node);
  Settle();
  procedure_.Do([this] { context_.Reach(Goal::kReplaced); });
  Add(host);
}

void Operator::StartWithEmptyDirectory(Host& founder) {
  founder.Install(*founder.cluster(), CommandLine(founder.command_line()));
  founder.Expect(Host::Expectation::kRefusal);
  procedure_.Sleep(context_.DrawDuration());
  procedure_.Do([this, &founder] {
    context_.Reach(Goal::kEmptyFounderKeptOut);
    founder.Retire();
  });
}

// ---- New clusters.

void Operator::Restore() {
  if (context_.clusters.size() >= kClustersMax || !backup_.is_idle()) return;
  world_.Inject(Fault::kRestore, FaultPhase::kOnce, kNoNode);
  Choices& choices = world_.choices;
  // An operator is most likely to restore onto the same servers, with the same flags.
  std::vector<uint32_t> servers = MemberNumbers();
  if (servers.empty() || choices.Below(2) != 0) {
    std::set<uint32_t> drawn;
    for (uint64_t i = choices.Below(3); i < 3; ++i)
      drawn.insert(static_cast<uint32_t>(choices.Between(1, kServersMax)));
    servers.assign(drawn.begin(), drawn.end());
  }
  if (context_.tuning.zookeeper_servers != 0 && choices.Below(3) == 2) return ImportFromZooKeeper(servers);
  const auto backup = std::make_shared<Backup>();
  const uint64_t request = choices.Below(4);
  backup->options.bump_revision = request == 2 ? 1000 : 0;
  backup->options.keep_revision = request == 3;
  backup->options.skip_hash_check = choices.Below(4) == 3;
  const std::string prefix = absl::StrCat("imported/", context_.clusters.size(), "/");
  const bool imports = !context_.tuning.backups_are_images && choices.Below(2) != 0;
  const EtcdWal wal = imports ? DrawEtcdWal(choices, prefix) : EtcdWal();
  backup->etcd_wal = wal.files;
  struct Origin {
    const ClusterRecord* cluster;
    int64_t revision;
    int64_t zxid;
  };
  const auto origin = std::make_shared<Origin>();
  backup_.RetryOnMember("a backup is saved", [this, backup, origin](const Host& host, Procedure::Done done) {
    *origin = {host.cluster(), host.cluster()->newest_revision, host.cluster()->newest_zxid};
    const auto store = [this, backup,
                        acknowledged = origin->revision](const std::vector<etcdserverpb::SnapshotResponse>& parts) {
      if (const int64_t revision = parts.front().header().revision(); revision < acknowledged) {
        world_.Fail("BackupComplete", kNoNode,
                    absl::StrCat("a backup has revision ", revision, ", but ", acknowledged, " had been acknowledged"));
      }
      for (const etcdserverpb::SnapshotResponse& part : parts) backup->bytes += part.blob();
    };
    backup_.Call<etcdserverpb::SnapshotResponse>(host, kSnapshot, etcdserverpb::SnapshotRequest(), Error::kNone,
                                                 std::move(done), store);
  });
  if (is_hasty_) backup_.Sleep(context_.DrawDuration());
  backup_.Do([=, this] {
    BeginProcedure();
    ClusterRecord& cluster = AddCluster(*origin->cluster);
    cluster.inherited_revision = origin->revision;
    cluster.inherited_zxid = origin->zxid;
    if (imports || request >= 2) cluster.issued_before.reset();
    InstallRestored(servers, std::vector<std::shared_ptr<const Backup>>(servers.size(), backup));
    if (imports) CheckImportedKeys(prefix, wal.keys);
    if (backup->options.bump_revision != 0) CheckBumpedOver(origin->revision + backup->options.bump_revision - 1);
  });
}

void Operator::ImportFromZooKeeper(const std::vector<uint32_t>& servers) {
  // Each member imports the files of a different ZooKeeper server. server/zookeeper/sim/ledger.h checks the imported
  // znodes.
  ZooKeeperImport source = DrawZooKeeperImport(world_.choices, servers.size());
  const int64_t bump = world_.choices.Below(4) == 3 ? 1000 : 0;
  const bool lacks_writes = source.servers.front().lacks_writes;
  std::vector<std::shared_ptr<const Backup>> backups;
  backups.reserve(servers.size());
  for (zookeeper::files::ServerFiles& files : source.servers) {
    const server::RestoreOptions options{
        .bump_revision = bump, .skip_hash_check = lacks_writes, .zookeeper_data_log_dir = files.options.data_log_dir};
    backups.push_back(std::make_shared<const Backup>(Backup{.options = options, .zookeeper = std::move(files)}));
  }
  BeginProcedure();
  AddCluster(context_.clusters.back()).imported_znodes = source.znodes;
  context_.clusters.back().import_lacks_writes = lacks_writes;
  if (!lacks_writes || bump != 0) context_.clusters.back().issued_before.reset();
  InstallRestored(servers, backups);
  procedure_.Do([this] { context_.Reach(Goal::kZooKeeperImported); });
}

void Operator::InstallRestored(const std::vector<uint32_t>& servers,
                               const std::vector<std::shared_ptr<const Backup>>& backups) {
  const bool begins_wrong = servers.size() > 1 && world_.choices.Below(3) == 2;
  if (begins_wrong) InstallDifferently(servers, backups.back());
  for (size_t i = 0; i < servers.size(); ++i) {
    const uint32_t server = servers[i];
    // InstallDifferently has restored servers.back() with the wrong data or flags. Wait before restoring it correctly,
    // so that the other members connect to it while it is misconfigured.
    if (begins_wrong && server == servers.back()) procedure_.Sleep(kRefusalReportMicros);
    procedure_.Do([this, server, servers, backup = backups[i]] {
      Host& host = fleet_[server];
      if (host.expectation() == Host::Expectation::kRefusal) context_.Reach(Goal::kDifferentRestoreKeptOut);
      host.Install(context_.clusters.back(), DrawCommandLine(servers), *backup);
    });
    procedure_.Sleep(context_.DrawDuration() / 4);
  }
  Settle();
  procedure_.Do([this, is_alone = servers.size() == 1] {
    context_.Reach(is_alone ? Goal::kRestoredAlone : Goal::kRestoredTogether);
  });
}

void Operator::InstallDifferently(const std::vector<uint32_t>& servers, const std::shared_ptr<const Backup>& backup) {
  procedure_.Do([this, servers, backup] {
    Backup wrong = *backup;
    CommandLine line = DrawCommandLine(servers);
    if (world_.choices.Below(2) == 0) {
      wrong.options.bump_revision += 1;
    } else {
      line.initial_cluster.push_back(kServersMax + 2);
    }
    Host& host = fleet_[servers.back()];
    host.Install(context_.clusters.back(), std::move(line), std::move(wrong));
    host.Expect(Host::Expectation::kRefusal);
  });
}

void Operator::CheckBumpedOver(int64_t revision) {
  etcdserverpb::RangeRequest range;
  range.set_key("any");
  range.set_revision(revision);
  const auto check = [this, revision](const std::vector<etcdserverpb::RangeResponse>&) {
    world_.Fail("InheritedWrites", kNoNode,
                absl::StrCat("Range at revision ", revision, " should fail as compacted after the bump, but succeeds"));
  };
  procedure_.RetryOnMember(
      "a revision below the bump is refused", [this, range, check](const Host& host, Procedure::Done done) {
        procedure_.Call<etcdserverpb::RangeResponse>(host, kRange, range, Error::kCompacted, std::move(done), check);
      });
}

void Operator::CheckImportedKeys(const std::string& prefix, const std::map<std::string, std::string>& expected) {
  etcdserverpb::RangeRequest range;
  range.set_key(prefix);
  range.set_range_end(prefix + "~");
  const auto check = [this, expected](const std::vector<etcdserverpb::RangeResponse>& responses) {
    std::map<std::string, std::string> found;
    for (const auto& pair : responses.front().kvs()) found[pair.key()] = pair.value();
    if (found != expected) {
      world_.Fail("InheritedWrites", kNoNode, "the imported keys are not those that etcd's Raft log leaves");
    }
    context_.Reach(Goal::kEtcdImported);
  };
  procedure_.RetryOnMember("the imported keys are read", [this, range, check](const Host& host, Procedure::Done done) {
    procedure_.Call<etcdserverpb::RangeResponse>(host, kRange, range, Error::kNone, std::move(done), check);
  });
}

void Operator::ForceNewCluster() {
  Host* const survivor = fleet_.Pick([this](const Host& host) {
    return fleet_.IsMember(host) && host.was_ready() && host.is_listening() && host.can_be_stopped() &&
           !host.may_ignore_force();
  });
  if (survivor == nullptr || context_.clusters.size() >= kClustersMax) return;
  world_.Inject(Fault::kForceNewCluster, FaultPhase::kOnce, {survivor->number(), 0});
  const std::vector<Host*> former = fleet_.Members();
  BeginProcedure();
  // A copy may instead need another release, a repair, or a start that forgets an earlier --force-new-cluster.
  const bool is_copy_usable = HasCopy(*survivor) && context_.clusters.size() == 1 &&
                              !context_.has_fault(Fault::kVersionChange) && !context_.has_fault(Fault::kDamagedBlock);
  survivor->ForceNewCluster(AddCluster(context_.clusters.back()), is_copy_usable && world_.choices.Below(2) != 0
                                                                      ? copies_[survivor->number()].disk
                                                                      : nullptr);
  Settle();
  Host* const successor = context_.Pick(former);
  procedure_.Do([this, survivor, successor] {
    const bool has_sessions = HasZooKeeperPort(context_, survivor->number(), survivor->command_line());
    if (has_sessions && survivor->is_listening() && survivor->was_started_with_force() &&
        world_.choices.Below(4) != 0) {
      survivor->command_line().forces_new_cluster = true;
      return RepeatForcedStart(*survivor);
    }
    if (successor != survivor) Add(*successor);
  });
}

void Operator::RepeatForcedStart(Host& survivor) {
  AddObserver();
  procedure_.Do([this, &survivor] {
    // Clients get locks again once the longest session timeout has passed.
    const int64_t timeout_micros = int64_t{context_.tuning.zookeeper.session_timeout_millis_max} * 1000;
    procedure_.Sleep(timeout_micros + world_.choices.Between(1'000'000, 4'000'000));
    procedure_.Do([this, &survivor] {
      if (world_.choices.Below(2) != 0) survivor.InterruptRepeatedForce();
      survivor.Stop();
      // An observer that starts again waits for the voter, and then admits clients as soon as it can.
      if (world_.choices.Below(4) != 0) std::ranges::for_each(fleet_.Observers(), &Host::Stop);
    });
    procedure_.Await("the member is ready again", [this, &survivor] {
      return !fleet_.IsMember(survivor) || (survivor.is_listening() && survivor.is_ready());
    });
  });
}

}  // namespace lockstep::sim::member
