// Tests what long-lived calls, and calls that require a leader, see of elections and of disks that hang.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/watch.pb.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

class DisturbanceTest : public testing::Test {
 protected:
  static constexpr int64_t kTimeout = 1'000'000;
  using Rpc = std::shared_ptr<MemoryRpc>;

  void Begin(int64_t sync_micros = 200) {
    cluster.options.election_timeout_micros = cluster.cluster().options.election_timeout_micros = kTimeout;
    cluster.StartAll();
    for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = sync_micros;
    leader = cluster.cluster().AwaitLeader();
    ASSERT_NE(leader, 0U);
    follower = cluster.Other(leader);
    ASSERT_TRUE(Await(Put(leader)).ok());
    ASSERT_TRUE(cluster.cluster().AwaitAllApplied());
  }

  Rpc Put(uint32_t node, const RpcMetadata& metadata = {}) {
    etcdserverpb::PutRequest put;
    put.set_key("key");
    Rpc call = cluster.Begin(node, "/etcdserverpb.KV/Put", metadata);
    call->Write(put.SerializeAsString());
    return call;
  }
  Rpc Watch(uint32_t node, const RpcMetadata& metadata = {}) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("key");
    Rpc call = cluster.Begin(node, "/etcdserverpb.Watch/Watch", metadata);
    call->Write(request.SerializeAsString());
    return call;
  }
  // Returns how the call has ended within `micros`, or the text "open".
  RpcStatus Await(const Rpc& call, int64_t micros = 60 * kTimeout) {
    cluster.clock().RunUntil(
        [&call] {
          while (call->Take().has_value()) continue;
          return call->status().has_value();
        },
        micros);
    return call->status().value_or(RpcStatus{RpcCode::kUnknown, "open"});
  }
  void IsolateFollower() {
    cluster.cluster().cut_off.insert(follower);
    cluster.clock().RunUntil([this] { return !cluster.services(follower).figures().has_leader; }, 60 * kTimeout);
    ASSERT_FALSE(cluster.services(follower).figures().has_leader);
  }

  const RpcStatus no_leader = StatusOf(kvsm::Error::kNoLeader);
  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t follower = 0;
};

TEST_F(DisturbanceTest, AShortOutageFailsNoCallThatRequiresALeader) {
  Begin();
  const Rpc old_watch = Watch(follower, {.has_leader = true});
  IsolateFollower();
  const Rpc new_watch = Watch(follower, {.has_leader = true});
  const Rpc put = Put(follower, {.has_leader = true});
  EXPECT_EQ(Await(put, 5 * kTimeout / 2).text, "open");
  EXPECT_FALSE(cluster.services(follower).figures().is_cut_off);
  cluster.cluster().cut_off.clear();
  EXPECT_EQ(Await(put), RpcStatus());
  EXPECT_EQ(Await(old_watch).text, "open");
  EXPECT_EQ(Await(new_watch).text, "open");
}

TEST_F(DisturbanceTest, ALongOutageEndsThemWithoutEffect) {
  Begin();
  const int64_t revision = cluster.keys(leader).revision();
  const Rpc strict = Watch(follower, {.has_leader = true});
  const Rpc lenient = Watch(follower);
  IsolateFollower();
  EXPECT_EQ(Await(Put(follower, {.has_leader = true}), 4 * kTimeout), no_leader);
  EXPECT_EQ(Await(strict, 0), no_leader);
  EXPECT_EQ(Put(follower, {.has_leader = true})->status(), no_leader);
  EXPECT_EQ(Watch(follower, {.has_leader = true})->status(), no_leader);
  cluster.cluster().cut_off.clear();
  EXPECT_EQ(Await(lenient).text, "open");
  EXPECT_EQ(cluster.keys(leader).revision(), revision);
  EXPECT_FALSE(cluster.services(follower).figures().is_cut_off);
}

TEST_F(DisturbanceTest, AWaitingCallIsRefusedBeforeItsDeadline) {
  Begin();
  IsolateFollower();
  const Rpc put = Put(follower, {.timeout_micros = kTimeout, .has_leader = true});
  EXPECT_EQ(Await(put, 3 * kTimeout / 4).text, "open");
  EXPECT_EQ(Await(put, kTimeout / 4 - 1), no_leader);
}

TEST_F(DisturbanceTest, AnElectionOnSlowDisksEndsNoWatch) {
  Begin(/*sync_micros=*/3 * kTimeout);
  const Rpc watch = Watch(follower, {.has_leader = true});
  cluster.Stop(leader);
  EXPECT_EQ(Await(watch).text, "open");
  EXPECT_TRUE(cluster.services(follower).figures().has_leader);
}

