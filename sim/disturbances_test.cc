#include "sim/disturbances.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "sim/node_runner.h"
#include "sim/promises.h"
#include "sim/run.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

// Returns a calm scenario of whole nodes with one disturbance of `kind`.
Scenario DisturbedBy(Fault kind) {
  uint64_t seed = 1;
  while (!DrawScenario(seed, {.stack = Stack::kFull}).has_disturbances()) ++seed;
  Scenario scenario = DrawScenario(seed, {.stack = Stack::kFull});
  scenario.disturbances = {static_cast<uint32_t>(kind) + 1};
  scenario.fault_ppm = {};
  scenario.fault_ppm[kind] = RowOf(kind).rate_max;
  return scenario;
}

uint64_t TimesExercised(const Counters& counters, std::string_view witness) {
  const auto index =
      static_cast<size_t>(std::ranges::find(Promises(), witness, &Promise::witness) - Promises().begin());
  return index < counters.promises.size() ? counters.promises[index] : 0;
}

TEST(CalmScenarioTest, EveryStackHasThemAndDrawsEachKindEquallyOften) {
  constexpr uint64_t kSeeds = 30'000;
  for (const Stack stack : {Stack::kCore, Stack::kFull, Stack::kService, Stack::kMember, Stack::kMulti,
                            Stack::kApplication, Stack::kAdapter}) {
    uint64_t calm = 0;
    std::map<uint32_t, int> drawn;
    for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
      const Scenario scenario = DrawScenario(seed, {.stack = stack});
      calm += scenario.has_disturbances() ? 1 : 0;
      for (const uint32_t kind : scenario.disturbances) ++drawn[kind];
    }
    EXPECT_GT(calm, kSeeds / 4) << ToString(stack);
    const int crashes = drawn[static_cast<uint32_t>(Fault::kCrash) + 1];
    for (const Fault fault : FaultsOf(stack)) {
      if (fault == Fault::kClockDrift || fault == Fault::kCarelessOperator) continue;
      EXPECT_NEAR(drawn[static_cast<uint32_t>(fault) + 1], crashes, crashes / 3.0)
          << ToString(stack) << " " << ToString(fault);
    }
  }
}

TEST(CalmScenarioTest, ThereAreNoneIfFaultsAreChosenOrCalmIsNotAllowed) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    EXPECT_FALSE(DrawScenario(seed, {.allows_calm = false}).has_disturbances());
    EXPECT_FALSE(DrawScenario(seed, {.faults = {{Fault::kCrash}}}).has_disturbances());
  }
}

TEST(DisturbancesTest, ADisturbanceStrikesAloneAndIsFollowedByACheckedQuietPeriod) {
  for (const Fault kind : {Fault::kCrashLeader, Fault::kPause, Fault::kIsolateLeader, Fault::kDiskStall}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      Choices choices = Choices::Seeded(seed);
      const RunResult result = RunCoreOrFull(DisturbedBy(kind), choices);
      ASSERT_FALSE(result.violation.has_value()) << result.violation->evidence;
      for (const FaultRow& row : FaultTable())
        EXPECT_EQ(result.counters.faults[row.fault] != 0, row.fault == kind) << row.name;
      EXPECT_EQ(TimesExercised(result.counters, "quiet period"), 1U);
    }
  }
}

// The shrinker replaces choices by zeros, and must not make up a failure that way.
TEST(DisturbancesTest, ForecastsHoldIfEveryDrawIsZero) {
  for (const Fault kind : {Fault::kCrashLeader, Fault::kPause, Fault::kIsolateLeader, Fault::kDiskStall}) {
    Scenario scenario = DisturbedBy(kind);
    scenario.clients = 1;  // With such draws, a client never pauses.
    Choices zeros = Choices::Replay({});
    const RunResult result = RunCoreOrFull(scenario, zeros);
    EXPECT_FALSE(result.violation.has_value()) << ToString(kind) << ": " << result.violation->evidence;
  }
}

class CheckCallTest : public testing::Test {
 protected:
  // Returns the property that a call violates which begins at `begun_micros` and ends at `ended_micros`.
  std::string Verdict(int64_t begun_micros, int64_t ended_micros, std::string_view error) {
    Choices choices = Choices::Replay({});
    World world(scenario_, choices, nullptr, {});
    world.disturbance.duties[1] = {.succeeds_since = timeout_, .prompt_since = 5 * timeout_};
    world.now = ended_micros;
    CheckCall(world, 1, begun_micros, "Put", error);
    if (world.violation.has_value()) return world.violation->property;
    return world.counters.excuses.empty() ? "" : "excused";
  }

  const Scenario scenario_ = DisturbedBy(Fault::kPause);
  const int64_t timeout_ = scenario_.election_timeout_micros;
};

TEST_F(CheckCallTest, OnlyACallFromBeforeTheDutyMayFailAndThatIsCounted) {
  EXPECT_EQ(Verdict(timeout_ - 1, 2 * timeout_, "no leader"), "excused");
  EXPECT_EQ(Verdict(timeout_, 2 * timeout_, "no leader"), "NoCallFails");
}

TEST_F(CheckCallTest, ACallMayWaitOnlyWhileSomethingHindersIt) {
  EXPECT_EQ(Verdict(timeout_, 6 * timeout_, ""), "");
  EXPECT_EQ(Verdict(timeout_, 6 * timeout_ + 1, ""), "CallsPrompt");
}

class ForecastTest : public testing::Test {
 protected:
  Forecast Of(Fault kind, int64_t micros, ServerSet victims, LinkSet cut = {}) const {
    const Disturbance disturbance{.kind = kind, .micros = micros, .victims = victims, .timeout_micros_max = kSecond};
    const ServerSet all = FirstServers(3);
    return Predict(scenario_, disturbance, cut, {.leader = 1, .running = all, .voters = all, .quorum = 2});
  }

  static constexpr int64_t kSecond = 1'000'000;
  const Scenario scenario_{.stack = Stack::kFull,
                           .election_timeout_micros = kSecond,
                           .network_delay_max_micros = 0,
                           .disk_delay_max_micros = 0};
};

TEST_F(ForecastTest, FollowsTheManual) {
  using enum Forecast::Outcome;
  EXPECT_EQ(Of(Fault::kPause, kSecond / 2, Only(1)).outcome, kRiddenOut);
  EXPECT_EQ(Of(Fault::kPause, 5 * kSecond, Only(1)).failover_micros, 2 * kSecond);
  EXPECT_EQ(Of(Fault::kCrash, 5 * kSecond, Only(1)).failover_micros, 400'000);
  const Forecast follower = Of(Fault::kCrash, 5 * kSecond, Only(3));
  EXPECT_EQ(follower.outcome, kUnaffected);
  EXPECT_EQ(follower.survivors, Only(1) | Only(2));
  const Forecast cut = Of(Fault::kPartition, 5 * kSecond, 0, LinkSet::Both(Only(1), Only(2) | Only(3)));
  EXPECT_EQ(cut.outcome, kFailover);
  EXPECT_EQ(cut.survivors, Only(2) | Only(3));
  EXPECT_EQ(Of(Fault::kCrash, 5 * kSecond, Only(1) | Only(2)).outcome, kUnknown);
}

}  // namespace
}  // namespace lockstep::sim
