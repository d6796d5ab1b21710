#include "extras/groups/sim/simulation.h"

#include <string>
#include <vector>

#include "extras/groups/sim/goals.h"
#include "gtest/gtest.h"
#include "sim/observer.h"
#include "sim/swarm.h"

namespace lockstep::sim::multi {
namespace {

std::string Text(const RunResult& result) {
  return result.violation.has_value() ? result.violation->property + ": " + result.violation->evidence : "";
}

// The replay has an observer, which makes the simulation format its log messages. That must not change the result.
RunResult RunAndReplay(const Scenario& scenario, uint64_t seed) {
  Choices choices = Choices::Seeded(seed);
  choices.Record();
  RunResult first = Simulate(scenario, choices);
  EXPECT_EQ(Text(first), "") << seed;
  EXPECT_GT(first.counters.operations_ok, 0u) << seed;
  Choices recorded = Choices::Replay(choices.recorded());
  Observer observer;
  const RunResult second = Simulate(scenario, recorded, &observer);
  EXPECT_EQ(second.digest, first.digest) << seed;
  EXPECT_EQ(second.draws, first.draws) << seed;
  return first;
}

TEST(MultiSimulationTest, ARecordedRunReplaysExactly) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Scenario scenario = DrawScenario(seed, {.stack = Stack::kMulti});
    // A careless operator's run has no history, so its seed also runs without that fault.
    if (scenario.fault_ppm[Fault::kCarelessOperator] != 0) {
      EXPECT_EQ(RunAndReplay(scenario, seed).history, HistoryVerdict::kNotChecked) << seed;
      scenario.fault_ppm[Fault::kCarelessOperator] = 0;
    }
    EXPECT_EQ(RunAndReplay(scenario, seed).history, HistoryVerdict::kLinearizable) << seed;
  }
}

// The shrinker replaces random choices with zeros, so a run must terminate even if all of them are zero.
TEST(MultiSimulationTest, ARunEndsIfEveryDrawIsZero) {
  Choices zeros = Choices::Replay({});
  EXPECT_EQ(Text(Simulate(DrawScenario(1, {.stack = Stack::kMulti}), zeros)), "");
}

// The shrinker and --nodes can select cluster sizes that randomly generated scenarios never have.
TEST(MultiSimulationTest, RunsOnEveryNumberOfServers) {
  for (const uint32_t servers : {1, 2, 7}) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      Choices choices = Choices::Seeded(seed);
      const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMulti, .servers = servers});
      EXPECT_EQ(Text(Simulate(scenario, choices)), "") << servers << " servers, seed " << seed;
    }
  }
}

TEST(MultiSimulationTest, EachFaultReachesItsGoals) {
  using enum Goal;
  struct Case {
    std::vector<Fault> faults;
    std::vector<Goal> goals;
  };
  const Case cases[] = {
      {{Fault::kCarelessOperator},
       {kAdvisedRestartForced, kAdvisedProcessReplaced, kStepFailed, kObstacleRemoved, kRestoredUnderOwnId}},
      {{Fault::kShutdown},
       {kRecovered,
        kCleanShutdown,
        kGroupsShareSync,
        kLogRewritten,
        kIdleGroupRewritten,
        kSnapshotInstalled,
        kCatchUpWaited,
        kLeaderBalanced,
        kServedBesideStalledGroup,
        kStalledGroupAtBudget,
        kUploadCommitted,
        kRangeRead,
        kUploadExpired,
        kChunksFetched,
        kPackRemoved,
        kPackRewritten,
        kCaughtUpUnderLoad,
        kPutFromBytes,
        kPutFromSource,
        kGetCalled,
        kStatCalled,
        kListCalled,
        kDeleteCalled,
        kMajorityServed,
        kServedUnderLoad,
        kSlowLinksServed,
        kCreatedRemotely,
        kProcessReplaced,
        kReplicaRebuilt,
        kRestartForced,
        kFormerMemberForced,
        kReadOffline,
        kDisasterUnderFaults}},
      {{Fault::kCrashAtCleanup, Fault::kMembership},
       {kCrashWhileRewriting, kCrashWhileRemoving, kCrashWhileCollecting}},
      {{Fault::kCrashAtFile, Fault::kCrashAtStartup, Fault::kLoseUnsynced, Fault::kTornWrite},
       {kStartInterrupted, kTornLogRecovered}},
      {{Fault::kGroupChange, Fault::kMembership, Fault::kReusedId},
       {kGroupCreated, kGroupDestroyed, kReplicaMoved, kLeaderMoved, kReplicaDeletedItself, kReplicaAddedAgain,
        kMessageForNoReplica, kMessageForOldReplica, kDestroyedIdRefused, kRemovedIdRefused, kVoterRemovalRefused,
        kStrangerRefused, kMovedRemotely, kRemovedRemotely, kDestroyedRemotely, kTooFewVotersRefused, kMovedByRival,
        kCommandRunTwice}},
      {{Fault::kLostFile, Fault::kTruncatedFile, Fault::kForeignCopy}, {kDamageRefused, kDamageTolerated}},
      {{Fault::kWipe}, {kLostReplicaReplaced}},
      {{Fault::kBackup, Fault::kOlderCopy},
       {kGroupRestored, kLogRestored, kOlderCopyRefused, kOlderLogRefused, kBackedUpRemotely, kObjectsRestored}},
      {{Fault::kMachineException, Fault::kClientRestart}, {kMachineFailedAlone, kUploadAbandoned}},
      {{Fault::kApplyStall}, {kOverloadRefused}},
      {{Fault::kDiskFull}, {kFullDiskReported}},
      {{Fault::kDamagedBlock}, {kChunkRepaired, kScrubRepaired}},
  };
  for (const Case& each : cases) {
    std::vector<Goal> missing = each.goals;
    for (uint64_t seed = 1; seed <= 200 && !missing.empty(); ++seed) {
      Scenario scenario = DrawScenario(seed, {.stack = Stack::kMulti, .faults = each.faults});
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
}  // namespace lockstep::sim::multi
