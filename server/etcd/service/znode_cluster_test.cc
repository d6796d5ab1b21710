// Tests the parts of the etcd services that ZooKeeper support relies on: batched writes, the cluster version, the
// quota, session expiry and the corruption check.
#include <optional>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/cluster_version.h"
#include "kvsm/testing/znode_writer.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using etcdserverpb::DowngradeRequest;
using kvsm::ZnodeData;
using kvsm::ZnodeWriter;
using testing::HasSubstr;

class ZnodeClusterTest : public testing::Test, public ServiceObserver {
 protected:
  static constexpr int64_t kSecondMicros = 1'000'000;

  ZnodeClusterTest() { cluster_.options.observer = this; }
  void OnHasZnodes() override { ++members_with_znodes_; }

  void Start() {
    cluster_.StartAll();
    leader_ = cluster_.cluster().AwaitLeader();
    ASSERT_NE(leader_, 0u);
    follower_ = cluster_.Other(leader_);
    cluster_.clock().Advance(5 * kSecondMicros);
  }
  // Submits a batch on a follower, and waits until all members have applied it.
  bool Submit(const std::string& batch) {
    std::optional<bool> result;
    cluster_.services(follower_).SubmitZnodes(batch, [&result](bool is_applied) { result = is_applied; });
    EXPECT_FALSE(result.has_value());
    cluster_.clock().RunUntil([&result] { return result.has_value(); }, 20 * kSecondMicros);
    cluster_.clock().Advance(kSecondMicros / 2);
    return result.value_or(false);
  }
  std::string Downgrade(DowngradeRequest::DowngradeAction action) {
    DowngradeRequest request;
    request.set_action(action);
    request.set_version("5");
    etcdserverpb::DowngradeResponse response;
    std::string error = cluster_.Call(follower_, "/etcdserverpb.Maintenance/Downgrade", request, &response).text;
    cluster_.clock().Advance(2 * kSecondMicros);
    return error;
  }
  void Disarm() {
    etcdserverpb::AlarmRequest request;
    request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request.set_memberid(leader_);
    request.set_alarm(etcdserverpb::NOSPACE);
    etcdserverpb::AlarmResponse response;
    ASSERT_TRUE(cluster_.Call(leader_, "/etcdserverpb.Maintenance/Alarm", request, &response).ok());
  }
  const kvsm::Machine& state() { return cluster_.keys(follower_); }

  int members_with_znodes_ = 0;
  ServiceCluster cluster_{3};
  uint32_t leader_ = 0;
  uint32_t follower_ = 0;
  ZnodeWriter writer_;
};

TEST_F(ZnodeClusterTest, ABatchMayExceedTheRequestLimit) {
  Start();
  EXPECT_TRUE(cluster_.services(follower_).is_open());
  EXPECT_EQ(members_with_znodes_, 0);
  const std::string data(1'000'000, 'd');
  EXPECT_TRUE(Submit(writer_.Create("/a", data).Create("/b", data).Create("/c", data).Create("/d", data).Batch()));
  for (uint32_t node = 1; node <= 3; ++node) EXPECT_TRUE(ZnodeData(cluster_.keys(node), "/d") == data);
  EXPECT_EQ(members_with_znodes_, 3);
}

TEST_F(ZnodeClusterTest, AMalformedBatchNeverReachesTheLog) {
  Start();
  EXPECT_FALSE(Submit(ZnodeWriter().Batch() + "?"));
  EXPECT_TRUE(Submit(writer_.Batch()));
}

TEST_F(ZnodeClusterTest, BatchesWaitForTheOldestMember) {
  cluster_.options.cluster_version_max = kvsm::kClusterVersionChecks;
  cluster_.Start(3);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionMax;
  Start();
  const std::string batch = writer_.Batch();
  EXPECT_FALSE(Submit(batch));
  EXPECT_EQ(members_with_znodes_, 0);
  cluster_.Stop(3);
  Start();
  EXPECT_TRUE(Submit(batch));
}

TEST_F(ZnodeClusterTest, AMemberWithoutSaslHoldsBackOnlyThatVersion) {
  for (const uint32_t node : {1, 2}) cluster_.Start(node);
  cluster_.clock().Advance(5 * kSecondMicros);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionZnodes;
  Start();
  EXPECT_TRUE(Submit(writer_.Batch()));
  EXPECT_EQ(cluster_.keys(leader_).cluster_version(), kvsm::kClusterVersionZnodes);
  cluster_.Stop(3);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionMax;
  Start();
  EXPECT_EQ(cluster_.keys(leader_).cluster_version(), kvsm::kClusterVersionDefault);
}

// An older member would refuse the second learner when it applies the command, and so get another table of members.
TEST_F(ZnodeClusterTest, SeveralLearnersWaitForTheOldestMember) {
  const auto add = [this](const std::string& host) {
    etcdserverpb::MemberAddRequest request;
    request.add_peerurls("http://" + host + ":2380");
    request.set_islearner(true);
    etcdserverpb::MemberAddResponse response;
    return cluster_.Call(follower_, "/etcdserverpb.Cluster/MemberAdd", request, &response).text;
  };
  cluster_.options.learners_max = 2;
  cluster_.options.name = "member";
  for (const uint32_t node : {1, 2, 3}) {
    cluster_.options.founders.push_back({{node, 0}, "member", {"http://voter:" + std::to_string(node)}});
  }
  for (const uint32_t node : {1, 2}) cluster_.Start(node);
  cluster_.clock().Advance(5 * kSecondMicros);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionSasl;
  Start();
  EXPECT_EQ(add("a"), "");
  EXPECT_NE(add("b").find("needs cluster version 6"), std::string::npos);
  cluster_.Stop(3);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionMax;
  cluster_.Start(4);
  Start();
  EXPECT_EQ(add("b"), "");
  EXPECT_EQ(add("c"), "etcdserver: too many learner members in cluster");
}

