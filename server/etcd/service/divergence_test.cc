// Tests the safeguards against replicas diverging unnoticed: the cluster version, the corruption check and lease ids.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/cluster_version.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using etcdserverpb::DowngradeRequest;
using kvsm::CommandKind;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

constexpr int64_t kSecond = 1'000'000;

class DivergenceTest : public testing::Test, public ServiceObserver {
 protected:
  DivergenceTest() { cluster_.options.observer = this; }

  void OnAlarm(uint64_t member, const std::string& type, bool is_active) override {
    events_.push_back(absl::StrCat(type, " ", member, is_active ? " raised" : " cleared"));
  }
  void OnStatesDiffer(const std::string&) override { events_.emplace_back("differ"); }

  void Start(uint32_t number, uint32_t version = kvsm::kClusterVersionMax) {
    cluster_.options.cluster_version_max = version;
    cluster_.Start(number);
  }
  void StartAll(uint32_t version_of_third = kvsm::kClusterVersionMax) {
    Start(1);
    Start(2);
    Start(3, version_of_third);
    ASSERT_NE(cluster_.cluster().AwaitLeader(), 0u);
    cluster_.clock().Advance(5 * kSecond);
  }
  template <typename Response, typename Request>
  std::string Call(uint32_t node, const std::string& method, const Request& request, Response* response = nullptr) {
    Response unused;
    return cluster_.Call(node, "/etcdserverpb." + method, request, response == nullptr ? &unused : response).text;
  }
  static etcdserverpb::PutRequest PutOf(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value);
    return put;
  }
  std::string Put(uint32_t node) { return Call<etcdserverpb::PutResponse>(node, "KV/Put", PutOf("k", "v")); }
  std::string AddRole(uint32_t node) {
    etcdserverpb::AuthRoleAddRequest add;
    add.set_name("role");
    return Call<etcdserverpb::AuthRoleAddResponse>(node, "Auth/RoleAdd", add);
  }
  std::string Downgrade(DowngradeRequest::DowngradeAction action, const std::string& version = "") {
    DowngradeRequest request;
    request.set_action(action);
    request.set_version(version);
    std::string error = Call<etcdserverpb::DowngradeResponse>(1, "Maintenance/Downgrade", request);
    cluster_.clock().Advance(5 * kSecond);
    return error;
  }
  // Applies a command on one member only, bypassing the log.
  void Corrupt(uint32_t node, CommandKind kind, const google::protobuf::MessageLite& request) {
    std::string reply;
    cluster_.mutable_keys(node).Apply(kvsm::EncodeCommand(kind, 0, request.SerializeAsString()), reply);
  }
  // Gives member `corrupt` a different value under the same key and revision. Its full state hash then differs from the
  // others', but its quick checksum of the metadata does not.
  void CorruptValue(uint32_t corrupt) {
    for (uint32_t node = 1; node <= 3; ++node)
      Corrupt(node, CommandKind::kPut, PutOf("k", node == corrupt ? "x" : "y"));
  }
  uint32_t VersionAt(uint32_t node) { return cluster_.keys(node).cluster_version(); }

  std::vector<std::string> events_;
  ServiceCluster cluster_{3};
};

TEST_F(DivergenceTest, NewCommandsWaitUntilEveryMemberSupportsThem) {
  StartAll(/*version_of_third=*/1);
  EXPECT_EQ(VersionAt(1), 1u);
  for (uint32_t node = 1; node <= 2; ++node) EXPECT_THAT(AddRole(node), HasSubstr("needs cluster version 2"));
  EXPECT_EQ(Put(1), "");

  cluster_.Stop(3);
  cluster_.clock().Advance(10 * kSecond);
  EXPECT_EQ(VersionAt(1), 1u) << "a member that is down may come back with the old release";

  Start(3);
  EXPECT_EQ(AddRole(1), "");
  cluster_.clock().Advance(kSecond);
  for (uint32_t node = 1; node <= 3; ++node) EXPECT_EQ(VersionAt(node), kvsm::kClusterVersionDefault);
}

