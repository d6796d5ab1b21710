// These regression tests simulate whole servers without clients. They run one scheduler task at a time,
// so that they can inject a fault at an exact point.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <vector>

#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/cluster_version.h"
#include "kvsm/machine.h"
#include "server/member/daemon.h"
#include "server/member/member_file.h"
#include "server/member/member_server.h"
#include "server/sim/member/operator/operator.h"
#include "server/sim/member/process.h"
#include "sim/swarm.h"

namespace lockstep::sim::member {
namespace {

constexpr Method kAdd{"/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add"};
constexpr Method kRemove{"/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove"};
constexpr Method kUpdate{"/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update"};
constexpr int64_t kWaitMicros = 30'000'000;

Scenario WithFounders(uint32_t founders) {
  Scenario scenario = DrawScenario(1, {.stack = Stack::kMember, .servers = founders, .faults = std::vector<Fault>{}});
  scenario.founders = founders;
  scenario.keeps_default_settings = true;
  return scenario;
}

// A cluster without clients, and without faults other than those that a test injects.
class QuietCluster {
 public:
  explicit QuietCluster(uint32_t founders) : scenario_(WithFounders(founders)) {
    operator_.Found();
    EXPECT_TRUE(RunUntil([this] { return operator_.procedure().is_idle(); }));
  }
  ~QuietCluster() {
    EXPECT_FALSE(world_.failed()) << world_.violation.value_or(Violation()).evidence;
    for (Host& each : fleet_.all()) each.Retire();
  }

  Host& host(uint32_t number) { return fleet_[number]; }
  int64_t now() const { return world_.now; }

  void AddVoter(uint32_t number) {
    etcdserverpb::MemberAddRequest add;
    add.add_peerurls(PeerUrl(number));
    operator_.procedure().Send<etcdserverpb::MemberAddResponse>(kAdd, add, kvsm::Error::kPeerUrlExists);
  }
  void Remove(uint32_t number) {
    host(number).Expect(Host::Expectation::kRemoval);
    etcdserverpb::MemberRemoveRequest remove;
    remove.set_id(number);
    operator_.procedure().Send<etcdserverpb::MemberRemoveResponse>(kRemove, remove, kvsm::Error::kMemberNotFound);
  }
  void MistypeFirstUrl(uint32_t number, bool has_second) {
    etcdserverpb::MemberUpdateRequest update;
    update.set_id(number);
    update.add_peerurls(PeerUrl(number) + "0");
    if (has_second) update.add_peerurls(PeerUrl(number));
    operator_.procedure().Send<etcdserverpb::MemberUpdateResponse>(kUpdate, update, kvsm::Error::kNone);
  }
  void AccuseOfCorruption(uint32_t number) {
    context_.clients_raise_alarms = true;
    etcdserverpb::AlarmRequest alarm;
    alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    alarm.set_memberid(number);
    alarm.set_alarm(etcdserverpb::CORRUPT);
    operator_.procedure().Send<etcdserverpb::AlarmResponse>(kAlarm, alarm, kvsm::Error::kNone);
  }

  // Evaluates `done` after every task. Returns false if it has not become true within kWaitMicros.
  bool RunUntil(const std::function<bool()>& done) {
    const int64_t deadline = world_.now + kWaitMicros;
    while (!done()) {
      if (world_.now > deadline || world_.failed()) return false;
      context_.RunNextTask();
    }
    return true;
  }

