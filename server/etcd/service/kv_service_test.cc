// Keys and leases, asked for at any node, over changes of leader.
#include <gtest/gtest.h>

#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/errors.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using kvsm::Error;

std::string TextOf(Error error) { return std::string(kvsm::InfoOf(error).text); }

class KvServiceTest : public testing::Test {
 protected:
  void Begin(uint32_t founders = 3) {
    cluster = std::make_unique<ServiceCluster>(founders);
    cluster->options.quota_bytes = quota;
    cluster->StartAll();
    leader = cluster->cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    follower = cluster->Other(leader);
  }
  RpcStatus Put(uint32_t node, const std::string& key, const std::string& value, int64_t lease = 0) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value);
    put.set_lease(lease);
    return cluster->Call(node, "/etcdserverpb.KV/Put", put, &put_response);
  }
  // The value, or the error's text, or "none".
  std::string Get(uint32_t node, const std::string& key, bool serializable = false) {
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    range.set_serializable(serializable);
    const RpcStatus status = cluster->Call(node, "/etcdserverpb.KV/Range", range, &range_response);
    if (!status.ok()) return status.text;
    return range_response.kvs_size() == 0 ? "none" : range_response.kvs(0).value();
  }
  int64_t Grant(uint32_t node, int64_t ttl) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_ttl(ttl);
    etcdserverpb::LeaseGrantResponse response;
    EXPECT_TRUE(cluster->Call(node, "/etcdserverpb.Lease/LeaseGrant", grant, &response).ok());
    EXPECT_EQ(response.ttl(), ttl);
    return response.id();
  }

  int64_t quota = 0;
  std::unique_ptr<ServiceCluster> cluster;
  uint32_t leader = 0;
  uint32_t follower = 0;
  etcdserverpb::PutResponse put_response;
  etcdserverpb::RangeResponse range_response;
};

TEST_F(KvServiceTest, WhatOneNodeIsToldEachNodeReads) {
  Begin();
  EXPECT_TRUE(Put(leader, "a", "1").ok());
  EXPECT_TRUE(Put(follower, "a", "2").ok());
  for (const uint32_t node : {1u, 2u, 3u}) {
    EXPECT_EQ(Get(node, "a"), "2");
    EXPECT_EQ(range_response.header().revision(), 3);
    EXPECT_EQ(range_response.header().member_id(), node);
    EXPECT_EQ(range_response.header().cluster_id(), 42u);
    EXPECT_GT(range_response.header().raft_term(), 0u);
    EXPECT_EQ(range_response.count(), 1);
  }
}

// Between nodes no message is longer than 4 MB.
TEST_F(KvServiceTest, ALongReplyComesFromTheLeaderInPieces) {
  Begin();
  for (const char* const key : {"k1", "k2", "k3", "k4", "k5"}) {
    ASSERT_TRUE(Put(leader, key, std::string(1'400'000, key[1])).ok());
  }
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key("k");
  erase.set_range_end("l");
  erase.set_prev_kv(true);
  etcdserverpb::DeleteRangeResponse erased;
  ASSERT_TRUE(cluster->Call(follower, "/etcdserverpb.KV/DeleteRange", erase, &erased).ok());
  ASSERT_EQ(erased.prev_kvs_size(), 5);
  for (const auto& kv : erased.prev_kvs()) EXPECT_EQ(kv.value(), std::string(1'400'000, kv.key()[1]));
}

// Values are copied three times: from their keys, into one reply, and for the client. Each time counts as work.
TEST_F(KvServiceTest, TheLongReplyOfAWriteIsCopiedInSlices) {
  Begin(1);
  constexpr uint64_t kKeys = 200;
  constexpr uint64_t kKibibytes = 100;
  for (uint64_t i = 0; i < kKeys; ++i)
    ASSERT_TRUE(Put(leader, "k" + std::to_string(i), std::string(kKibibytes << 10, 'v')).ok());
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key("k");
  erase.set_range_end("l");
  erase.set_prev_kv(true);
  const kvsm::Work& work = cluster->keys(leader).work();
  const uint64_t begun = work.done();
  const auto call = cluster->Begin(leader, "/etcdserverpb.KV/DeleteRange");
  call->Write(erase.SerializeAsString());
  for (int tasks = 0; tasks < 1000 && !call->ended(); ++tasks) {
    const uint64_t before = work.done();
    cluster->clock().RunNext();
    EXPECT_LE(work.done() - before, 2 * work.slice());
  }
  EXPECT_GE(work.done() - begun, 3 * kKeys * kKibibytes);
  etcdserverpb::DeleteRangeResponse erased;
  ASSERT_TRUE(cluster->Await(*call, &erased).ok());
  EXPECT_EQ(erased.prev_kvs_size(), kKeys);
}

