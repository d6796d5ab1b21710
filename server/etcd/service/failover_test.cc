// These tests interrupt the leader at every moment of a call. The call must succeed, and take effect once.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kvsm/api/auth.pb.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

// The parameter is the time in microseconds from the calls to the interruption.
class FailoverTest : public testing::TestWithParam<int> {
 protected:
  FailoverTest() {
    for (uint32_t n = 1; n <= 3; ++n) {
      cluster_.options.founders.push_back({{n, 0}, "m" + std::to_string(n), {"http://m:238" + std::to_string(n)}});
    }
    cluster_.options.name = "m";
    cluster_.StartAll();
    leader_ = cluster_.cluster().AwaitLeader();
    follower_ = cluster_.Other(leader_);
    cluster_.clock().Advance(2'000'000);
  }

  std::shared_ptr<MemoryRpc> Start(uint32_t node, std::string_view method,
                                   const google::protobuf::MessageLite& request) {
    std::shared_ptr<MemoryRpc> call = cluster_.Begin(node, method);
    call->Write(request.SerializeAsString());
    return call;
  }
  void KillLeader() {
    cluster_.clock().Advance(GetParam());
    cluster_.Stop(leader_);
  }
  // Starts a transaction that creates a key unless it exists.
  std::shared_ptr<MemoryRpc> StartCreation(uint32_t node) {
    etcdserverpb::TxnRequest txn;
    txn.add_compare()->set_key("k");
    txn.mutable_compare(0)->set_version(0);
    txn.add_success()->mutable_request_put()->set_key("k");
    return Start(node, "/etcdserverpb.KV/Txn", txn);
  }
  int CountCreators(const std::vector<std::shared_ptr<MemoryRpc>>& calls) {
    int creators = 0;
    for (const std::shared_ptr<MemoryRpc>& call : calls) {
      etcdserverpb::TxnResponse response;
      EXPECT_EQ(cluster_.Await(*call, &response).text, "");
      creators += response.succeeded() ? 1 : 0;
    }
    return creators;
  }
  template <typename Response>
  Response Finish(const std::shared_ptr<MemoryRpc>& call) {
    Response response;
    EXPECT_EQ(cluster_.Await(*call, &response).text, "") << response.GetTypeName();
    return response;
  }

  ServiceCluster cluster_{3};
  uint32_t leader_ = 0;
  uint32_t follower_ = 0;
};

TEST_P(FailoverTest, OneOfSeveralEqualTransactionsWins) {
  const std::vector calls = {StartCreation(follower_), StartCreation(follower_),
                             StartCreation(6 - leader_ - follower_)};
  KillLeader();
  EXPECT_EQ(CountCreators(calls), 1);
}

TEST_P(FailoverTest, AFormerLeaderFinishesItsCalls) {
  etcdserverpb::PutRequest put;
  put.set_key("p");
  const auto written = Start(leader_, "/etcdserverpb.KV/Put", put);
  const std::vector calls = {StartCreation(leader_), StartCreation(follower_)};
  cluster_.clock().Advance(GetParam());
  cluster_.cluster().cut_off = {leader_};
  ASSERT_TRUE(cluster_.clock().RunUntil([this] {
    const NodeId next = cluster_.cluster().driver(follower_).state().leader;
    return next != kNoNode && next.number != leader_;
  }));
  cluster_.cluster().cut_off.clear();
  EXPECT_EQ(CountCreators(calls), 1);
  Finish<etcdserverpb::PutResponse>(written);
  ASSERT_TRUE(cluster_.cluster().AwaitAllApplied());
  EXPECT_EQ(cluster_.keys(follower_).revision(), 3);
}

// Each of the writes would fail if it were applied twice.
TEST_P(FailoverTest, EveryKindOfCallSucceeds) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(60);
  for (const int64_t id : {1, 2}) {
    grant.set_id(id);
    Finish<etcdserverpb::LeaseGrantResponse>(Start(follower_, "/etcdserverpb.Lease/LeaseGrant", grant));
  }
  grant.set_id(3);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(2);
  etcdserverpb::LeaseKeepAliveRequest keep;
  keep.set_id(1);
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(1);
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name("r");
  v3lockpb::LockRequest lock;
  lock.set_name("l");
  lock.set_lease(1);
  etcdserverpb::RangeRequest range;
  range.set_key("k");

  const auto granted = Start(follower_, "/etcdserverpb.Lease/LeaseGrant", grant);
  const auto revoked = Start(follower_, "/etcdserverpb.Lease/LeaseRevoke", revoke);
  const auto kept = Start(follower_, "/etcdserverpb.Lease/LeaseKeepAlive", keep);
  const auto compacted = Start(follower_, "/etcdserverpb.KV/Compact", compact);
  const auto added = Start(follower_, "/etcdserverpb.Auth/RoleAdd", role);
  const auto locked = Start(follower_, "/v3lockpb.Lock/Lock", lock);
  const auto read = Start(follower_, "/etcdserverpb.KV/Range", range);
  kept->HalfClose();
  KillLeader();
  EXPECT_EQ(Finish<etcdserverpb::LeaseGrantResponse>(granted).id(), 3);
  Finish<etcdserverpb::LeaseRevokeResponse>(revoked);
  EXPECT_GT(Finish<etcdserverpb::LeaseKeepAliveResponse>(kept).ttl(), 0);
  Finish<etcdserverpb::CompactionResponse>(compacted);
  Finish<etcdserverpb::AuthRoleAddResponse>(added);
  EXPECT_EQ(Finish<v3lockpb::LockResponse>(locked).key(), "l/1");
  Finish<etcdserverpb::RangeResponse>(read);
}

TEST_P(FailoverTest, AMemberIsAddedOnce) {
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls("http://m:2384");
  add.set_islearner(true);
  const auto added = Start(follower_, "/etcdserverpb.Cluster/MemberAdd", add);
  KillLeader();
  EXPECT_EQ(Finish<etcdserverpb::MemberAddResponse>(added).members_size(), 4);
  ASSERT_TRUE(cluster_.cluster().AwaitAllApplied());
  EXPECT_EQ(cluster_.cluster().driver(follower_).state().configuration().learners.size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Moments, FailoverTest, testing::Range(0, 1500, 100));

}  // namespace
}  // namespace lockstep::server
