// Locks and elections: one has it, the others wait in line.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/cache_misses.h"
#include "kvsm/memory/memory_engine.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

class LockServiceTest : public testing::Test {
 protected:
  void SetUp() override {
    cluster.StartAll();
    leader = cluster.cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    follower = cluster.Other(leader);
  }
  int64_t Grant(int64_t ttl) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_ttl(ttl);
    etcdserverpb::LeaseGrantResponse response;
    EXPECT_TRUE(cluster.Call(leader, "/etcdserverpb.Lease/LeaseGrant", grant, &response).ok());
    return response.id();
  }
  std::shared_ptr<MemoryRpc> Lock(uint32_t node, int64_t lease) {
    v3lockpb::LockRequest lock;
    lock.set_name("l");
    lock.set_lease(lease);
    auto call = cluster.Begin(node, "/v3lockpb.Lock/Lock");
    call->Write(lock.SerializeAsString());
    cluster.clock().Advance(500'000);
    return call;
  }
  RpcStatus Unlock(const std::string& key) {
    v3lockpb::UnlockRequest unlock;
    unlock.set_key(key);
    v3lockpb::UnlockResponse response;
    return cluster.Call(follower, "/v3lockpb.Lock/Unlock", unlock, &response);
  }
  std::shared_ptr<MemoryRpc> Campaign(uint32_t node, int64_t lease, const std::string& value) {
    v3electionpb::CampaignRequest campaign;
    campaign.set_name("e");
    campaign.set_lease(lease);
    campaign.set_value(value);
    auto call = cluster.Begin(node, "/v3electionpb.Election/Campaign");
    call->Write(campaign.SerializeAsString());
    cluster.clock().Advance(500'000);
    return call;
  }

  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t follower = 0;
};

TEST_F(LockServiceTest, OneHasItAndTheNextGetsItWhenItIsGivenBack) {
  const auto first = Lock(leader, Grant(60));
  const auto second = Lock(follower, Grant(60));
  const auto third = Lock(leader, Grant(60));
  v3lockpb::LockResponse held;
  ASSERT_TRUE(cluster.Await(*first, &held).ok());
  EXPECT_TRUE(held.key().starts_with("l/"));
  EXPECT_FALSE(second->ended());
  EXPECT_FALSE(third->ended());
  EXPECT_TRUE(Unlock(held.key()).ok());
  ASSERT_TRUE(cluster.Await(*second, &held).ok());
  cluster.clock().Advance(1'000'000);
  EXPECT_FALSE(third->ended());
  EXPECT_TRUE(Unlock(held.key()).ok());
  EXPECT_TRUE(cluster.Await(*third, &held).ok());
}

TEST_F(LockServiceTest, ItIsHeldNoLongerThanTheLease) {
  const int64_t lease = Grant(3);
  const auto first = Lock(leader, lease);
  v3lockpb::LockResponse held;
  ASSERT_TRUE(cluster.Await(*first, &held).ok());
  EXPECT_EQ(Lock(leader, lease)->Take().has_value(), true) << "who has it gets it again";
  const auto second = Lock(follower, Grant(60));
  EXPECT_FALSE(second->ended());
  EXPECT_TRUE(cluster.Await(*second, &held, 5'000'000).ok());
  EXPECT_EQ(Lock(leader, 12345)->status()->text, "etcdserver: requested lease not found");
}

TEST_F(LockServiceTest, WhoGoesAwayWhileWaitingGivesUpItsPlace) {
  v3lockpb::LockResponse held;
  const auto first = Lock(leader, Grant(60));
  ASSERT_TRUE(cluster.Await(*first, &held).ok());
  Lock(follower, Grant(60))->Cancel();
  const auto third = Lock(follower, 0);
  cluster.clock().Advance(1'000'000);
  EXPECT_EQ(cluster.keys(leader).key_count(), 2);
  EXPECT_TRUE(Unlock(held.key()).ok());
  EXPECT_TRUE(cluster.Await(*third, &held).ok());
}

TEST_F(LockServiceTest, CallsThatScanALineAtOnceShareTheTimeSlices) {
  constexpr uint64_t kCandidates = 20;
  for (uint64_t i = 0; i < kCandidates; ++i) Campaign(leader, Grant(600), "v");
  kvsm::Work& work = cluster.mutable_keys(leader).work();
  work.SetSlice(kCandidates);
  v3electionpb::LeaderRequest request;
  request.set_name("e");
  std::array<std::shared_ptr<MemoryRpc>, 30> calls;
  for (auto& call : calls) {
    call = cluster.Begin(leader, "/v3electionpb.Election/Leader");
    call->Write(request.SerializeAsString());
  }
  for (int task = 0; task < 10'000 && !calls.back()->ended(); ++task) {
    const uint64_t before = work.done();
    cluster.clock().RunNext();
    ASSERT_LT(work.done() - before, 6 * kCandidates);
  }
  v3electionpb::LeaderResponse response;
  for (const auto& call : calls) EXPECT_TRUE(cluster.Await(*call, &response).ok());
}

// In these tests a holder has the lock or the leadership, and calls with one other lease wait for it.
class SharedLeaseTest : public LockServiceTest, public testing::WithParamInterface<std::tuple<bool, bool>> {
 protected:
  void SetUp() override {
    LockServiceTest::SetUp();
    holder = Grant(600);
    lease = Grant(600);
    ASSERT_TRUE(Settle(*Enter(leader, holder)));
  }
  static bool is_election() { return std::get<0>(GetParam()); }
  uint32_t second_node() const { return std::get<1>(GetParam()) ? follower : leader; }
  static std::string KeyOf(int64_t id) { return absl::StrCat(is_election() ? "e/" : "l/", absl::Hex(id)); }
  static bool Won(const MemoryRpc& call) { return call.status().has_value() && call.status()->ok(); }

  std::shared_ptr<MemoryRpc> Enter(uint32_t node, int64_t id, int64_t micros = 500'000) {
    v3electionpb::CampaignRequest request;  // A LockRequest has the same two fields.
    request.set_name(is_election() ? "e" : "l");
    request.set_lease(id);
    auto call = cluster.Begin(node, is_election() ? "/v3electionpb.Election/Campaign" : "/v3lockpb.Lock/Lock");
    call->Write(request.SerializeAsString());
    cluster.clock().Advance(micros);
    return call;
  }
  // Returns true if the call has succeeded, after enough time for all clean-ups.
  bool Settle(MemoryRpc& call) {
    cluster.clock().Advance(1'000'000);
    call.Take();
    return Won(call);
  }
  bool Exists(int64_t id) {
    kvsm::VersionView version;
    return cluster.keys(leader).Find(KeyOf(id), kvsm::kNewest, version);
  }

  int64_t holder = 0;
  int64_t lease = 0;
};

TEST_P(SharedLeaseTest, ARetryKeepsItsKey) {
  for (int64_t delay = 0; delay < 250'000; delay += 10'000) {
    const auto first = Enter(leader, lease, 300'000 + delay);
    const int64_t rival_lease = Grant(600);
    const auto rival = Enter(follower, rival_lease, 50'000);
    first->Cancel();
    const auto retry = Enter(second_node(), lease, delay % 30'000);
    ASSERT_TRUE(Unlock(KeyOf(holder)).ok());
    const bool retry_won = Settle(*retry);
    ASSERT_NE(retry_won, Settle(*rival)) << delay;
    ASSERT_TRUE(Exists(lease)) << delay;
    ASSERT_TRUE(Unlock(KeyOf(retry_won ? lease : rival_lease)).ok());
    ASSERT_TRUE(Settle(retry_won ? *rival : *retry)) << delay;
    holder = retry_won ? rival_lease : lease;
    lease = Grant(600);
  }
}

TEST_P(SharedLeaseTest, EitherOfTwoCallsSurvivesTheOthersCancellation) {
  for (const int64_t pause : {0, 1'000'000}) {
    for (const size_t cancelled : {0, 1}) {
      const std::array calls = {Enter(leader, lease), Enter(second_node(), lease)};
      calls[cancelled]->Cancel();
      cluster.clock().Advance(pause);
      ASSERT_TRUE(Unlock(KeyOf(holder)).ok());
      EXPECT_TRUE(Settle(*calls[1 - cancelled])) << pause << " " << cancelled;
      ASSERT_TRUE(Exists(lease));
      holder = std::exchange(lease, Grant(600));
    }
  }
}

TEST_P(SharedLeaseTest, TheLastCancelledCallDeletesTheKey) {
  for (const size_t cancelled : {0, 1}) {
    const std::array calls = {Enter(leader, lease), Enter(second_node(), lease)};
    calls[cancelled]->Cancel();
    EXPECT_FALSE(Settle(*calls[1 - cancelled]));
    EXPECT_TRUE(Exists(lease));
    calls[1 - cancelled]->Cancel();
    cluster.clock().Advance(1'000'000);
    EXPECT_FALSE(Exists(lease));
  }
}

TEST_P(SharedLeaseTest, ACallThatIsCancelledWhileItsKeyIsWrittenDeletesIt) {
  // The disks are so slow that the member notices the cancellation before the write ends.
  for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = 300'000;
  Enter(second_node(), lease, /*micros=*/1000)->Cancel();
  ASSERT_TRUE(cluster.clock().RunUntil([this] { return Exists(lease); }));
  cluster.clock().Advance(5'000'000);
  EXPECT_FALSE(Exists(lease));
}

TEST_P(SharedLeaseTest, AHolderThatCallsAgainAndCancelsKeepsItsKey) {
  const auto waiter = Enter(leader, lease);
  Enter(second_node(), holder, 0)->Cancel();
  EXPECT_FALSE(Settle(*waiter));
  EXPECT_TRUE(Exists(holder));
}

TEST_P(SharedLeaseTest, AWaiterWhoseKeyIsDeletedFails) {
  const auto waiter = Enter(second_node(), lease);
  ASSERT_TRUE(Unlock(KeyOf(lease)).ok());
  ASSERT_TRUE(Unlock(KeyOf(holder)).ok());
  EXPECT_FALSE(Settle(*waiter));
  EXPECT_TRUE(waiter->ended());
  EXPECT_FALSE(Exists(lease));
}

INSTANTIATE_TEST_SUITE_P(ElectionAndOtherMember, SharedLeaseTest, testing::Combine(testing::Bool(), testing::Bool()));

TEST_F(LockServiceTest, AWaiterClaimsAgainIfACompactionHidesWhyItsKeyIsGone) {
  v3lockpb::LockResponse held;
  ASSERT_TRUE(cluster.Await(*Lock(leader, Grant(600)), &held).ok());
  const int64_t lease = Grant(600);
  const auto waiter = Lock(leader, lease);

  // Another call's claim, its clean-up and a compaction are applied in one batch.
  etcdserverpb::PutRequest claim;
  claim.set_key(absl::StrCat("l/", absl::Hex(lease)));
  etcdserverpb::DeleteRangeRequest withdrawal;
  withdrawal.set_key(claim.key());
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(cluster.keys(leader).revision() + 2);
  const std::array calls = {cluster.Begin(leader, "/etcdserverpb.KV/Put"),
                            cluster.Begin(leader, "/etcdserverpb.KV/DeleteRange"),
                            cluster.Begin(leader, "/etcdserverpb.KV/Compact")};
  calls[0]->Write(claim.SerializeAsString());
  calls[1]->Write(withdrawal.SerializeAsString());
  calls[2]->Write(compaction.SerializeAsString());
  cluster.clock().Advance(1'000'000);
  ASSERT_TRUE(Unlock(held.key()).ok());
  ASSERT_TRUE(cluster.Await(*waiter, &held).ok());
  EXPECT_EQ(held.key(), claim.key());
}

TEST_F(LockServiceTest, WaitingGoesOnUnderTheNextLeader) {
  v3lockpb::LockResponse held;
  const auto first = Lock(follower, Grant(60));
  ASSERT_TRUE(cluster.Await(*first, &held).ok());
  const auto second = Lock(follower, Grant(60));
  cluster.Stop(leader);
  leader = cluster.cluster().AwaitLeader();
  EXPECT_FALSE(second->ended());
  EXPECT_TRUE(Unlock(held.key()).ok());
  EXPECT_TRUE(cluster.Await(*second, &held).ok());
}

TEST_F(LockServiceTest, ACampaignTakesAValueNearTheRequestLimit) {
  v3electionpb::CampaignRequest request;
  request.set_name("election");
  request.set_lease(Grant(60));
  request.set_value(std::string(1'400'000, 'v'));
  v3electionpb::CampaignResponse response;
  EXPECT_EQ(cluster.Call(leader, "/v3electionpb.Election/Campaign", request, &response).text, "");
}

TEST_F(LockServiceTest, ALeaderWithoutAKeyIsRefused) {
  v3electionpb::ProclaimRequest request;
  request.mutable_leader()->set_lease(Grant(60));
  v3electionpb::ProclaimResponse response;
  for (const char* const method : {"/v3electionpb.Election/Proclaim", "/v3electionpb.Election/Resign"}) {
    EXPECT_EQ(cluster.Call(leader, method, request, &response).text, "etcdserver: key is not provided");
  }
}

TEST_F(LockServiceTest, AnObserverFindsTheSuccessorAfterACompaction) {
  v3electionpb::CampaignResponse won;
  ASSERT_TRUE(cluster.Await(*Campaign(leader, Grant(60), "one"), &won).ok());
  const auto second = Campaign(leader, Grant(60), "two");
  v3electionpb::LeaderRequest named;
  named.set_name("e");
  const auto observed = cluster.Begin(leader, "/v3electionpb.Election/Observe");
  observed->Write(named.SerializeAsString());
  v3electionpb::LeaderResponse seen;
  ASSERT_TRUE(cluster.Next(*observed, &seen));

  // The three commands are applied in one batch, before the observer hears of the first.
  etcdserverpb::DeleteRangeRequest resignation;
  resignation.set_key(won.leader().key());
  etcdserverpb::PutRequest candidacy;
  candidacy.set_key("e/3");
  candidacy.set_value("three");
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(seen.header().revision() + 2);
  const std::array calls = {cluster.Begin(leader, "/etcdserverpb.KV/DeleteRange"),
                            cluster.Begin(leader, "/etcdserverpb.KV/Put"),
                            cluster.Begin(leader, "/etcdserverpb.KV/Compact")};
  calls[0]->Write(resignation.SerializeAsString());
  calls[1]->Write(candidacy.SerializeAsString());
  calls[2]->Write(compaction.SerializeAsString());
  ASSERT_TRUE(cluster.Next(*observed, &seen));
  EXPECT_EQ(seen.kv().value(), "two");
}

// Each scan in this storage needs a load of its own.
class ColdStorage final : public kvsm::Storage {
 public:
  std::unique_ptr<kvsm::Engine> MakeEngine() override { return std::make_unique<Engine>(); }

 private:
  class Engine final : public kvsm::MemoryEngine {
    bool ScanSome(const kvsm::KeyRange& range, kvsm::Revision at, const kvsm::Slice& slice, Visitor visitor,
                  std::string* next) const override {
      if (kvsm::CacheMisses::IsAttempting(work()) && !std::exchange(is_loaded_, false)) {
        throw kvsm::CacheMisses::Miss{absl::StrCat(work().done()), [this](uint64_t) { is_loaded_ = true; }};
      }
      return MemoryEngine::ScanSome(range, at, slice, visitor, next);
    }

    mutable bool is_loaded_ = false;
  };
};

TEST(LockServiceOnASlowDisk, AnObserverDoesNotReadTheLineForEachPastLeader) {
  ServiceCluster cluster(1);
  cluster.storage = std::make_shared<ColdStorage>();
  cluster.options.prefetch = [&cluster](const auto& load, const auto& done) {
    load();
    cluster.clock().RunAfter(1'000'000, done);
  };
  cluster.StartAll();
  const uint32_t leader = cluster.cluster().AwaitLeader();
  for (int i = 10; i <= 30; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key(absl::StrCat("e/", i));
    etcdserverpb::PutResponse response;
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/Put", put, &response).ok());
  }
  v3electionpb::LeaderRequest named;
  named.set_name("e");
  const auto observed = cluster.Begin(leader, "/v3electionpb.Election/Observe");
  observed->Write(named.SerializeAsString());
  v3electionpb::LeaderResponse seen;
  ASSERT_TRUE(cluster.Next(*observed, &seen));
  for (int i = 10; i < 30; ++i) {
    etcdserverpb::DeleteRangeRequest resignation;
    resignation.set_key(absl::StrCat("e/", i));
    etcdserverpb::DeleteRangeResponse response;
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/DeleteRange", resignation, &response).ok());
  }
  for (int reports = 0; seen.kv().key() != "e/30"; ++reports) {
    ASSERT_LT(reports, 3);
    ASSERT_TRUE(cluster.Next(*observed, &seen));
  }
}

TEST_F(LockServiceTest, ElectionsAreWonProclaimedObservedAndResigned) {
  v3electionpb::LeaderRequest named;
  named.set_name("e");
  v3electionpb::LeaderResponse seen;
  EXPECT_EQ(cluster.Call(leader, "/v3electionpb.Election/Leader", named, &seen).text, "election: no leader");
  const auto observed = cluster.Begin(follower, "/v3electionpb.Election/Observe");
  observed->Write(named.SerializeAsString());
  cluster.clock().Advance(500'000);

  const int64_t lease = Grant(60);
  const auto first = Campaign(leader, lease, "one");
  v3electionpb::CampaignResponse won;
  ASSERT_TRUE(cluster.Await(*first, &won).ok());
  EXPECT_EQ(won.leader().lease(), lease);
  EXPECT_EQ(won.leader().name(), "e");
  const auto second = Campaign(follower, Grant(60), "two");
  EXPECT_FALSE(second->ended());
  ASSERT_TRUE(cluster.Call(follower, "/v3electionpb.Election/Leader", named, &seen).ok());
  EXPECT_EQ(seen.kv().value(), "one");

  v3electionpb::ProclaimRequest proclaim;
  *proclaim.mutable_leader() = won.leader();
  proclaim.set_value("one, again");
  v3electionpb::ProclaimResponse proclaimed;
  EXPECT_TRUE(cluster.Call(follower, "/v3electionpb.Election/Proclaim", proclaim, &proclaimed).ok());

  v3electionpb::ResignRequest resign;
  *resign.mutable_leader() = won.leader();
  v3electionpb::ResignResponse resigned;
  EXPECT_TRUE(cluster.Call(follower, "/v3electionpb.Election/Resign", resign, &resigned).ok());
  EXPECT_TRUE(cluster.Await(*second, &won).ok());
  EXPECT_EQ(cluster.Call(leader, "/v3electionpb.Election/Proclaim", proclaim, &proclaimed).text,
            "election: not leader");
  EXPECT_EQ(cluster.Call(leader, "/v3electionpb.Election/Proclaim", v3electionpb::ProclaimRequest(), &proclaimed).text,
            "\"leader\" field must be provided");
  for (const char* const value : {"one", "one, again", "two"}) {
    ASSERT_TRUE(cluster.Next(*observed, &seen));
    EXPECT_EQ(seen.kv().value(), value);
  }
}

TEST_F(LockServiceTest, AMemberThatStopsTakesItsWaitersOutOfTheirLines) {
  const auto holder = Lock(leader, Grant(600));
  const auto waiter = Lock(follower, Grant(600));
  cluster.services(follower).DismissWaiters();
  EXPECT_TRUE(cluster.services(follower).has_waiters());
  const auto latecomer = Lock(follower, Grant(600));
  v3electionpb::CampaignResponse elected;
  EXPECT_TRUE(cluster.Await(*Campaign(follower, Grant(600), "unopposed"), &elected).ok());
  for (const auto& call : {waiter, latecomer}) EXPECT_EQ(call->status().value().code, RpcCode::kUnavailable);
  EXPECT_FALSE(cluster.services(follower).has_waiters());
  EXPECT_EQ(cluster.keys(leader).key_count(), 2);
}

}  // namespace
}  // namespace lockstep::server
