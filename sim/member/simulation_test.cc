#include "sim/member/simulation.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sim/member/goals.h"
#include "sim/swarm.h"

namespace lockstep::sim::member {
namespace {

std::string Text(const RunResult& result) {
  return result.violation.has_value() ? result.violation->property + ": " + result.violation->evidence : "";
}

TEST(MemberSimulationTest, ARecordedRunReplaysExactly) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember});
    Choices choices = Choices::Seeded(seed);
    choices.Record();
    const RunResult first = Simulate(scenario, choices);
    EXPECT_EQ(Text(first), "") << seed;
    EXPECT_GT(first.counters.operations_ok, 0u) << seed;
    Choices recorded = Choices::Replay(choices.recorded());
    const RunResult second = Simulate(scenario, recorded);
    EXPECT_EQ(second.digest, first.digest) << seed;
    EXPECT_EQ(second.draws, first.draws) << seed;
  }
}

// A single member that adds a voter needs it at once. Before that voter had caught up, the first seed switched its
// storage engine, and the second restarted the first member. Each once left the cluster without a quorum for good.
TEST(MemberSimulationTest, ASecondVoterJoinsDespiteRestarts) {
  for (const uint64_t seed : {63688189978, 564758829072}) {
    Choices choices = Choices::Seeded(seed);
    EXPECT_EQ(Text(Simulate(DrawScenario(seed, {.stack = Stack::kMember}), choices)), "") << seed;
  }
}

// The shrinker replaces draws by zeros.
TEST(MemberSimulationTest, ARunEndsIfEveryDrawIsZero) {
  Choices zeros = Choices::Replay({});
  EXPECT_EQ(Text(Simulate(DrawScenario(1, {.stack = Stack::kMember, .servers = 3}), zeros)), "");
}

TEST(MemberSimulationTest, EachOperationReachesItsGoals) {
  struct Case {
    std::vector<Fault> faults;
    std::vector<Goal> goals;
  };
  const Case cases[] = {
      {{Fault::kEngineSwitch, Fault::kCrashAtStartup},
       {Goal::kSwitchedToDisk, Goal::kSwitchedToMemory, Goal::kSwitchInterrupted}},
      {{Fault::kLostFile, Fault::kTruncatedFile}, {Goal::kDamageRefused}},
      {{Fault::kForeignCopy}, {Goal::kForeignCopyRefused}},
      {{Fault::kOlderCopy}, {Goal::kOlderCopyRefused}},
      {{Fault::kMembership, Fault::kWipe}, {Goal::kPromoted, Goal::kRemoved, Goal::kReplaced}},
      {{Fault::kRestore},
       {Goal::kRestoredTogether, Goal::kInheritedKeysRead, Goal::kEtcdImported, Goal::kDamagedBackupRefused,
        Goal::kDifferentRestoreKeptOut}},
      {{Fault::kForceNewCluster}, {Goal::kForced, Goal::kOldClusterServed}},
      {{Fault::kVersionChange}, {Goal::kVersionRaised}},
      {{Fault::kAuthChange, Fault::kCrash}, {Goal::kAuthenticatedWrite, Goal::kProbeDuringReplay}},
      {{Fault::kStalledClient}, {Goal::kStalledClientPaused, Goal::kUnreadResponsesHeld}},
      {{Fault::kDiskFull}, {Goal::kFullDiskReported}},
      {{Fault::kPartition},
       {Goal::kWebSocketResponse, Goal::kEventsWatched, Goal::kUnhealthyReported, Goal::kHashesCompared,
        Goal::kLeaseGranted, Goal::kBadRequestRefused}},
  };
  for (const Case& each : cases) {
    std::vector<Goal> missing = each.goals;
    for (uint64_t seed = 1; seed <= 100 && !missing.empty(); ++seed) {
      Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 3, .faults = each.faults});
      for (const Fault fault : each.faults) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
      Choices choices = Choices::Seeded(seed);
      const RunResult result = Simulate(scenario, choices);
      ASSERT_EQ(Text(result), "") << ToString(each.faults.front()) << ", seed " << seed;
      std::erase_if(missing, [&result](Goal goal) { return result.counters.service[static_cast<size_t>(goal)] > 0; });
    }
    for (const Goal goal : missing) ADD_FAILURE() << "never reached: " << kGoalNames[static_cast<size_t>(goal)];
  }
}

}  // namespace
}  // namespace lockstep::sim::member