TEST_F(ZnodeClusterTest, ZnodesRuleOutADowngrade) {
  cluster_.options.learners_max = 2;
  Start();
  EXPECT_EQ(Downgrade(DowngradeRequest::ENABLE), "");

  // A downgrade cannot be cancelled while a member runs a release that does not support the newest cluster version.
  const uint32_t third = 6 - leader_ - follower_;
  cluster_.Stop(third);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionSasl;
  cluster_.Start(third);
  cluster_.clock().Advance(2 * kSecondMicros);
  EXPECT_THAT(Downgrade(DowngradeRequest::CANCEL), HasSubstr("lacks cluster version 6"));
  cluster_.Stop(third);
  cluster_.options.cluster_version_max = kvsm::kClusterVersionMax;
  Start();
  EXPECT_EQ(Downgrade(DowngradeRequest::CANCEL), "");

  EXPECT_TRUE(Submit(writer_.Batch()));
  EXPECT_THAT(Downgrade(DowngradeRequest::VALIDATE), HasSubstr("holds ZooKeeper data"));
  EXPECT_THAT(Downgrade(DowngradeRequest::ENABLE), HasSubstr("holds ZooKeeper data"));
}

TEST_F(ZnodeClusterTest, ZnodesAloneRaiseTheNoSpaceAlarm) {
  cluster_.options.quota_bytes = 10'000;
  Start();
  ASSERT_TRUE(Submit(writer_.Create("/a", std::string(5'000, 'a')).Batch()));
  EXPECT_FALSE(state().HasAlarm(etcdserverpb::NOSPACE));
  ASSERT_TRUE(Submit(writer_.Create("/b", std::string(6'000, 'b')).Batch()));
  EXPECT_TRUE(state().HasAlarm(etcdserverpb::NOSPACE));
  ASSERT_TRUE(Submit(writer_.Create("/c").Batch()));
  EXPECT_EQ(ZnodeData(state(), "/c"), std::nullopt);

  Disarm();
  ASSERT_TRUE(Submit(writer_.Batch()));
  EXPECT_FALSE(state().HasAlarm(etcdserverpb::NOSPACE)) << "a heartbeat adds no data";
  ASSERT_TRUE(Submit(writer_.Delete("/a").Create("/c").Batch()));
  EXPECT_EQ(ZnodeData(state(), "/c"), "");
  EXPECT_FALSE(state().HasAlarm(etcdserverpb::NOSPACE));
}

TEST_F(ZnodeClusterTest, TheLeaderExpiresManySessionsWithoutPausing) {
  constexpr int64_t kSessions = 5'000;
  Start();
  for (int64_t session = 2; session <= kSessions; ++session) writer_.Open(session);
  ASSERT_TRUE(Submit(writer_.Batch()));
  const auto sessions = [this] { return cluster_.keys(leader_).znodes()->statistics().sessions; };
  ASSERT_EQ(sessions(), kSessions);
  cluster_.clock().RunUntil([&] { return sessions() < kSessions; }, 10 * kSecondMicros);
  EXPECT_GT(sessions(), 0);
  cluster_.clock().Advance(kSecondMicros / 5);
  EXPECT_EQ(sessions(), 0);
}

// The session's server has gone, so the session is due after a lease of 2 s and a timeout of 4 s.
TEST_F(ZnodeClusterTest, ANewLeaderRestartsOnlyTheTimeoutsOfOlderServers) {
  for (const znodes::OwnerId owner : {-1, 1}) {
    Start();
    ASSERT_TRUE(Submit(ZnodeWriter(owner).Batch()));
    cluster_.clock().Advance(4 * kSecondMicros);
    cluster_.Stop(leader_);
    leader_ = cluster_.cluster().AwaitLeader();
    const auto sessions = [this] { return cluster_.keys(leader_).znodes()->statistics().sessions; };
    cluster_.clock().Advance(kSecondMicros);
    EXPECT_EQ(sessions(), 1);
    cluster_.clock().Advance(2 * kSecondMicros);
    EXPECT_EQ(sessions(), owner > 0 ? 1 : 0);
    cluster_.clock().Advance(5 * kSecondMicros);
    EXPECT_EQ(sessions(), 0);
  }
}

TEST_F(ZnodeClusterTest, ANewLeaderIsReportedOnce) {
  Start();
  int changes = 0;
  cluster_.services(follower_).SetLeaderChanged([&changes] { ++changes; });
  cluster_.Stop(leader_);
  cluster_.clock().Advance(10 * kSecondMicros);
  EXPECT_EQ(changes, 1);
}

TEST_F(ZnodeClusterTest, DifferentZnodeDataRaisesTheCorruptAlarm) {
  cluster_.options.state_check_interval_micros = kSecondMicros;
  Start();
  ASSERT_TRUE(Submit(writer_.Create("/a", "same").Batch()));
  cluster_.clock().Advance(2 * kSecondMicros);
  EXPECT_TRUE(state().alarms().empty());
  for (uint32_t node = 1; node <= 3; ++node) {
    std::string reply;
    cluster_.mutable_keys(node).Apply(ZnodeWriter(2).Set("/a", node == follower_ ? "x" : "y").Command(), reply);
  }
  cluster_.clock().Advance(5 * kSecondMicros);
  EXPECT_THAT(state().alarms(), testing::ElementsAre(testing::Pair(follower_, etcdserverpb::CORRUPT)));
}

}  // namespace
}  // namespace lockstep::server