TEST_F(KvServiceTest, OnlyTheNodeThatWasAskedReadsTheLongRangeOfAWrite) {
  Begin();
  constexpr int kKeys = 5000;
  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(Put(leader, "k" + std::to_string(i), "old").ok());
  etcdserverpb::TxnRequest txn;
  auto& range = *txn.add_success()->mutable_request_range();
  range.set_key("k");
  range.set_range_end("l");
  txn.add_success()->mutable_request_put()->set_key("k0");
  const uint64_t before = cluster->keys(leader).work().done();
  etcdserverpb::TxnResponse response;
  ASSERT_TRUE(cluster->Call(follower, "/etcdserverpb.KV/Txn", txn, &response).ok());
  EXPECT_LT(cluster->keys(leader).work().done() - before, 100u);
  ASSERT_EQ(response.responses_size(), 2);
  ASSERT_EQ(response.responses(0).response_range().kvs_size(), kKeys);
  EXPECT_EQ(response.responses(0).response_range().kvs(0).value(), "old");
  EXPECT_EQ(Get(leader, "k0"), "");
}

TEST_F(KvServiceTest, RequestsThatAreNoneAreRefusedWithEtcdsErrors) {
  Begin(1);
  const struct {
    const char* what;
    void (*set)(etcdserverpb::TxnRequest&);
    Error error;
  } cases[] = {
      {"no key", [](auto& t) { t.add_success()->mutable_request_put(); }, Error::kEmptyKey},
      {"no key compared", [](auto& t) { t.add_compare(); }, Error::kEmptyKey},
      {"no operation", [](auto& t) { t.add_failure(); }, Error::kKeyNotFound},
      {"value",
       [](auto& t) {
         auto& put = *t.add_success()->mutable_request_put();
         put.set_key("a");
         put.set_value("1");
         put.set_ignore_value(true);
       },
       Error::kValueProvided},
      {"lease",
       [](auto& t) {
         auto& put = *t.add_success()->mutable_request_put();
         put.set_key("a");
         put.set_lease(1);
         put.set_ignore_lease(true);
       },
       Error::kLeaseProvided},
      {"twice",
       [](auto& t) {
         t.add_success()->mutable_request_put()->set_key("a");
         t.add_success()->mutable_request_put()->set_key("a");
       },
       Error::kDuplicateKey},
      {"put and deleted",
       [](auto& t) {
         t.add_success()->mutable_request_put()->set_key("a");
         auto& deletion = *t.add_success()->mutable_request_delete_range();
         deletion.set_key("A");
         deletion.set_range_end("b");
       },
       Error::kDuplicateKey},
      {"put, and deleted by the first of two overlapping ranges",
       [](auto& t) {
         for (const auto& [begin, end] : {std::pair("b", "c"), {"a", "z"}, {"d", "e"}}) {
           auto& deletion = *t.add_success()->mutable_request_delete_range();
           deletion.set_key(begin);
           deletion.set_range_end(end);
         }
         t.add_success()->mutable_request_put()->set_key("f");
       },
       Error::kDuplicateKey},
      {"all from a key on deleted, and one of them put",
       [](auto& t) {
         auto& deletion = *t.add_success()->mutable_request_delete_range();
         deletion.set_key("m");
         deletion.set_range_end(std::string(1, '\0'));
         t.add_success()->mutable_request_put()->set_key("n");
       },
       Error::kNone},
      {"twice, nested",
       [](auto& t) {
         t.add_success()->mutable_request_put()->set_key("a");
         t.add_success()->mutable_request_txn()->add_failure()->mutable_request_put()->set_key("a");
       },
       Error::kDuplicateKey},
      {"in both branches",
       [](auto& t) {
         auto& nested = *t.add_success()->mutable_request_txn();
         nested.add_success()->mutable_request_put()->set_key("a");
         nested.add_failure()->mutable_request_put()->set_key("a");
         t.add_failure()->mutable_request_put()->set_key("a");
       },
       Error::kNone},
      {"128 operations",
       [](auto& t) {
         for (int i = 0; i < 128; ++i) t.add_success()->mutable_request_put()->set_key(std::to_string(i));
       },
       Error::kNone},
      {"129 operations",
       [](auto& t) {
         for (int i = 0; i < 129; ++i) t.add_success()->mutable_request_put()->set_key(std::to_string(i));
       },
       Error::kTooManyOps},
      {"a lease that is not there",
       [](auto& t) {
         auto& put = *t.add_success()->mutable_request_put();
         put.set_key("a");
         put.set_lease(77);
       },
       Error::kLeaseNotFound},
      {"a future revision",
       [](auto& t) {
         auto& range = *t.add_success()->mutable_request_range();
         range.set_key("a");
         range.set_revision(1000);
       },
       Error::kFutureRev},
      {"too large",
       [](auto& t) {
         auto& put = *t.add_success()->mutable_request_put();
         put.set_key("a");
         put.set_value(std::string(3 << 19, 'v'));
       },
       Error::kRequestTooLarge},
  };
  for (const auto& c : cases) {
    etcdserverpb::TxnRequest txn;
    c.set(txn);
    etcdserverpb::TxnResponse response;
    const RpcStatus status = cluster->Call(1, "/etcdserverpb.KV/Txn", txn, &response);
    EXPECT_EQ(status.text, TextOf(c.error)) << c.what;
    EXPECT_EQ(static_cast<int>(status.code), static_cast<int>(kvsm::InfoOf(c.error).code)) << c.what;
  }
  EXPECT_EQ(cluster->Begin(1, "/etcdserverpb.KV/Put")->status(), std::nullopt);
  const auto broken = cluster->Begin(1, "/etcdserverpb.KV/Put");
  broken->Write("\xff");
  EXPECT_EQ(broken->status()->code, RpcCode::kInternal);
}

