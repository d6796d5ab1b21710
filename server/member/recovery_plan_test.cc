#include "server/member/recovery_plan.h"

#include <gtest/gtest.h>

namespace lockstep::server {
namespace {

// Returns a directory of one of three voters, which has committed one entry of `term`.
Inspection DirectoryOf(uint32_t number, Term term) {
  Inspection directory{.record = MemberRecord{.cluster_id = 7, .self = {number, 0}},
                       .has_data = true,
                       .term = term,
                       .last = {1, term},
                       .committed = 1};
  directory.log.Append({.term = term});
  for (uint32_t voter = 1; voter <= 3; ++voter) directory.members.voters.insert({voter, 0});
  return directory;
}

TEST(RecoveryPlanTest, OnlyDirectoriesOfOneHistoryFormAMajority) {
  std::vector<Inspection> same = {DirectoryOf(1, 3), DirectoryOf(2, 3)};
  EXPECT_TRUE(PlanRecovery(same).at(0).has_majority);

  std::vector<Inspection> different = {DirectoryOf(1, 3), DirectoryOf(2, 4)};
  EXPECT_FALSE(PlanRecovery(different).at(0).has_majority);
  EXPECT_TRUE(absl::IsDataLoss(different[0].refusal));
}

}  // namespace
}  // namespace lockstep::server
