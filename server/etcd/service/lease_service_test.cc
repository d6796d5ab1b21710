// Tests leases during an election, while renewals wait, and under the limit on responses.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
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

// The parameter is true if the client calls the leader.
class HeldRenewalTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr int64_t kSecond = 1'000'000;

  void Begin() {
    cluster.options.election_timeout_micros = cluster.cluster().options.election_timeout_micros = kSecond;
    cluster.options.lease_ttl_min_seconds = 1;
    cluster.StartAll();
    leader = cluster.cluster().AwaitLeader();
    member = GetParam() ? leader : cluster.Other(leader);
  }
  void SetSyncMicros(int64_t micros) {
    for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = micros;
  }
  void Grant(int64_t ttl_seconds) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_ttl(ttl_seconds);
    etcdserverpb::LeaseGrantResponse granted;
    ASSERT_EQ(cluster.Call(member, "/etcdserverpb.Lease/LeaseGrant", grant, &granted, 60 * kSecond), RpcStatus());
    lease = granted.id();
  }
  std::shared_ptr<MemoryRpc> Renew() {
    const auto stream = cluster.Begin(member, "/etcdserverpb.Lease/LeaseKeepAlive");
    etcdserverpb::LeaseKeepAliveRequest renewal;
    renewal.set_id(lease);
    stream->Write(renewal.SerializeAsString());
    return stream;
  }
  void AwaitAnswer(MemoryRpc& stream) {
    bool is_answered = false;
    cluster.clock().RunUntil(
        [&] { return is_answered = is_answered || stream.Take().has_value() || stream.status().has_value(); },
        60 * kSecond);
    ASSERT_TRUE(is_answered);
  }
  bool LeaseExists() { return cluster.keys(member).FindLease(lease) != nullptr; }
  void ExpectExpiryWithin(int64_t micros) {
    EXPECT_TRUE(LeaseExists());
    cluster.clock().Advance(micros);
    EXPECT_FALSE(LeaseExists()) << "nobody renews it";
  }

  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t member = 0;
  int64_t lease = 0;
};

TEST_P(HeldRenewalTest, KeepsALeaseOnDisksThatAreSlowerThanItsTtl) {
  Begin();
  SetSyncMicros(3 * kSecond);
  // The members get used to these disks, and then count time although entries wait.
  for (int i = 0; i < 4; ++i) ASSERT_NO_FATAL_FAILURE(Grant(2));
  for (int i = 0; i < 5; ++i) {
    cluster.clock().Advance(2 * kSecond / 3);
    ASSERT_NO_FATAL_FAILURE(AwaitAnswer(*Renew()));
    ASSERT_TRUE(LeaseExists()) << i;
  }
  ExpectExpiryWithin(20 * kSecond);
}

// A leader whose disk is full tries to hand over, and refuses all commands meanwhile.
TEST_P(HeldRenewalTest, KeepsALeaseThroughATransferThatFails) {
  Begin();
  const uint32_t silent = 6 - leader - cluster.Other(leader);
  runtime::Driver& driver = cluster.cluster().driver(leader);
  // The transfer ends at various moments between two of the leader's ticks, when the lease is overdue.
  for (int64_t offset = 0; offset < kSecond / 4; offset += kSecond / 300) {
    cluster.cluster().cut_off = {};
    cluster.clock().Advance(2 * kSecond - cluster.clock().now_micros() % kSecond);
    ASSERT_NO_FATAL_FAILURE(Grant(1));
    cluster.clock().Advance(kSecond / 2);
    const auto transfer = driver.TransferLeadership(NodeId{silent}, [](const runtime::Answer&) {});
    ASSERT_TRUE(transfer.ok());
    cluster.cluster().cut_off = {silent};
    const auto stream = Renew();
    cluster.clock().Advance(6 * kSecond / 10 + offset);
    ASSERT_TRUE(driver.state().transfer.has_value());
    driver.Cancel(*transfer);
    ASSERT_NO_FATAL_FAILURE(AwaitAnswer(*stream));
    ASSERT_TRUE(LeaseExists()) << offset;
  }
  ExpectExpiryWithin(2 * kSecond);
}

TEST_P(HeldRenewalTest, KeepsALeaseWhileTheLeaderHasRoomOnlyForSmallerCommands) {
  constexpr uint64_t kBytesMax = 4096;
  cluster.cluster().options.requests.bytes_max = kBytesMax;
  cluster.cluster().link_micros = 10'000;
  Begin();
  ASSERT_NO_FATAL_FAILURE(Grant(1));
  // Reads that wait all the time leave room for an expiry, but not for a renewal.
  bool is_crowded = true;
  const std::function<void()> crowd = [&] {
    if (!is_crowded) return;
    const auto again = [&crowd](const runtime::Answer&) { crowd(); };
    ASSERT_TRUE(cluster.cluster().driver(leader).Read(std::string(kBytesMax - 8, 'x'), {}, again).ok());
  };
  cluster.clock().Advance(kSecond / 4);
  crowd();
  const auto stream = Renew();
  cluster.clock().Advance(3 * kSecond);
  EXPECT_FALSE(stream->Take().has_value());
  is_crowded = false;
  ASSERT_NO_FATAL_FAILURE(AwaitAnswer(*stream));
  ExpectExpiryWithin(2 * kSecond);
}

INSTANTIATE_TEST_SUITE_P(AtLeader, HeldRenewalTest, testing::Bool());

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
}  // namespace lockstep::server