// Whatever becomes a command, by whichever service.
TEST_F(KvServiceTest, NoServiceTakesWhatIsTooLarge) {
  Begin();
  const std::string large(cluster->options.request_bytes_max, 'v');
  const std::string refused = TextOf(Error::kRequestTooLarge);
  v3electionpb::CampaignRequest campaign;
  campaign.set_name("a");
  campaign.set_value(large);
  v3electionpb::CampaignResponse elected;
  EXPECT_EQ(cluster->Call(1, "/v3electionpb.Election/Campaign", campaign, &elected).text, refused);
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls("http://" + large + ":1");
  etcdserverpb::MemberAddResponse added;
  EXPECT_EQ(cluster->Call(1, "/etcdserverpb.Cluster/MemberAdd", add, &added).text, refused);
  v3lockpb::UnlockRequest unlock;
  unlock.set_key(large);
  v3lockpb::UnlockResponse unlocked;
  EXPECT_EQ(cluster->Call(1, "/v3lockpb.Lock/Unlock", unlock, &unlocked).text, refused);
}

TEST_F(KvServiceTest, SerializableReadsNeedNobodyFreshOnesALeader) {
  Begin();
  EXPECT_TRUE(Put(leader, "a", "1").ok());
  EXPECT_TRUE(cluster->cluster().AwaitAllApplied());
  EXPECT_EQ(Get(follower, "a", true), "1") << "once it has been fresh";
  for (uint32_t node = 1; node <= 3; ++node) {
    if (node != follower) cluster->cluster().cut_off.insert(node);
  }
  cluster->clock().Advance(5'000'000);
  EXPECT_EQ(Get(follower, "a", true), "1");
  EXPECT_EQ(Get(follower, "a"), TextOf(Error::kTimeout));
  const RpcStatus never_asked = Put(follower, "a", "2");
  EXPECT_EQ(never_asked.code, RpcCode::kDeadlineExceeded) << "it may be tried again";
  EXPECT_EQ(never_asked.text, "context deadline exceeded");
  const auto impatient = cluster->Begin(follower, "/etcdserverpb.KV/Put", {.has_leader = true});
  etcdserverpb::PutRequest put;
  put.set_key("a");
  impatient->Write(put.SerializeAsString());
  EXPECT_EQ(impatient->status()->text, TextOf(Error::kNoLeader));
}

// Whoever leads has it, and says nothing any more.
TEST_F(KvServiceTest, AWriteThatMayBeDoneDoesNotEndAsOneThatIsNot) {
  Begin();
  for (uint32_t node = 1; node <= 3; ++node) {
    if (node != leader) cluster->cluster().cut_off.insert(node);
  }
  const RpcStatus status = Put(leader, "a", "1");
  EXPECT_NE(status.code, RpcCode::kOk);
  EXPECT_NE(status.code, RpcCode::kDeadlineExceeded) << status.text;
}

