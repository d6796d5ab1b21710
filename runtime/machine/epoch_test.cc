#include "runtime/machine/epoch.h"

#include "gtest/gtest.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kNowMillis = 1'800'000'000'000;

TEST(EpochTest, TheLogsOfEarlierReleasesKeepTheirNames) {
  for (const Term term : {1, 1'000'002, 2'000'000'000}) EXPECT_EQ(NameOfEntry(17, term), 17);
}

TEST(EpochTest, NamesGrowAcrossRecoveriesWithAnyClock) {
  Term term = 5;
  for (const int64_t millis : {int64_t{0}, kNowMillis, kNowMillis, INT64_MIN, INT64_MAX, INT64_MAX}) {
    const Term next = FirstTermOfNextEpoch(term, millis);
    EXPECT_GT(NameOfEntry(1, next), NameOfEntry(999'999'999, term));
    term = next + 3;
  }
  EXPECT_LT(term, Term{1} << 53);
  EXPECT_LT(NameOfEntry(1, term), uint64_t{1} << 63);
}

TEST(EpochTest, ARecoveryDiffersFromOneOfAnEarlierRelease) {
  EXPECT_EQ(RecoveryTerm(5, kNowMillis), 1'800'000'000'500'000);
  EXPECT_TRUE(FollowsRecoveryTerm(RecoveryTerm(5, kNowMillis)));
  EXPECT_FALSE(FollowsRecoveryTerm(FirstTermOfNextEpoch(5, kNowMillis) + 3));
}

TEST(EpochTest, TwoRecoveriesFromOneStateDiffer) {
  EXPECT_EQ(NameOfEntry(17, FirstTermOfNextEpoch(5, kNowMillis)), 1'800'000'000'000'000'017);
  EXPECT_EQ(NameOfEntry(17, FirstTermOfNextEpoch(5, kNowMillis + 1000)), 1'800'000'001'000'000'017);
}

}  // namespace
}  // namespace lockstep::runtime
