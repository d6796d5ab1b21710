// Tests leases during an election and under the limit on responses.
#include <gtest/gtest.h>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::runtime {
namespace {

TEST(RenewalTest, OutlastsAnElection) {
  ServiceCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.cluster().AwaitLeader(), follower = cluster.Other(leader);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(30);
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_TRUE(cluster.Call(follower, "/etcdserverpb.Lease/LeaseGrant", grant, &granted).ok());
  cluster.clock().Advance(1'000'000);
  cluster.Stop(leader);
  const auto stream = cluster.Begin(follower, "/etcdserverpb.Lease/LeaseKeepAlive");
  etcdserverpb::LeaseKeepAliveRequest renewal;
  renewal.set_id(granted.id());
  stream->Write(renewal.SerializeAsString());
  etcdserverpb::LeaseKeepAliveResponse renewed;
  ASSERT_TRUE(cluster.Next(*stream, &renewed));
  EXPECT_EQ(renewed.ttl(), 30);
}

// The log is idle, so only the leaders' own entries carry the time from one term to the next.
TEST(ExpiryTest, AnElectionExtendsALeaseByAtMostItsLengthAndASecond) {
  constexpr int64_t kSecondMicros = 1'000'000;
  ServiceCluster cluster(3);
  cluster.StartAll();
  uint32_t leader = cluster.cluster().AwaitLeader();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(10);
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Lease/LeaseGrant", grant, &granted).ok());
  for (int elections = 0; elections < 2; ++elections) {
    cluster.clock().Advance(9 * kSecondMicros / 2);
    cluster.Stop(leader);
    leader = cluster.cluster().AwaitLeader();
    cluster.StartAll();
  }
  cluster.clock().Advance(kSecondMicros / 2);
  EXPECT_NE(cluster.keys(leader).FindLease(granted.id()), nullptr);
  cluster.clock().Advance(3 * kSecondMicros);
  EXPECT_EQ(cluster.keys(leader).FindLease(granted.id()), nullptr);

  const int64_t log_millis = cluster.keys(leader).log_millis();
  cluster.clock().Advance(5 * kSecondMicros);
  EXPECT_EQ(cluster.keys(leader).log_millis(), log_millis) << "a cluster without leases writes nothing";
}

TEST(TimeToLiveTest, TheListOfKeysObeysTheResponseLimit) {
  ServiceCluster cluster(1);
  cluster.options.response_bytes_max = 2500;
  cluster.StartAll();
  const uint32_t leader = cluster.cluster().AwaitLeader();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(30);
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Lease/LeaseGrant", grant, &granted).ok());
  for (const char letter : {'a', 'b', 'c'}) {
    etcdserverpb::PutRequest put;
    put.set_key(std::string(1000, letter));
    put.set_lease(granted.id());
    etcdserverpb::PutResponse written;
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/Put", put, &written).ok());
    etcdserverpb::LeaseTimeToLiveRequest inspect;
    inspect.set_id(granted.id());
    inspect.set_keys(true);
    etcdserverpb::LeaseTimeToLiveResponse listed;
    EXPECT_EQ(cluster.Call(leader, "/etcdserverpb.Lease/LeaseTimeToLive", inspect, &listed).ok(), letter != 'c');
  }
}

}  // namespace
}  // namespace lockstep::runtime