 private:
  const Scenario scenario_;
  Choices zeros_ = Choices::Replay({});
  World world_{scenario_, zeros_, nullptr, {}};
  Context context_{world_};
  Fleet fleet_{context_};
  ClientComputer computer_{context_, 0};
  Api api_{context_, computer_};
  Operator operator_{context_, fleet_, api_};
};

bool HasStoredAddress(const Host& host, uint32_t member) {
  const server::MemberRecord record = server::ReadMemberFile(*host.process(), "data").value().value();
  return std::ranges::any_of(record.addresses, [member](const auto& entry) { return entry.first.number == member; });
}

size_t CountVoters(const Host& host) { return host.state()->configuration().voters.size(); }

// The first member cannot commit after its restart, so it never learns the cluster version from its log.
TEST(MembershipTest, ARestartedLeaderSendsAnOlderReleaseNothingThatItWouldSkip) {
  QuietCluster cluster(1);
  Host& first = cluster.host(1);
  Host& second = cluster.host(2);
  ASSERT_TRUE(cluster.RunUntil([&] { return first.store()->cluster_version() == kvsm::kClusterVersionDefault; }));
  const Index raised_at = first.state()->log.last_index();
  cluster.AddVoter(2);
  ASSERT_TRUE(cluster.RunUntil([&] { return CountVoters(first) == 2; }));
  second.Install(*first.cluster(), {.initial_cluster = {1, 2}, .joins = true, .is_old_release = true});
  ASSERT_TRUE(cluster.RunUntil([&] { return second.state() != nullptr; }));
  first.Shutdown();
  EXPECT_FALSE(
      cluster.RunUntil([&] { return second.state() != nullptr && second.state()->log.last_index() >= raised_at; }));
  second.command_line().is_old_release = false;
  second.Crash();
  EXPECT_TRUE(cluster.RunUntil([&] { return second.is_ready(); }));
}

TEST(MembershipTest, RestartedMembersMeetAtTheirSecondOrFormerUrls) {
  for (const bool has_second : {true, false}) {
    QuietCluster cluster(2);
    for (const uint32_t number : {1, 2}) cluster.MistypeFirstUrl(number, has_second);
    for (const uint32_t number : {1, 2}) {
      const auto& table = cluster.host(number).store()->members().all();
      ASSERT_TRUE(cluster.RunUntil([&] { return table.at(3 - number).peerurls(0) != PeerUrl(3 - number); }));
    }
    for (const int64_t micros : {100'000, 5'000'000}) {
      const int64_t later = cluster.now() + micros;
      ASSERT_TRUE(cluster.RunUntil([&] { return cluster.now() >= later; }));
      for (const uint32_t number : {1, 2}) cluster.host(number).Crash();
      ASSERT_TRUE(cluster.RunUntil([&] { return cluster.host(1).is_ready() && cluster.host(2).is_ready(); }));
    }
  }
}

// A single member adds a second voter. If the first member restarted with the new configuration but without the new
// voter's address, that voter could never join.
TEST(MembershipTest, AVotersAddressIsStoredBeforeTheConfigurationChanges) {
  // The disk begins to fail `delay` scheduler tasks after the member table has changed.
  for (int delay = 0; delay < 10; ++delay) {
    SCOPED_TRACE(delay);
    QuietCluster cluster(1);
    const Host& first = cluster.host(1);
    cluster.AddVoter(2);
    ASSERT_TRUE(cluster.RunUntil([&] { return first.store()->members().all().size() == 2; }));
    int tasks = 0;
    ASSERT_TRUE(cluster.RunUntil([&] { return tasks++ == delay; }));
    first.process()->FailSyncsUntil(cluster.now() + 100'000);
    ASSERT_TRUE(cluster.RunUntil([&] { return CountVoters(first) == 2; }));
    EXPECT_TRUE(HasStoredAddress(first, 2));
  }
}

// The restarted members cannot replay their logs, because every quorum needs the member that has yet to learn its id.
TEST(MembershipTest, AVoterJoinsMembersThatHaveRestartedWithoutAQuorum) {
  for (const uint32_t founders : {1u, 3u}) {
    SCOPED_TRACE(founders);
    QuietCluster cluster(founders);
    cluster.AddVoter(founders + 1);
    cluster.RunUntil([] { return false; });
    ASSERT_EQ(CountVoters(cluster.host(1)), founders + 1);
    if (founders == 3) cluster.host(3).Retire();
    for (uint32_t number = 1; number <= std::min(founders, 2u); ++number) cluster.host(number).Crash();
    Host& added = cluster.host(founders + 1);
    added.Install(*cluster.host(1).cluster(), {.initial_cluster = {1, founders + 1}, .joins = true});
    EXPECT_TRUE(cluster.RunUntil([&] { return added.is_ready(); }));
  }
}

// One of two members is removed. The remaining member updates its member table, but cannot store the new
// configuration. If it restarted now, it would need the removed member's vote. The removed member must therefore
// keep running. One of the two test cases removes the leader.
TEST(MembershipTest, ARemovedMemberStaysUntilTheConfigurationIsCommitted) {
  for (const uint32_t number : {1u, 2u}) {
    SCOPED_TRACE(number);
    QuietCluster cluster(2);
    const Host& removed = cluster.host(number);
    const Host& remaining = cluster.host(3 - number);
    cluster.Remove(number);
    ASSERT_TRUE(cluster.RunUntil([&] { return CountVoters(removed) == 1 || CountVoters(remaining) == 1; }));
    const int64_t repair = cluster.now() + 10'000'000;
    remaining.process()->FailSyncsUntil(repair);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.now() >= repair || removed.has_exited_as_expected(); }));
    EXPECT_FALSE(removed.has_exited_as_expected());
    EXPECT_TRUE(cluster.RunUntil([&] { return removed.has_exited_as_expected(); }));
  }
}

// A member that stays for an election timeout keeps its clients from renewing their leases elsewhere.
TEST(MembershipTest, ARemovedFollowerExitsAtOnce) {
  QuietCluster cluster(3);
  const uint32_t leader = cluster.host(1).state()->leader.number;
  const Host& follower = cluster.host(leader % 3 + 1);
  cluster.Remove(follower.number());
  ASSERT_TRUE(cluster.RunUntil([&] { return CountVoters(cluster.host(leader)) == 2; }));
  const int64_t removed = cluster.now();
  ASSERT_TRUE(cluster.RunUntil([&] { return follower.has_exited_as_expected(); }));
  EXPECT_LT(cluster.now() - removed, 250'000);
}

TEST(MembershipTest, AMemberThatWasDownDuringItsRemovalExitsSoon) {
  QuietCluster cluster(3);
  const uint32_t leader = cluster.host(1).state()->leader.number;
  Host& follower = cluster.host(leader % 3 + 1);
  cluster.Remove(follower.number());
  const auto is_removed = [&] {
    if (follower.state() != nullptr) follower.Crash();
    return CountVoters(cluster.host(leader)) == 2;
  };
  ASSERT_TRUE(cluster.RunUntil(is_removed));
  ASSERT_TRUE(cluster.RunUntil([&] { return follower.state() != nullptr; }));
  const int64_t started = cluster.now();
  ASSERT_TRUE(cluster.RunUntil([&] { return follower.has_exited_as_expected(); }));
  EXPECT_LT(cluster.now() - started, 1'000'000);
}

TEST(MembershipTest, ARemovedMembersAddressIsKeptUntilTheConfigurationIsCommitted) {
  QuietCluster cluster(2);
  const Host& remaining = cluster.host(2);
  cluster.Remove(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return !HasStoredAddress(remaining, 1); }));
  const State& state = *remaining.state();
  EXPECT_FALSE(state.log.ConfigurationAt(state.commit_index).configuration.IsMember({1, 0}));
}

