// Tests that the quota ends every way in which a client can make a member keep data.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/api/auth.pb.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

constexpr size_t kMebibyte = 1 << 20;

class QuotaTest : public testing::Test {
 protected:
  void Start(int64_t quota_bytes) {
    cluster_.options.quota_bytes = quota_bytes;
    cluster_.StartAll();
    cluster_.cluster().AwaitLeader();
    put_.set_key("key");
    put_.set_value(std::string(kMebibyte, 'v'));
  }
  bool Succeeds(const char* method, const google::protobuf::MessageLite& request) {
    etcdserverpb::CompactionResponse any;
    return cluster_.Call(1, method, request, &any).ok();
  }
  bool IsFull() {
    cluster_.clock().Advance(100'000);
    return cluster_.keys(1).HasAlarm(etcdserverpb::NOSPACE);
  }

  ServiceCluster cluster_{1};
  etcdserverpb::PutRequest put_;
};

TEST_F(QuotaTest, AWriteWaitsWhileACompactionMakesRoom) {
  cluster_.options.slice = 4;
  cluster_.options.threshold_divisor = 64;
  Start(2 * kMebibyte);
  etcdserverpb::PutRequest small = put_;
  small.mutable_value()->resize(kMebibyte / 100);
  for (int i = 0; i < 190; ++i) ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", small));
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(cluster_.keys(1).revision());
  const auto call = cluster_.Begin(1, "/etcdserverpb.KV/Compact");
  call->Write(compaction.SerializeAsString());
  ASSERT_TRUE(cluster_.clock().RunUntil([&] { return cluster_.keys(1).is_applying() || call->ended(); }));
  ASSERT_FALSE(call->ended());
  EXPECT_TRUE(Succeeds("/etcdserverpb.KV/Put", put_));
  EXPECT_FALSE(IsFull());
}

TEST_F(QuotaTest, GarbageIsFreedAsFastAsWritesTakeItsSpace) {
  cluster_.options.slice = 4;
  Start(64 * kMebibyte);
  etcdserverpb::PutRequest small;
  small.set_key("small");
  for (int i = 0; i < 1500; ++i) ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", small));
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(cluster_.keys(1).revision());
  ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Compact", compaction));
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", put_));
  cluster_.clock().Advance(2000);
  EXPECT_FALSE(cluster_.mutable_keys(1).Collect(1));
}

TEST_F(QuotaTest, CountsLeases) {
  Start(10'000);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(1'000'000);
  for (int i = 0; i < 6000; ++i) Succeeds("/etcdserverpb.Lease/LeaseGrant", grant);
  EXPECT_TRUE(IsFull());
}

TEST_F(QuotaTest, CountsRolesAgainstTheMemoryOfAStoreOnDisk) {
  cluster_.options.resident_quota_bytes = kMebibyte;
  Start(INT64_MAX);
  etcdserverpb::AuthRoleAddRequest role;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    role.set_name(std::string(30'000, letter));
    Succeeds("/etcdserverpb.Auth/RoleAdd", role);
  }
  EXPECT_TRUE(IsFull());
  EXPECT_LT(cluster_.keys(1).auth().roles().size(), 12u);
}

TEST_F(QuotaTest, CountsTheValuesOfElections) {
  Start(4 * kMebibyte);
  v3electionpb::CampaignRequest campaign;
  campaign.set_value("first");
  v3electionpb::ProclaimRequest proclaim;
  proclaim.set_value(put_.value());
  v3electionpb::CampaignResponse elected;
  ASSERT_TRUE(cluster_.Call(1, "/v3electionpb.Election/Campaign", campaign, &elected).ok());
  *proclaim.mutable_leader() = elected.leader();
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Succeeds("/v3electionpb.Election/Proclaim", proclaim), i < 3);
  EXPECT_TRUE(IsFull());
}

TEST_F(QuotaTest, WritesThatWaitLongForRoomAreSeldomTriedAgain) {
  Start(16 * kMebibyte);
  const auto tasks_in_ten_seconds = [this] {
    int tasks = 0;
    cluster_.clock().Advance(5'000'000);
    cluster_.clock().RunUntil([&] { return ++tasks < 0; }, 10'000'000);
    return tasks;
  };
  const int idle = tasks_in_ten_seconds();
  v3electionpb::CampaignRequest campaign;
  campaign.set_value(std::string(kMebibyte / 2, 'v'));
  for (int i = 0; i < 30; ++i)
    cluster_.Begin(1, "/v3electionpb.Election/Campaign")->Write(campaign.SerializeAsString());
  const int tasks = tasks_in_ten_seconds() - idle;
  // The candidates in line keep their reservations, so the others have written no key.
  ASSERT_LT(cluster_.keys(1).revision(), 20);
  EXPECT_LT(tasks, 2000);
}

TEST_F(QuotaTest, CountsWritesInFlightWithTheValuesThatTheyCopy) {
  Start(4 * kMebibyte);
  ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", put_));
  put_.clear_value();
  put_.set_ignore_value(true);
  for (int i = 0; i < 100; ++i) cluster_.Begin(1, "/etcdserverpb.KV/Put")->Write(put_.SerializeAsString());
  cluster_.clock().Advance(1'000'000);
  EXPECT_GT(cluster_.keys(1).revision(), 4);
  EXPECT_LE(cluster_.keys(1).bytes(), int64_t{12 * kMebibyte});
}

TEST_F(QuotaTest, EndsStreamsThatKeepTooMuchCompactedHistory) {
  Start(10 * kMebibyte);
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    put_.set_key(key);
    ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", put_));
  }
  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("z");
  const std::vector streams = {cluster_.Begin(1, "/etcdserverpb.KV/RangeStream"),
                               cluster_.Begin(1, "/etcdserverpb.Maintenance/Snapshot")};
  for (const auto& stream : streams) {
    stream->window_bytes = 0;
    stream->Write(all.SerializeAsString());
  }
  for (const bool is_too_much : {false, true}) {
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(Succeeds("/etcdserverpb.KV/Put", put_));
      cluster_.services(1).Compact(cluster_.keys(1).revision());
      EXPECT_FALSE(IsFull());
    }
    for (const auto& stream : streams) EXPECT_EQ(stream->ended(), is_too_much);
  }
}

}  // namespace
}  // namespace lockstep::server
