// Tests the bound on the compacted history that readers keep in memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

constexpr int kMegabyte = 1'000'000;
constexpr int kStoredKeys = 300;

// The member has a pool of 90 MB, so its quota is 30 MB, and its data and history may take 45.
class PinnedHistoryTest : public testing::Test {
 protected:
  void Start(size_t responses_cap = runtime::MemoryLimits::kNone) {
    runtime::MemoryLimits limits{.total_bytes = 90 * kMegabyte};
    limits.caps[runtime::Account::kResponses] = responses_cap;
    memory_ = cluster_.options.memory = std::make_shared<runtime::MemoryBudget>(cluster_.clock(), limits);
    cluster_.options.quota_follows_memory = true;
    cluster_.options.slice = 100;
    cluster_.StartAll();
    cluster_.cluster().AwaitLeader();
    for (int i = 0; i < kStoredKeys; ++i) Put("k" + std::to_string(i), 10'000);
    all_.set_key("k");
    all_.set_range_end("l");
  }
  void Put(const std::string& key, size_t bytes) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(std::string(bytes, 'v'));
    etcdserverpb::PutResponse response;
    ASSERT_EQ(cluster_.Call(1, "/etcdserverpb.KV/Put", put, &response).text, "");
  }
  // Overwrites one key and compacts, and returns the peak of the history that remained in memory.
  int64_t Churn(int megabytes) {
    int64_t peak_bytes = 0;
    for (int i = 0; i < megabytes; ++i) {
      Put("churn", kMegabyte);
      cluster_.services(1).Compact(cluster_.keys(1).revision());
      cluster_.clock().Advance(5000);
      peak_bytes = std::max(peak_bytes, cluster_.keys(1).uncollected_bytes());
    }
    return peak_bytes;
  }
  // Begins a call that reads all keys, for a client that does not read its responses.
  std::shared_ptr<MemoryRpc> BeginUnread(const char* method) {
    std::shared_ptr<MemoryRpc> call = cluster_.Begin(1, method);
    call->window_bytes = 0;
    call->Write(all_.SerializeAsString());
    cluster_.clock().Advance(20'000);
    return call;
  }

  ServiceCluster cluster_{1};
  std::shared_ptr<runtime::MemoryBudget> memory_;
  etcdserverpb::RangeRequest all_;
};

TEST_F(PinnedHistoryTest, HistoryIsChargedForAsLongAsItIsPinned) {
  Start();
  const kvsm::Revision pinned = cluster_.keys(1).revision();
  cluster_.mutable_keys(1).Pin(pinned);
  Churn(10);
  cluster_.clock().Advance(10'000'000);
  EXPECT_LT(cluster_.keys(1).bytes(), 5 * kMegabyte);
  EXPECT_GT(memory_->used(runtime::Account::kData), 13U * kMegabyte);
  cluster_.mutable_keys(1).Unpin(pinned);
  cluster_.clock().Advance(1'000'000);
  EXPECT_LT(memory_->used(runtime::Account::kData), 5U * kMegabyte);
}

TEST_F(PinnedHistoryTest, AStreamIsEndedAndCountedOnlyOnceItsHistoryTakesTheMemoryForData) {
  Start();
  const auto stream = BeginUnread("/etcdserverpb.KV/RangeStream");
  EXPECT_GT(Churn(39), 37 * kMegabyte);
  EXPECT_FALSE(stream->ended());
  EXPECT_LT(Churn(20), 45 * kMegabyte);
  while (stream->Take().has_value()) continue;
  EXPECT_THAT(stream->status().value_or(RpcStatus()).text, testing::HasSubstr("has been compacted"));
  EXPECT_EQ(memory_->evictions(), 1U);
}

TEST_F(PinnedHistoryTest, ListsThatWaitForMemoryBeginAgainInsteadOfPinningWithoutBound) {
  Start(/*responses_cap=*/8 * kMegabyte);
  std::vector<std::shared_ptr<MemoryRpc>> lists(30);
  for (auto& list : lists) list = BeginUnread("/etcdserverpb.KV/Range");
  ASSERT_FALSE(lists.back()->ended());
  EXPECT_LT(Churn(100), 45 * kMegabyte);
  for (const auto& list : lists) {
    etcdserverpb::RangeResponse response;
    EXPECT_EQ(cluster_.Await(*list, &response).text, "");
    EXPECT_EQ(response.kvs_size(), kStoredKeys);
  }
  EXPECT_EQ(memory_->evictions(), 0U);
}

}  // namespace
}  // namespace lockstep::server
