// These tests replay and shrink runs by the streams of their draws.
#include <gtest/gtest.h>

#include <string>

#include "cli/stacks/any_stack.h"
#include "cli/stacks/stacks.h"
#include "sim/recording/record.h"
#include "sim/recording/replay.h"
#include "sim/shrink/events.h"
#include "sim/shrink/streams.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

// This observer stands for changed code, which draws a number in each step.
class ExtraDraws final : public Observer {
 public:
  explicit ExtraDraws(Choices& choices) : choices_(choices) {}
  void OnStep(const StepEvent& /*event*/) override { choices_.Below(999'983); }

 private:
  Choices& choices_;
};

TEST(ChangedRunTest, AddedDrawsLeaveTheRunOfEveryStackAsItWas) {
  const std::string path = testing::TempDir() + "/changed.trace";
  for (const Stack stack : {Stack::kCore, Stack::kFull, Stack::kService, Stack::kMember, Stack::kMulti}) {
    SCOPED_TRACE(ToString(stack));
    const Scenario scenario = DrawScenario(2, {.stack = stack, .servers = 3});
    const RunResult recorded = RecordRun(scenario, Choices::Seeded(2), {.run = RunAnyStack}, path).value();
    const Replayable trace = LoadTrace(path).value();
    EXPECT_FALSE(Replay(trace, {.run = RunAnyStack}).value().divergence.has_value());

    StreamReplay source(trace.draws, 0);
    Choices choices = trace.ChoicesFrom(source);
    ExtraDraws change(choices);
    const RunResult changed = RunAnyStack(scenario, choices, &change, {});
    EXPECT_GT(changed.draws, recorded.draws);
    EXPECT_EQ(changed.digest, recorded.digest);
  }
}

RunResult RunAndForbidCrashes(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  RunResult result = RunAnyStack(scenario, choices, observer, checks);
  if (result.counters.faults[Fault::kCrash] != 0) result.violation = {"NoCrash", result.steps, result.simulated_micros};
  return result;
}

TEST(ChangedRunTest, AFailureOfProcessesShrinksAndReplays) {
  for (const Stack stack : {Stack::kMember, Stack::kMulti}) {
    SCOPED_TRACE(ToString(stack));
    Scenario scenario = DrawScenario(2, {.stack = stack, .servers = 3});
    scenario.fault_ppm[Fault::kCrash] = 500'000;
    Choices choices = Choices::Seeded(2);
    choices.Record();
    const RunResult first = RunAndForbidCrashes(scenario, choices, nullptr, {.heals = false});
    const FailingRun failing{scenario, choices.recorded(), first.violation.value(), first.steps, EventsOf(first)};
    const FailingRun small = ShrinkStreams(failing, InfoOf(stack), {.runs_max = 70, .run = RunAndForbidCrashes});
    EXPECT_LT(small.events, failing.events / 4);
    Choices again = Choices::Replay(small.draws);
    EXPECT_EQ(RunAndForbidCrashes(small.scenario, again, nullptr, {.heals = false}).violation.value().step,
              small.steps);
  }
}

}  // namespace
}  // namespace lockstep::sim
