#include "kvsm/leases.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

namespace lockstep::kvsm {
namespace {

TEST(LeaseKeysTest, TheyAreThoseOfTheFirstMomentWhateverComesAndGoes) {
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

TEST(LeaseKeysTest, TheyAreLostWithTheirLeaseThoughAnotherOneGetsItsId) {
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
