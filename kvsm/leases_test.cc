#include "kvsm/leases.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

namespace lockstep::kvsm {
namespace {

TEST(FrozenLeasesTest, AreUnaffectedByLaterChanges) {
  Work work;
  Leases leases;
  leases.UseThresholdsOf(work);
  for (uint32_t round = 0; round < 30; ++round) {
    work.SetThresholdDivisor(round < 10 ? 1 : round < 20 ? 64 : 1024);
    std::mt19937 random(round);
    const auto expected = leases.all();
    FrozenLeases frozen = leases.Freeze();
    for (int i = 0; i < 5000; ++i) {
      const LeaseId id = static_cast<LeaseId>(random() % 3000) - 1000;
      if (leases.Find(id) == nullptr) {
        if (round % 10 < 4) leases.Grant(id, 1 + i, i);
      } else if (i % 3 == 0) {
        leases.KeepAlive(id, i);
      } else {
        leases.Take(id);
      }
    }
    for (const auto& [id, lease] : expected) {
      const LeaseTerm* const term = frozen.Next();
      ASSERT_TRUE(term != nullptr && term->id == id) << "round " << round << ", lease " << id;
      EXPECT_EQ(term->ttl_seconds, lease.ttl_seconds);
      EXPECT_EQ(term->deadline_millis, lease.deadline_millis);
    }
    EXPECT_EQ(frozen.Next(), nullptr);
  }
}

TEST(LeaseKeysTest, ReturnsTheInitialKeysDespiteLaterChanges) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    Leases leases;
    for (const LeaseId id : {1, 2}) leases.Grant(id, 10, 10'000);
    const auto change = [&](int times) {
      for (; times > 0; --times) {
        const auto id = static_cast<LeaseId>(1 + random() % 2);
        const std::string key = std::to_string(random() % 40);
        leases.Find(id)->keys.contains(key) ? leases.Detach(id, key) : leases.Attach(id, key);
      }
    };
    change(100);
    const std::vector<std::string> expected(leases.Find(1)->keys.begin(), leases.Find(1)->keys.end());
    Work work;
    work.SetSlice(3);
    LeaseKeys reader(leases, 1);
    std::vector<std::string> seen;
    size_t slices = 0;
    do {
      change(20);
      ++slices;
    } while (reader.Read(Slice(work), work, [&seen](std::string_view key) { seen.emplace_back(key); }));
    ASSERT_EQ(seen, expected) << "seed " << seed;
    EXPECT_GE(3 * slices, seen.size());
  }
}

TEST(LeaseKeysTest, ReportsARevokedLeaseEvenIfItsIdIsReused) {
  Leases leases;
  for (const LeaseId id : {1, 2}) leases.Grant(id, 10, 10'000);
  LeaseKeys reader(leases, 1);
  leases.Take(2);
  EXPECT_FALSE(reader.is_lost());
  leases.Take(1);
  leases.Grant(1, 10, 10'000);
  EXPECT_TRUE(reader.is_lost());
}

}  // namespace
}  // namespace lockstep::kvsm
