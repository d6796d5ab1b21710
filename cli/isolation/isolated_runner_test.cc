#include "cli/isolation/isolated_runner.h"

#include <cstdlib>
#include <string>
#include <vector>

#include "core/fingerprint.h"
#include "gtest/gtest.h"
#include "sim/recording/recorder.h"
#include "sim/swarm.h"

namespace lockstep::cli {
namespace {

// StateRecorder adds the complete state of the nodes to the records of a trace.
class StateRecorder final : public sim::Recorder {
 public:
  using Recorder::Recorder;
  void OnStep(const sim::StepEvent& event) override {
    Recorder::OnStep(event);
    if (event.step % 16 == 0) AddTo(states, event.state);
  }
  Fingerprinter states;
};

struct Observed {
  std::vector<std::string> records;
  Fingerprint states;
  sim::RunResult result;
};

Observed Observe(const sim::Runner& run, uint64_t seed) {
  Observed observed;
  sim::Choices choices = sim::Choices::Seeded(seed);
  choices.Record();
  StateRecorder recorder([&](const auto& record) { observed.records.push_back(record.SerializeAsString()); }, &choices);
  observed.result = run(sim::DrawScenario(seed, {.stack = sim::Stack::kFull}), choices, &recorder, {});
  recorder.End(observed.result);
  observed.states = recorder.states.Finish();
  return observed;
}

TEST(IsolatedRunnerTest, AnIsolatedRunIsTheSameRun) {
  const sim::Runner isolated = Isolated(sim::Run, {});
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    const Observed expected = Observe(sim::Run, seed), actual = Observe(isolated, seed);
    EXPECT_TRUE(actual.records == expected.records);
    EXPECT_EQ(actual.states, expected.states);
    EXPECT_EQ(actual.result.counters.actions, expected.result.counters.actions);
    EXPECT_EQ(actual.result.counters.service, expected.result.counters.service);
    EXPECT_EQ(actual.result.counters.operations_unknown, expected.result.counters.operations_unknown);
    EXPECT_EQ(actual.result.history, expected.result.history);
  }
}

TEST(IsolatedRunnerTest, ACrashOutsideUserCodeKeepsItsDraws) {
  const auto crashes = [](const sim::Scenario&, sim::Choices& choices, sim::Observer*, const sim::Checks&) {
    for (int i = 0; i < 3; ++i) choices.Below(1000);
    std::abort();
    return sim::RunResult();
  };
  sim::Choices choices = sim::Choices::Replay({7, 8, 9, 10});
  choices.Record();
  const sim::RunResult result = Isolated(crashes, {})({.stack = sim::Stack::kFull}, choices, nullptr, {});
  ASSERT_TRUE(result.violation.has_value());
  EXPECT_EQ(result.violation->property, "NoCrashProp");
  EXPECT_TRUE(result.violation->evidence.starts_with("the run crashed with SIGABRT")) << result.violation->evidence;
  EXPECT_EQ(choices.recorded(), (std::vector<uint64_t>{7, 8, 9}));
  EXPECT_EQ(result.draws, 3u);
}

}  // namespace
}  // namespace lockstep::cli