TEST_F(DivergenceTest, ADowngradeHoldsUntilItIsCancelled) {
  cluster_.options.learners_max = 2;
  StartAll();
  EXPECT_EQ(Downgrade(DowngradeRequest::CANCEL), "etcdserver: no inflight downgrade job");
  for (const char* const version : {"3.6", "", "1", "4"}) {
    EXPECT_THAT(Downgrade(DowngradeRequest::ENABLE, version), HasSubstr("at least 5 that is below the current 6"));
  }
  EXPECT_EQ(Downgrade(DowngradeRequest::ENABLE, "6"), "etcdserver: invalid downgrade target version");
  EXPECT_EQ(Downgrade(DowngradeRequest::VALIDATE, "5"), "");
  EXPECT_EQ(VersionAt(2), 6u);
  EXPECT_EQ(Downgrade(DowngradeRequest::ENABLE, "5"), "");
  EXPECT_EQ(VersionAt(2), 5u);

  cluster_.Stop(3);
  cluster_.clock().Advance(10 * kSecond);
  EXPECT_THAT(Downgrade(DowngradeRequest::CANCEL), HasSubstr("member 3 is not connected"));
  Start(3);
  cluster_.clock().Advance(10 * kSecond);
  EXPECT_EQ(VersionAt(3), 5u);
  EXPECT_EQ(Downgrade(DowngradeRequest::CANCEL), "");
  EXPECT_EQ(VersionAt(3), 6u);
}

TEST(UnknownCommandTest, TheMachineStopsBeforeIt) {
  kvsm::proto::SetClusterVersion raise;
  raise.set_version(kvsm::kClusterVersionMax + 1);
  const std::string put = kvsm::EncodeCommand(CommandKind::kPut, 0, "\x0a\x01k");
  for (const std::string& unknown : {kvsm::EncodeCommand(static_cast<CommandKind>(99), 0, ""),
                                     kvsm::EncodeCommand(CommandKind::kSetClusterVersion, 0, raise.SerializeAsString()),
                                     kvsm::EncodeCommand(CommandKind::kChangeMember, 0, "\x08\x63"),
                                     kvsm::EncodeCommand(CommandKind::kChangeAuth, 0, "\x78\x01")}) {
    KvMachine machine;
    std::vector<std::string> errors;
    machine.SetUnsupported([&errors](const absl::Status& why) { errors.emplace_back(why.message()); });
    const std::vector<runtime::Command> commands = {{6, 1, put}, {7, 1, unknown}, {8, 1, put}};
    std::vector<std::string> replies;
    EXPECT_EQ(machine.ApplySome(commands, replies), 1u);
    EXPECT_EQ(machine.ApplySome(std::span(commands).subspan(1), replies), 0u);
    EXPECT_EQ(machine.state()->revision(), 2);
    EXPECT_THAT(errors, ElementsAre(testing::AllOf(HasSubstr("log index 7"), HasSubstr("newer Lockstep"))));
  }
}

TEST(UnknownCommandTest, ASnapshotOfANewerVersionIsRefused) {
  kvsm::proto::SetClusterVersion raise;
  raise.set_version(kvsm::kClusterVersionMax + 1);
  KvMachine newer;
  std::string reply;
  newer.state()->Apply(kvsm::EncodeCommand(CommandKind::kSetClusterVersion, 0, raise.SerializeAsString()), reply);
  EXPECT_THAT(std::string(KvMachine().Restore(*newer.Freeze()).message()), HasSubstr("the cluster is at version 7"));
}

TEST_F(DivergenceTest, EqualStatesPassEveryCheck) {
  cluster_.options.slice = 2;
  cluster_.options.state_check_interval_micros = kSecond;
  StartAll();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(Put(1), "");
    cluster_.clock().Advance(kSecond / 2);
  }
  EXPECT_THAT(events_, IsEmpty());
  for (uint32_t node = 1; node <= 3; ++node) EXPECT_GE(cluster_.services(node).figures().state_checks_passed, 10u);
}

// Each reading of a CostlyClock takes time, so that each step of a hasher does.
class CostlyClock final : public runtime::Clock {
 public:
  Now ReadMonotonic() const override {
    clock->Pass(reading_micros);
    return clock->ReadMonotonic();
  }
  int64_t ReadWallMillis() const override { return clock->ReadWallMillis(); }

  runtime::MemoryClock* clock = nullptr;
  int64_t reading_micros = 0;
};

TEST_F(DivergenceTest, AThrottledCheckHurriesOnceItHoldsBackACompactionAndTheNextOneWaits) {
  CostlyClock costly;
  costly.clock = &cluster_.clock();
  cluster_.service_clock = &costly;
  cluster_.options.slice = 2;
  cluster_.options.state_check_interval_micros = 10 * kSecond;
  StartAll();
  for (uint32_t node = 1; node <= 3; ++node) {
    for (int i = 0; i < 6000; ++i) Corrupt(node, CommandKind::kPut, PutOf(absl::StrCat("k", i), "v"));
  }
  costly.reading_micros = 500;
  cluster_.clock().Advance(20 * kSecond);
  ASSERT_EQ(cluster_.services(1).figures().pinned_revisions, 1u);
  const uint64_t passed = cluster_.services(1).figures().state_checks_passed;
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(5000);
  ASSERT_EQ(Call<etcdserverpb::CompactionResponse>(1, "KV/Compact", compaction), "");
  cluster_.clock().Advance(30 * kSecond);
  EXPECT_EQ(cluster_.services(1).figures().pinned_revisions, 0u);
  EXPECT_EQ(cluster_.services(1).figures().state_checks_passed, passed + 1);
  EXPECT_THAT(events_, IsEmpty());
  for (uint32_t node = 1; node <= 3; ++node) cluster_.Stop(node);
}