TEST(MembershipTest, AFailedSaveOfTheAddressesIsRepeated) {
  QuietCluster cluster(2);
  const Host& remaining = cluster.host(2);
  cluster.Remove(1);
  ASSERT_TRUE(cluster.RunUntil([&] {
    return CountVoters(remaining) == 1 && remaining.state()->log.configuration().index <= remaining.stable_index();
  }));
  const int64_t repair = cluster.now() + 5'000'000;
  remaining.process()->FailSyncsUntil(repair);
  ASSERT_TRUE(cluster.RunUntil([&] { return !HasStoredAddress(remaining, 1); }));
  EXPECT_GE(cluster.now(), repair);
}

TEST(MemberStartTest, TheEmptyKeyThatAnEarlierReleaseAcceptedOpensOnBothEngines) {
  QuietCluster cluster(1);
  Host& host = cluster.host(1);
  const auto apply = [&](kvsm::CommandKind kind, const google::protobuf::Message& request) {
    bool is_done = false;
    const runtime::SharedBytes command(kvsm::EncodeCommand(kind, 0, request.SerializeAsString()));
    auto& group = const_cast<runtime::Group&>(host.server()->daemon()->group());
    ASSERT_TRUE(group.Propose(command, [&is_done](const auto&) { is_done = true; }).ok());
    ASSERT_TRUE(cluster.RunUntil([&is_done] { return is_done; }));
  };
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(3600);
  apply(kvsm::CommandKind::kLeaseGrant, grant);
  etcdserverpb::PutRequest put;
  put.set_lease(7);
  apply(kvsm::CommandKind::kPut, put);
  for (const bool on_disk : {true, true, false, true, true}) {
    host.command_line().uses_disk_engine = on_disk;
    host.Shutdown();
    ASSERT_TRUE(cluster.RunUntil([&host] { return !host.is_ready(); }));
    ASSERT_TRUE(cluster.RunUntil([&host] { return host.is_ready(); }));
    EXPECT_TRUE(host.store()->leases().Find(7)->keys.contains(""));
  }
}

TEST(MemberAlarmTest, ACorruptLeaderHandsOverToAnIntactVoter) {
  QuietCluster cluster(3);
  const uint32_t leader = cluster.host(1).state()->leader.number;
  const uint32_t other = leader % 3 + 1, intact = other % 3 + 1;
  const Term term = cluster.host(leader).state()->current_term;
  cluster.AccuseOfCorruption(other);
  cluster.AccuseOfCorruption(leader);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.host(intact).Leads(); }));
  EXPECT_EQ(cluster.host(intact).state()->current_term, term + 1);
}

}  // namespace
}  // namespace lockstep::sim::member