TEST_F(DisturbanceTest, AMemberWhoseDiskHangsSendsItsClientsAway) {
  for (const bool is_leader : {false, true}) {
    if (!is_leader) Begin();
    leader = cluster.cluster().AwaitLeader();
    const uint32_t hung = is_leader ? leader : cluster.Other(leader);
    const Rpc watch = Watch(hung);
    const Rpc renewals = cluster.Begin(hung, "/etcdserverpb.Lease/LeaseKeepAlive");
    const Rpc elsewhere = Watch(cluster.Other(hung));
    cluster.clock().Advance(2 * kTimeout);
    cluster.cluster().disk(hung).delay = 15 * kTimeout;
    const Rpc put = Put(leader);
    EXPECT_EQ(Await(renewals, kTimeout / 2).text, "open");
    EXPECT_EQ(Await(renewals, kTimeout).code, RpcCode::kUnavailable);
    EXPECT_EQ(Await(watch, 3 * kTimeout / 2).text, "open");
    const RpcStatus status = Await(watch, kTimeout);
    EXPECT_EQ(status.code, RpcCode::kUnavailable);
    EXPECT_TRUE(status.text.starts_with("etcdserver: unhealthy cluster: ")) << status.text;
    EXPECT_EQ(Await(renewals, 0), status);

    const Rpc again = Watch(hung);
    EXPECT_EQ(Await(again, kTimeout / 2).text, "open");
    EXPECT_EQ(Await(again, kTimeout), status);

    cluster.cluster().disk(hung).delay = 200;
    EXPECT_EQ(Await(elsewhere).text, "open");
    const Rpc later = Watch(hung);
    EXPECT_EQ(Await(Put(hung)), RpcStatus());
    EXPECT_EQ(Await(later).text, "open");
  }
}

TEST_F(DisturbanceTest, APauseOrACutOfAllMembersDoesNotCountAgainstALease) {
  Begin();
  for (const bool is_pause : {true, false}) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_ttl(2);
    etcdserverpb::LeaseGrantResponse granted;
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Lease/LeaseGrant", grant, &granted).ok());
    cluster.clock().Advance(kTimeout / 2);
    if (is_pause) {
      cluster.clock().Pass(9 * kTimeout / 5);
    } else {
      cluster.cluster().cut_off = {1, 2, 3};
      cluster.clock().Advance(9 * kTimeout / 5);
      cluster.cluster().cut_off = {};
    }
    leader = cluster.cluster().AwaitLeader();
    ASSERT_EQ(Await(Put(leader)), RpcStatus());
    cluster.clock().Advance(kTimeout / 4);
    EXPECT_NE(cluster.keys(leader).FindLease(granted.id()), nullptr) << is_pause;
    cluster.clock().Advance(2 * kTimeout);
    EXPECT_EQ(cluster.keys(leader).FindLease(granted.id()), nullptr) << is_pause;
  }
}

// The parameter is the time in milliseconds for which the followers' disks hang.
class LateRenewalTest : public DisturbanceTest, public testing::WithParamInterface<int64_t> {};

TEST_P(LateRenewalTest, GivesTheWholeTtlFromItsAnswerOn) {
  Begin();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(3);
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Lease/LeaseGrant", grant, &granted).ok());
  ASSERT_TRUE(cluster.cluster().AwaitAllApplied());
  for (uint32_t node = 1; node <= 3; ++node)
    cluster.cluster().disk(node).delay = node == leader ? 200 : GetParam() * 1000;
  const Rpc stream = cluster.Begin(leader, "/etcdserverpb.Lease/LeaseKeepAlive");
  etcdserverpb::LeaseKeepAliveRequest renewal;
  renewal.set_id(granted.id());
  stream->Write(renewal.SerializeAsString());
  cluster.clock().Advance(kTimeout / 10);
  for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = 200;
  etcdserverpb::LeaseKeepAliveResponse renewed;
  ASSERT_TRUE(cluster.Next(*stream, &renewed));
  EXPECT_EQ(renewed.ttl(), 3);
  cluster.clock().Advance(299 * kTimeout / 100);
  EXPECT_NE(cluster.keys(leader).FindLease(granted.id()), nullptr);
  cluster.clock().Advance(kTimeout);
  EXPECT_EQ(cluster.keys(leader).FindLease(granted.id()), nullptr);
  EXPECT_FALSE(stream->Take().has_value()) << "a renewal has one answer";
}

INSTANTIATE_TEST_SUITE_P(Hangs, LateRenewalTest, testing::Values(800, 1900, 4500));

TEST_F(DisturbanceTest, SteadySlowDisksSendNobodyAway) {
  Begin(/*sync_micros=*/2 * kTimeout);
  // This member is the last to store each entry.
  cluster.cluster().disk(follower).delay = 4 * kTimeout;
  const Rpc watch = Watch(follower);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Await(Put(leader)), RpcStatus());
  EXPECT_EQ(Await(watch).text, "open");
}

}  // namespace
}  // namespace lockstep::server