TEST_F(DivergenceTest, ThePeriodicCheckNamesTheCorruptLeader) {
  StartAll();
  const uint32_t leader = cluster_.cluster().AwaitLeader();
  CorruptValue(leader);
  cluster_.clock().Advance(65 * kSecond);
  EXPECT_THAT(cluster_.keys(cluster_.Other(leader)).alarms(), ElementsAre(Pair(leader, etcdserverpb::CORRUPT)));
  EXPECT_THAT(events_, Contains(absl::StrCat("CORRUPT ", leader, " raised")).Times(3));
  EXPECT_EQ(Put(leader), "etcdserver: corrupt cluster");
}

TEST_F(DivergenceTest, UsersAndLeasesAreComparedToo) {
  StartAll();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(5);
  for (uint32_t node = 1; node <= 3; ++node) {
    grant.set_ttl(node == 2 ? 9000 : 9001);
    Corrupt(node, CommandKind::kLeaseGrant, grant);
  }
  cluster_.clock().Advance(65 * kSecond);
  EXPECT_THAT(cluster_.keys(1).alarms(), ElementsAre(Pair(2, etcdserverpb::CORRUPT)));

  kvsm::proto::ChangeAuth change;
  change.mutable_add_role()->set_name("role");
  Corrupt(3, CommandKind::kChangeAuth, change);
  cluster_.clock().Advance(65 * kSecond);
  EXPECT_THAT(cluster_.keys(1).alarms(), Contains(Pair(3, etcdserverpb::CORRUPT)));
}

TEST_F(DivergenceTest, WithoutAMajorityTheAlarmNamesNobody) {
  StartAll();
  CorruptValue(1);
  cluster_.Stop(3);
  cluster_.clock().Advance(70 * kSecond);
  EXPECT_THAT(cluster_.keys(2).alarms(), ElementsAre(Pair(0, etcdserverpb::CORRUPT)));
}

TEST_F(DivergenceTest, AMemberThatStartsCorruptServesNoKey) {
  cluster_.options.state_check_interval_micros = 0;
  StartAll();
  cluster_.Stop(3);
  EXPECT_EQ(Put(1), "");
  Start(3);
  Corrupt(3, CommandKind::kPut, PutOf("other", "x"));
  etcdserverpb::RangeRequest range;
  range.set_key("other");
  range.set_serializable(true);
  EXPECT_EQ(Call<etcdserverpb::RangeResponse>(3, "KV/Range", range), "etcdserver: corrupt cluster");
  EXPECT_THAT(cluster_.keys(1).alarms(), ElementsAre(Pair(3, etcdserverpb::CORRUPT)));
}

TEST_F(DivergenceTest, BothChecksCanBeTurnedOff) {
  cluster_.options.checks_state_at_start = false;
  cluster_.options.state_check_interval_micros = 0;
  StartAll();
  CorruptValue(1);
  cluster_.Stop(2);
  Start(2);
  cluster_.clock().Advance(130 * kSecond);
  EXPECT_THAT(events_, IsEmpty());
}

TEST_F(DivergenceTest, LeaseIdsDoNotDependOnTheReplicatedState) {
  StartAll();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(100);
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_EQ(Call(1, "Lease/LeaseGrant", grant, &granted), "");
  EXPECT_GT(granted.id(), 0);
  // The server must pick the lease id before it proposes the grant. If it left that to the state machine, the first
  // id would be SpreadLeaseId(1), and would be issued again after a restore had rolled the state back.
  EXPECT_NE(granted.id(), kvsm::SpreadLeaseId(1));
  std::set<int64_t> ids = {granted.id()};
  for (int i = 0; i < 3; ++i) {
    cluster_.Stop(1);
    Start(1);
    cluster_.clock().Advance(5 * kSecond);
    ASSERT_EQ(Call(1, "Lease/LeaseGrant", grant, &granted), "");
    EXPECT_TRUE(ids.insert(granted.id()).second);
  }
}

}  // namespace
}  // namespace lockstep::server
