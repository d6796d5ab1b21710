// These tests record runs of several Raft groups, and read their traces.
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cli/stacks/any_stack.h"
#include "sim/recording/record.h"
#include "sim/recording/recorded_check.h"
#include "sim/swarm.h"
#include "traces/groups.h"
#include "traces/text.h"

namespace lockstep::sim {
namespace {

class GroupTracesTest : public testing::TestWithParam<Stack> {};

TEST_P(GroupTracesTest, ATraceHasEveryStepWithItsGroupAndServer) {
  const std::string path = testing::TempDir() + "/groups.trace";
  const std::vector<Fault> faults = {Fault::kForceNewCluster, Fault::kCrash};
  std::set<uint64_t> groups;
  for (uint64_t seed = 1; seed <= 20 && groups.size() < 2; ++seed) {
    groups.clear();
    traces::Narrator narrator;
    uint64_t operations = 0;
    const auto take = [&](const traces::proto::Record& record) {
      narrator.Line(record);
      operations += record.has_operation() && record.operation().answer() == traces::proto::ANSWER_PENDING;
      if (!record.has_step()) return;
      groups.insert(record.group());
      EXPECT_LE(narrator.ServerOf(record.group(), record.step().node()), kServersMax);
      EXPECT_EQ(record.step().message_id() != 0, record.step().input().has_receive());
    };
    const Scenario scenario = DrawScenario(seed, {.stack = GetParam(), .servers = 3, .faults = faults});
    const auto result = RecordRun(scenario, Choices::Seeded(seed), {.run = RunAnyStack}, path, take);
    ASSERT_EQ(result.status(), absl::OkStatus());
    EXPECT_GT(operations, 0U);
    const auto check = CheckRecordedSteps(path);
    ASSERT_EQ(check.status(), absl::OkStatus());
    EXPECT_EQ(check->steps, result->steps);
    EXPECT_FALSE(check->violation.has_value());
    EXPECT_FALSE(check->history_is_checked);
  }
  ASSERT_GE(groups.size(), 2U);
  EXPECT_FALSE(groups.contains(0));
  EXPECT_TRUE(groups.contains(traces::ChooseGroup(path, 0).value()));
  for (const uint64_t group : groups) EXPECT_EQ(traces::ChooseGroup(path, group).value(), group);
  EXPECT_TRUE(absl::IsNotFound(traces::ChooseGroup(path, *groups.rbegin() + 1).status()));
}

INSTANTIATE_TEST_SUITE_P(Stacks, GroupTracesTest, testing::Values(Stack::kMember, Stack::kMulti));

}  // namespace
}  // namespace lockstep::sim
