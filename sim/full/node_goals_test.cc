// Tests that simulations of whole nodes meet their coverage goals for the runtime code outside runtime::Driver,
// and that the simulator's checks of that code can report a violation.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "sim/choices.h"
#include "sim/full/goals.h"
#include "sim/full/log_time_check.h"
#include "sim/full/removal_check.h"
#include "sim/node_runner.h"
#include "sim/run.h"
#include "sim/scenario.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

RunResult RunOf(const Scenario& scenario) {
  Choices choices = Choices::Seeded(scenario.seed);
  return RunCoreOrFull(scenario, choices);
}

TEST(NodeGoalsTest, RunsWithMembersAndSharedCallersReachEveryGoal) {
  Counters all;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    Scenario scenario;
    scenario.seed = seed;
    scenario.stack = Stack::kFull;
    scenario.by_members = true;
    scenario.by_client = seed % 4 != 0;
    scenario.servers = 5;
    scenario.clients = scenario.keys = scenario.clients_per_caller = 6;
    scenario.think_time_max_micros = 100'000;
    scenario.request_timeout_micros = 1'000'000;
    scenario.session_ttl_millis = 150;
    scenario.liveness_bound_micros = 15'000'000;
    scenario.fault_ppm[Fault::kMembership] = 600'000;
    scenario.fault_ppm[Fault::kLoss] = 20'000;
    for (const Fault fault : {Fault::kCrash, Fault::kTransfer, Fault::kSuspend}) scenario.fault_ppm[fault] = 60'000;
    const RunResult result = RunOf(scenario);
    EXPECT_FALSE(result.violation.has_value()) << "seed " << seed << ": " << result.violation->evidence;
    all.Add(result.counters);
  }
  ASSERT_EQ(all.service.size(), kNodeGoalNames.size());
  // The remaining coverage goals need initial members that start late and learners that lag. The scenarios that
  // DrawScenario generates have both.
  for (uint64_t seed = 1; seed <= 600 && std::ranges::count(all.service, 0u) != 0; ++seed) {
    const RunResult result = RunOf(DrawScenario(seed, {.stack = Stack::kFull, .allows_calm = false}));
    EXPECT_FALSE(result.violation.has_value()) << "seed " << seed << ": " << result.violation->evidence;
    all.Add(result.counters);
  }
  for (size_t i = 0; i < kNodeGoalNames.size(); ++i) EXPECT_GT(all.service[i], 0u) << kNodeGoalNames[i];
}

// Runs 96 seeds in which leaders are suspended, and returns the first property that each violates. An election within a
// lease comes first in about one run of 40.
std::string ViolationsOfSuspends(int64_t lease_micros, bool suspends_lease_holders) {
  std::string violated;
  for (uint64_t seed = 1; seed <= 96; ++seed) {
    Scenario scenario;
    scenario.seed = seed;
    scenario.stack = Stack::kFull;
    scenario.safety_micros = 3'000'000;
    scenario.options.lease_micros = lease_micros;
    scenario.lease_read_ppm = 600'000;
    scenario.suspends_lease_holders = suspends_lease_holders;
    scenario.fault_ppm[Fault::kSuspend] = 200'000;
    const RunResult result = RunOf(scenario);
    EXPECT_GT(result.counters.faults[Fault::kSuspend], 0u);
    if (result.violation.has_value()) violated += result.violation->property + " ";
  }
  return violated;
}

TEST(SuspendTest, AStoppedClockIsHarmlessWithoutLeases) { EXPECT_EQ(ViolationsOfSuspends(0, true), ""); }

TEST(SuspendTest, LeasesAreSafeIfTheLeadersClockCountsTheSuspend) {
  EXPECT_EQ(ViolationsOfSuspends(140'000, false), "");
}

// This test shows a documented limitation of all leases: they are unsafe if the leader's clock stops.
TEST(SuspendTest, ALeaseOutlivesItsTermIfTheLeadersClockStops) {
  EXPECT_NE(ViolationsOfSuspends(140'000, true).find("NoElectionWithinLeaseProp"), std::string::npos);
}

class ChecksTest : public testing::Test {
 protected:
  // Simulates a leader that gives the entry at `index` the timestamp `log_millis`, at the true time `true_millis`.
  void Apply(Index index, int64_t true_millis, int64_t log_millis) {
    world_.now = true_millis * 1000;
    log_time_.OnStamped(log_millis);
    log_time_.OnApplied({1, 0}, {index, 1}, log_millis);
  }
  std::string Violated() const { return world_.violation.has_value() ? world_.violation->property : ""; }

  Scenario scenario_;
  Choices choices_ = Choices::Seeded(1);
  World world_{scenario_, choices_, nullptr, Checks{}};
  LogTimeCheck log_time_{world_};
};

TEST_F(ChecksTest, LogTimeMayLagButNotCatchUp) {
  Apply(1, 500, 100);
  Apply(2, 900, 200);
  Apply(3, 1000, 300);
  EXPECT_EQ(Violated(), "");
  Apply(4, 1100, 402);
  EXPECT_EQ(Violated(), "LogTimeNotAheadProp");
}

TEST_F(ChecksTest, LogTimeMayGainTheErrorsOfTwoReadings) {
  scenario_.clock_error_max_micros = 5000;
  Apply(1, 100, 110);
  EXPECT_EQ(Violated(), "");
  Apply(2, 200, 212);
  EXPECT_EQ(Violated(), "LogTimeNotAheadProp");
}

TEST_F(ChecksTest, LogTimeMustNotGoBack) {
  Apply(1, 100, 100);
  Apply(2, 200, 99);
  EXPECT_EQ(Violated(), "LogTimeMonotonicProp");
}

TEST_F(ChecksTest, LogTimeMustComeFromALeader) {
  log_time_.OnApplied({1, 0}, {1, 1}, 5);
  EXPECT_EQ(Violated(), "LogTimeFromLeaderProp");
}

TEST_F(ChecksTest, ANodeThatWasNeverAMemberCannotBeRemoved) {
  RemovalCheck(world_).OnRemoved({4, 0});
  EXPECT_EQ(Violated(), "RemovalNoticeTrueProp");
}

}  // namespace
}  // namespace lockstep::sim