// All parts together are what Range answers.
TEST_F(KvServiceTest, ARangeComesInParts) {
  Begin(1);
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(Put(leader, "k" + std::to_string(i), std::string(10'000, 'v')).ok());
  const auto stream = [&](const etcdserverpb::RangeRequest& range, int* parts) {
    const auto call = cluster->Begin(leader, "/etcdserverpb.KV/RangeStream");
    call->Write(range.SerializeAsString());
    std::string together;
    cluster->clock().RunUntil(
        [&] {
          while (const auto part = call->Take()) {
            together += *part;
            ++*parts;
          }
          return call->status().has_value();
        },
        20'000'000);
    etcdserverpb::RangeStreamResponse response;
    EXPECT_TRUE(response.ParseFromString(together));
    return call->status()->ok() ? response.range_response().SerializeAsString() : call->status()->text;
  };
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  for (const int64_t limit : {0, 300, 1}) {
    range.set_limit(limit);
    ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Range", range, &range_response).ok());
    int parts = 0;
    EXPECT_EQ(stream(range, &parts), range_response.SerializeAsString()) << limit;
    EXPECT_GE(parts, limit == 1 ? 1 : 2) << limit;
  }
  range.set_count_only(true);
  ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Range", range, &range_response).ok());
  int parts = 0;
  EXPECT_EQ(stream(range, &parts), range_response.SerializeAsString());
  EXPECT_EQ(parts, 1);
  range.set_revision(10'000);
  EXPECT_EQ(stream(range, &parts), TextOf(Error::kFutureRev));
  range.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
  EXPECT_EQ(stream(range, &parts), "RangeStream does not support custom sort orders");
  range.clear_sort_order();
  range.set_sort_target(etcdserverpb::RangeRequest::VALUE);
  EXPECT_EQ(stream(range, &parts), "RangeStream does not support custom sort orders");
  range.clear_sort_target();
  range.set_min_mod_revision(2);
  EXPECT_EQ(stream(range, &parts), "RangeStream does not support revision filters");
}

// Kubernetes stops reading at the message that fills its page.
TEST_F(KvServiceTest, TheHeaderOfAStreamComesWithItsLastKey) {
  Begin(1);
  constexpr int kKeys = 120;
  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(Put(leader, "k" + std::to_string(i), std::string(40'000, 'v')).ok());
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  for (int limit = 1; limit <= kKeys; ++limit) {
    range.set_limit(limit);
    const auto call = cluster->Begin(leader, "/etcdserverpb.KV/RangeStream");
    call->Write(range.SerializeAsString());
    etcdserverpb::RangeStreamResponse part;
    int keys = 0;
    const auto is_page_full = [&] {
      while (keys < limit) {
        const auto message = call->Take();
        if (!message) return false;
        EXPECT_TRUE(part.ParseFromString(*message));
        keys += part.range_response().kvs_size();
      }
      return true;
    };
    cluster->clock().RunUntil(is_page_full, 20'000'000);
    ASSERT_EQ(keys, limit);
    ASSERT_EQ(part.range_response().header().revision(), kKeys + 1) << limit;
    EXPECT_EQ(part.range_response().more(), limit < kKeys);
    EXPECT_EQ(part.range_response().count(), kKeys);
  }
}

TEST_F(KvServiceTest, SerializableReadsDoNotGoBackWhenANodeIsStartedAgain) {
  Begin();
  EXPECT_TRUE(Put(leader, "a", "1").ok());
  EXPECT_TRUE(cluster->cluster().AwaitAllApplied());
  EXPECT_EQ(Get(follower, "a", true), "1");
  cluster->Stop(follower);
  cluster->Start(follower);
  EXPECT_EQ(Get(follower, "a", true), "1") << "before it has heard from anybody";
}

TEST_F(KvServiceTest, WritesGoOnUnderTheNextLeader) {
  Begin();
  EXPECT_TRUE(Put(follower, "a", "1").ok());
  cluster->Stop(leader);
  EXPECT_TRUE(Put(follower, "a", "2").ok());
  EXPECT_EQ(Get(follower, "a"), "2");
  cluster->Start(leader);
  EXPECT_EQ(Get(leader, "a"), "2");
}

TEST_F(KvServiceTest, CompactionIsSeenEverywhere) {
  Begin();
  Put(leader, "a", "1");
  Put(leader, "a", "2");
  etcdserverpb::CompactionRequest compact;
  etcdserverpb::CompactionResponse response;
  compact.set_revision(3);
  EXPECT_TRUE(cluster->Call(follower, "/etcdserverpb.KV/Compact", compact, &response).ok());
  EXPECT_EQ(cluster->Call(follower, "/etcdserverpb.KV/Compact", compact, &response).text, TextOf(Error::kCompacted));
  etcdserverpb::RangeRequest range;
  range.set_key("a");
  range.set_revision(2);
  EXPECT_EQ(cluster->Call(follower, "/etcdserverpb.KV/Range", range, &range_response).text, TextOf(Error::kCompacted));
}

TEST_F(KvServiceTest, AFullStoreRaisesTheAlarmAndRefusesMore) {
  quota = 2000;
  Begin();
  int puts = 0;
  while (Put(follower, "k" + std::to_string(puts), std::string(100, 'v')).ok()) ++puts;
  EXPECT_GT(puts, 5);
  EXPECT_LT(puts, 20);
  cluster->clock().Advance(1'000'000);
  EXPECT_TRUE(cluster->keys(leader).HasAlarm(etcdserverpb::AlarmType::NOSPACE));
  EXPECT_EQ(Put(leader, "x", "").text, TextOf(Error::kNoSpace)) << "small ones too, once the alarm is raised";
  EXPECT_EQ(Get(leader, "k0"), std::string(100, 'v'));
}

TEST_F(KvServiceTest, ALeaseEndsWhenItIsNotKeptAliveAndNotBefore) {
  Begin();
  const int64_t kept = Grant(follower, 5);
  const int64_t left = Grant(leader, 5);
  EXPECT_TRUE(Put(follower, "kept", "1", kept).ok());
  EXPECT_TRUE(Put(follower, "left", "1", left).ok());
  const auto stream = cluster->Begin(follower, "/etcdserverpb.Lease/LeaseKeepAlive");
  for (int second = 0; second < 20; ++second) {
    etcdserverpb::LeaseKeepAliveRequest keep;
    keep.set_id(kept);
    stream->Write(keep.SerializeAsString());
    etcdserverpb::LeaseKeepAliveResponse response;
    ASSERT_TRUE(cluster->Next(*stream, &response));
    EXPECT_EQ(response.ttl(), 5);
    cluster->clock().Advance(1'000'000);
    EXPECT_EQ(Get(leader, "kept"), "1");
    if (second < 4) {
      EXPECT_EQ(Get(leader, "left"), "1") << second;
    }
  }
  EXPECT_EQ(Get(leader, "left"), "none");
  etcdserverpb::LeaseTimeToLiveRequest ask;
  etcdserverpb::LeaseTimeToLiveResponse told;
  ask.set_keys(true);
  ask.set_id(left);
  EXPECT_TRUE(cluster->Call(follower, "/etcdserverpb.Lease/LeaseTimeToLive", ask, &told).ok());
  EXPECT_EQ(told.ttl(), -1);
  ask.set_id(kept);
  EXPECT_TRUE(cluster->Call(leader, "/etcdserverpb.Lease/LeaseTimeToLive", ask, &told).ok());
  EXPECT_EQ(told.ttl(), 3);
  EXPECT_EQ(told.grantedttl(), 5);
  ASSERT_EQ(told.keys_size(), 1);
  EXPECT_EQ(told.keys(0), "kept");
  etcdserverpb::LeaseKeepAliveRequest gone;
  gone.set_id(left);
  stream->Write(gone.SerializeAsString());
  stream->HalfClose();
  etcdserverpb::LeaseKeepAliveResponse response;
  EXPECT_TRUE(cluster->Await(*stream, &response).ok());
  EXPECT_EQ(response.ttl(), 0);
  EXPECT_EQ(response.id(), left);
}

TEST_F(KvServiceTest, ALeaseLastsLongerWhileNobodyLeads) {
  Begin();
  const int64_t lease = Grant(leader, 5);
  EXPECT_TRUE(Put(leader, "a", "1", lease).ok());
  EXPECT_TRUE(cluster->cluster().AwaitAllApplied());
  cluster->clock().Advance(2'000'000);
  cluster->Stop(leader);
  cluster->Stop(follower);
  cluster->clock().Advance(60'000'000);
  cluster->StartAll();
  leader = cluster->cluster().AwaitLeader();
  EXPECT_EQ(Get(leader, "a"), "1");
  cluster->clock().Advance(2'500'000);
  EXPECT_EQ(Get(leader, "a"), "1");
  cluster->clock().Advance(3'500'000);
  EXPECT_EQ(Get(leader, "a"), "none");
}

}  // namespace
}  // namespace lockstep::server
