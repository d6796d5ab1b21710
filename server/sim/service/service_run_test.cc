// Runs of the services: that they work, are the same twice, and are found right under all faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "server/sim/service/disk_runner.h"
#include "server/sim/service/goals.h"
#include "sim/choices.h"
#include "sim/observer.h"
#include "sim/run.h"
#include "sim/scenario.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

RunResult RunOf(const Scenario& scenario) {
  Choices choices = Choices::Seeded(scenario.seed);
  return Run(scenario, choices);
}

Scenario Drawn(uint64_t seed) { return DrawScenario(seed, {.stack = Stack::kService, .allows_calm = false}); }

// Of a cluster that has room for more members.
Scenario Growing(uint64_t seed) {
  Scenario scenario = Drawn(seed);
  scenario.servers = 6;
  scenario.founders = 3;
  scenario.founding_learners = 0;
  scenario.options.pre_vote = scenario.options.check_quorum = true;
  return scenario;
}

// Only large values make a watch's response long enough to be split.
Scenario WithLargeValues(uint64_t seed) {
  Scenario scenario = Drawn(seed);
  scenario.command_bytes_max = 300;
  return scenario;
}

// Operations that ended without an answer, but for those of clients who waited in line for longer than their patience,
// and of those who asked before there was a cluster. The liveness phase may stop the leader, so it does not count.
struct GivenUp final : Observer {
  void OnStart(const StartEvent& event) override { started = event.time_micros; }
  void OnHealed(int64_t) override { is_healed = true; }
  void OnClient(const ClientEvent& event) override {
    if (event.answer == Answer::kPending) asked[event.client] = event.time_micros;
    if (asked[event.client] < started || is_healed) return;
    const bool in_line = event.words.starts_with("lock") || event.words.starts_with("campaign");
    if (event.answer == Answer::kUnknown && !in_line) others.emplace_back(event.words);
  }
  int64_t started = 0;
  bool is_healed = false;
  std::map<uint32_t, int64_t> asked;
  std::vector<std::string> others;
};

std::string Text(const RunResult& result) {
  return result.violation.has_value() ? result.violation->property + ": " + result.violation->evidence : "";
}

TEST(ServiceRunTest, ServesClientsWithoutFaults) {
  Scenario scenario;
  scenario.stack = Stack::kService;
  scenario.liveness_bound_micros = 20'000'000;
  GivenUp given_up;
  Choices choices = Choices::Seeded(scenario.seed);
  const RunResult result = sim::Run(scenario, choices, &given_up);
  EXPECT_EQ(Text(result), "");
  EXPECT_EQ(result.history, HistoryVerdict::kLinearizable);
  EXPECT_GT(result.counters.operations_ok, 100u);
  EXPECT_THAT(given_up.others, testing::IsEmpty());
}

// What the clients see does not depend on where the keys are. Nor does a run depend on its thread, or on other runs.
TEST(ServiceRunTest, MembersMayKeepTheirKeysOnDisk) {
  const auto run = [](uint64_t seed) {
    const Scenario scenario =
        DrawScenario(seed, {.stack = seed % 2 == 0 ? Stack::kService : Stack::kFull, .disk_engine = true});
    Choices choices = Choices::Seeded(seed);
    return RunWithDiskEngine(scenario, choices);
  };
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::future<RunResult> other = std::async(std::launch::async, run, seed);
    const RunResult first = run(seed), second = other.get();
    EXPECT_EQ(Text(first), "") << seed;
    EXPECT_EQ(first.digest, second.digest) << seed;
    EXPECT_EQ(first.draws, second.draws) << seed;
  }
}

TEST(ServiceRunTest, TheSameChoicesGiveTheSameRun) {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    const RunResult first = RunOf(Drawn(seed)), second = RunOf(Drawn(seed));
    EXPECT_EQ(first.digest, second.digest) << "seed " << seed;
    EXPECT_EQ(first.draws, second.draws) << "seed " << seed;
  }
}

TEST(ServiceRunTest, ASwarmRunsWithoutAViolationAndDoesWhatItIsFor) {
  Counters times;
  // Every change of the simulator redraws the runs, and the rarest goals then need more seeds in some versions.
  const auto lacks_goal = [&times] { return std::ranges::count(times.service, 0u) != 0; };
  for (uint64_t seed = 1; seed <= 150 || (seed <= 900 && lacks_goal()); ++seed) {
    const RunResult result = RunOf(seed % 3 == 0 ? Growing(seed) : seed % 3 == 1 ? WithLargeValues(seed) : Drawn(seed));
    EXPECT_EQ(Text(result), "") << "seed " << seed;
    times.Add(result.counters);
  }
  ASSERT_EQ(times.service.size(), kServiceGoalCount);
  for (size_t goal = 0; goal < kServiceGoalCount; ++goal) {
    EXPECT_GT(times.service[goal], 0u) << ToString(static_cast<ServiceGoal>(goal));
  }
}

// One entry at a time on slow disks cannot keep up with these clients, which give up and send again.
TEST(ServiceOverloadTest, WritesSucceedAgainAfterACollapse) {
  Scenario scenario{.stack = Stack::kService, .liveness_bound_micros = 27'000'000};
  scenario.options.append_entries_max = 1;
  scenario.options.inflight_messages_max = 1;
  scenario.disk_delay_min_micros = scenario.disk_delay_max_micros = 10'000;
  scenario.clients = 60;
  scenario.request_timeout_micros = 150'000;
  scenario.safety_micros = 2'000'000;
  Choices choices = Choices::Seeded(1);
  const RunResult result = sim::Run(scenario, choices);
  EXPECT_FALSE(result.violation.has_value()) << result.violation->evidence;
  EXPECT_GT(result.counters.operations_unknown, 64u);
}

}  // namespace
}  // namespace lockstep::sim
