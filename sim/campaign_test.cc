#include "sim/campaign.h"

#include <atomic>
#include <set>
#include <thread>
#include <utility>

#include "gtest/gtest.h"
#include "sim/node_runner.h"

namespace lockstep::sim {
namespace {

CampaignOptions Quiet(uint64_t seeds, uint32_t jobs) {
  CampaignOptions options{.run = RunCoreOrFull};
  options.seeds = seeds;
  options.jobs = jobs;
  options.twice_every = 4;
  return options;
}

TEST(CampaignTest, RunsEverySeedOnceHoweverManyThreads) {
  const std::atomic<bool> stop = false;
  const CampaignResult one = RunCampaign(Quiet(12, 1), stop), three = RunCampaign(Quiet(12, 3), stop);
  EXPECT_FALSE(one.failure.has_value());
  EXPECT_EQ(one.seeds, 12u);
  EXPECT_EQ(three.seeds, 12u);
  EXPECT_EQ(one.steps, three.steps);
  EXPECT_EQ(one.simulated_micros, three.simulated_micros);
  EXPECT_EQ(one.times.actions, three.times.actions);
  EXPECT_EQ(one.seeds_with.actions, three.seeds_with.actions);
  for (uint64_t seeds : one.seeds_with.actions) EXPECT_LE(seeds, 12u);
}

TEST(CampaignTest, FaultsThatAreNotAskedForDoNotStrike) {
  const std::atomic<bool> stop = false;
  CampaignOptions options = Quiet(10, 2);
  options.faults = {Fault::kCrash};
  const CampaignResult result = RunCampaign(options, stop);
  for (const FaultRow& row : FaultTable()) {
    EXPECT_EQ(result.times.faults[row.fault] != 0, row.fault == Fault::kCrash) << row.name;
  }
}

TEST(CampaignTest, ARareProcedureMeetsEachFaultAtEachOperation) {
  const std::atomic<bool> stop = false;
  CampaignOptions options = Quiet(200, 1);
  std::set<std::pair<uint64_t, uint32_t>> tried;
  options.run = [&tried](const Scenario& scenario, Choices&, Observer*, const Checks&) {
    RunResult result;
    result.rare_operations[7] = 4;
    if (scenario.rare_process == 7) tried.emplace(scenario.rare_operation, scenario.rare_fault);
    if (tried.size() == 12) result.violation = Violation{"Durability"};
    return result;
  };
  EXPECT_FALSE(RunCampaign(options, stop).failure.has_value()) << "a campaign without faults repeats nothing";
  options.faults = FaultsOf(options.stack);
  const CampaignResult result = RunCampaign(options, stop);
  ASSERT_TRUE(result.failure.has_value());
  EXPECT_EQ(result.failure->scenario.rare_operation, 3u);
  EXPECT_EQ(result.failure->scenario.rare_fault, 2u);
}

TEST(CampaignTest, ARunIsCountedOnlyAfterAllEarlierSeeds) {
  const std::atomic<bool> stop = false;
  std::atomic<uint64_t> begun = 0;
  std::atomic<bool> is_first_released = false;
  CampaignOptions options = Quiet(9, 2);
  options.twice_every = 0;
  options.run = [&](const Scenario& scenario, Choices&, Observer*, const Checks&) {
    ++begun;
    while (scenario.seed == 1 && !is_first_released) std::this_thread::yield();
    RunResult result;
    result.steps = scenario.seed;
    if (scenario.seed == 2 && !options.keep_going) result.violation = {.property = "Second"};
    return result;
  };
  options.keep_going = true;
  uint64_t reports_while_held = 0;
  const CampaignResult all = RunCampaign(options, stop, [&](const CampaignResult& so_far) {
    EXPECT_EQ(so_far.steps, so_far.seeds * (so_far.seeds + 1) / 2);
    if (begun == 9 && ++reports_while_held == 2) is_first_released = true;
  });
  EXPECT_EQ(all.seeds, 9u);
  options.keep_going = false;
  options.jobs = 4;
  const CampaignResult until_failure = RunCampaign(options, stop);
  EXPECT_EQ(until_failure.seeds, 2u);
  EXPECT_EQ(until_failure.steps, 3u);
}

TEST(CampaignTest, StopsWhenTold) {
  const std::atomic<bool> stop = true;
  EXPECT_EQ(RunCampaign(Quiet(1'000'000, 2), stop).seeds, 0u);
}

TEST(CampaignTest, StopsWhenTheTimeIsOver) {
  const std::atomic<bool> stop = false;
  CampaignOptions options = Quiet(0, 1);
  options.seconds = 0.2;
  const CampaignResult result = RunCampaign(options, stop);
  EXPECT_GT(result.seeds, 0u);
  EXPECT_GE(result.seconds, 0.2);
}

TEST(CampaignTest, TellsItsProgress) {
  std::atomic<bool> stop = false;
  uint64_t last = 0, calls = 0;
  CampaignOptions options = Quiet(0, 1);
  options.seconds = 120;
  RunCampaign(options, stop, [&](const CampaignResult& so_far) {
    EXPECT_GE(so_far.seeds, last);
    last = so_far.seeds;
    if (++calls > 2 && last > 0) stop = true;
  });
  EXPECT_GT(calls, 1u);
}

}  // namespace
}  // namespace lockstep::sim
