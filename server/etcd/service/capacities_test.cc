// Tests the default quota of members whose memory differs.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

constexpr size_t kSmallPoolBytes = 3'000'000;
constexpr size_t kLargePoolBytes = 30'000'000;

struct SizeObserver final : ServiceObserver {
  void OnStoreTooLarge(int64_t /*fitting_bytes*/, bool must_stop) override {
    has_warned = true;
    has_stopped = has_stopped || must_stop;
  }

  bool has_warned = false;
  bool has_stopped = false;
};

class CapacitiesTest : public testing::Test {
 protected:
  void Start(uint32_t number, size_t pool_bytes) {
    cluster_.options.quota_follows_memory = true;
    cluster_.options.memory =
        std::make_shared<runtime::MemoryBudget>(cluster_.clock(), runtime::MemoryLimits{.total_bytes = pool_bytes});
    cluster_.options.observer = &observers_[number];
    cluster_.Start(number);
  }
  void StartAll(const std::array<size_t, 3>& pools) {
    for (uint32_t number = 1; number <= pools.size(); ++number) Start(number, pools[number - 1]);
    cluster_.cluster().AwaitLeader();
  }
  // Writes `count` values of 100 kB through a member, and returns how many of them were stored.
  int Write(uint32_t number, int count) {
    etcdserverpb::PutRequest put;
    put.set_key("key");
    put.set_value(std::string(100'000, 'v'));
    etcdserverpb::PutResponse response;
    int stored = 0;
    while (stored < count && cluster_.Call(number, "/etcdserverpb.KV/Put", put, &response).ok()) ++stored;
    cluster_.clock().Advance(3 * cluster_.options.election_timeout_micros);
    return stored;
  }

  std::array<SizeObserver, 4> observers_;  // The index is a member's number.
  ServiceCluster cluster_{3};
};

TEST_F(CapacitiesTest, AMemberThatReturnsSmallWarnsAndStopsNoWrite) {
  StartAll({kLargePoolBytes, kLargePoolBytes, kLargePoolBytes});
  ASSERT_EQ(Write(1, 12), 12);
  cluster_.Stop(3);
  Start(3, kSmallPoolBytes);
  EXPECT_EQ(Write(3, 2), 2);
  EXPECT_TRUE(observers_[3].has_warned);
  EXPECT_FALSE(observers_[3].has_stopped);
  EXPECT_FALSE(observers_[1].has_warned);
}

TEST_F(CapacitiesTest, TheSmallMemberDropsOutWhileAMajorityHasRoom) {
  StartAll({kLargePoolBytes, kLargePoolBytes, kSmallPoolBytes});
  EXPECT_EQ(Write(3, 25), 25);
  EXPECT_TRUE(observers_[3].has_stopped);
}

TEST_F(CapacitiesTest, TheSmallMemberStaysIfTheMajorityNeedsIt) {
  StartAll({kLargePoolBytes, kLargePoolBytes, kSmallPoolBytes});
  ASSERT_EQ(Write(3, 12), 12);
  cluster_.Stop(2);
  cluster_.clock().Advance(5 * cluster_.options.election_timeout_micros);
  EXPECT_LT(Write(3, 20), 10);
  EXPECT_TRUE(cluster_.keys(1).HasAlarm(etcdserverpb::NOSPACE));
  EXPECT_FALSE(observers_[3].has_stopped);
}

TEST_F(CapacitiesTest, ALargeMemberKeepsToTheSmallMajorityUntilThatGrows) {
  StartAll({kLargePoolBytes, kSmallPoolBytes, kSmallPoolBytes});
  ASSERT_EQ(Write(1, 7), 7);
  EXPECT_EQ(cluster_.services(1).quota_bytes(), int64_t{kSmallPoolBytes / 3});
  cluster_.services(2).ResizeMemory(kLargePoolBytes, /*cache_bytes=*/0);
  Write(1, 0);
  EXPECT_EQ(Write(1, 7), 7);
}

TEST_F(CapacitiesTest, MembersThatShrinkTogetherDoNotRelyOnEachOther) {
  StartAll({2 * kSmallPoolBytes, 2 * kSmallPoolBytes, 2 * kSmallPoolBytes});
  ASSERT_EQ(Write(1, 15), 15);
  for (uint32_t number = 1; number <= 3; ++number) {
    cluster_.services(number).ResizeMemory(kSmallPoolBytes / 2, /*cache_bytes=*/0);
    cluster_.clock().Advance(cluster_.options.election_timeout_micros);
  }
  EXPECT_EQ(Write(1, 1), 0);
  for (const SizeObserver& observer : observers_) EXPECT_FALSE(observer.has_stopped);
}

TEST_F(CapacitiesTest, EqualMembersRaiseTheAlarmAndNoneStops) {
  cluster_.options.is_heap_full = [](int64_t bytes) { return bytes > 700'000; };
  StartAll({kSmallPoolBytes, kSmallPoolBytes, kSmallPoolBytes});
  EXPECT_LT(Write(2, 10), 9);
  EXPECT_TRUE(cluster_.keys(1).HasAlarm(etcdserverpb::NOSPACE));
  for (const SizeObserver& observer : observers_) EXPECT_FALSE(observer.has_stopped);
}

}  // namespace
}  // namespace lockstep::server
