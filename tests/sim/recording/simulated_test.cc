// Checks that replaying the recordings of a simulated cluster reproduces the steps that its Raft cores took.
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "core/fingerprint.h"
#include "sim/choices.h"
#include "sim/incident/incident.h"
#include "sim/run.h"
#include "sim/swarm.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

class Replaying final : public IncidentObserver {
 public:
  explicit Replaying(const Incident& incident) : incident_(incident) {}
  void OnMoment(const Happened& happened) override {
    if (happened.moment.kind == RecordedEventKind::kStep) {
      steps[happened.state.id.number].push_back(FingerprintOf(happened.state));
    } else if (happened.moment.kind == RecordedEventKind::kLost) {
      text += happened.moment.words + "\n";
    }
  }
  void OnDifference(size_t member, const Difference& difference) override {
    text += incident_.members()[member].path() + ": step " + std::to_string(difference.last_step) + ": " +
            difference.words + "\n";
  }
  void OnFinding(const Finding& finding) override {
    text += finding.property + " at node " + ToString(finding.node) + ", step " + std::to_string(finding.step) + ": " +
            finding.evidence + "\n";
  }
  std::map<uint32_t, Steps> steps;
  std::string text;

 private:
  const Incident& incident_;
};

// Returns true if `part` is a subsequence of `whole`.
bool IsWithin(const Steps& part, const Steps& whole) {
  size_t at = 0;
  for (const Fingerprint& step : whole) at += at < part.size() && part[at] == step ? 1 : 0;
  return at == part.size();
}

void RunAndReplay(Stack stack, uint64_t seed, uint64_t bytes_max) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  // Disks that silently lose synced data are excluded, because they break Raft's safety. Other tests cover them.
  const std::vector<Fault> faults = {
      Fault::kLoss,          Fault::kDelay,    Fault::kDuplicate,    Fault::kReorder,  Fault::kPartition,
      Fault::kIsolateLeader, Fault::kCrash,    Fault::kCrashLeader,  Fault::kPause,    Fault::kLoseUnsynced,
      Fault::kTornWrite,     Fault::kSlowDisk, Fault::kWriteFailure, Fault::kWipe,     Fault::kMembership,
      Fault::kTransfer,      Fault::kCancel,   Fault::kSnapshot,     Fault::kSlowApply};
  Scenario scenario = DrawScenario(seed, {.stack = stack, .faults = faults});
  Choices choices = Choices::Seeded(seed);
  RecordedRun recording(bytes_max);
  const RunResult result = Run(scenario, choices, &recording);
  ASSERT_FALSE(result.violation.has_value());

  auto incident = Incident::Open(recording.Save(::testing::TempDir() + "/simulated"));
  ASSERT_TRUE(incident.ok()) << incident.status();
  Replaying replaying(*incident);
  const IncidentTotals totals = incident->Run(replaying);
  EXPECT_EQ(replaying.text, "");
  EXPECT_GT(totals.steps, 0u);
  for (const auto& [number, steps] : replaying.steps) EXPECT_TRUE(IsWithin(steps, recording.StepsOf(number))) << number;
  std::printf("seed %llu: %llu steps of %llu, %llu messages unexplained\n", static_cast<unsigned long long>(seed),
              static_cast<unsigned long long>(totals.steps), static_cast<unsigned long long>(result.steps),
              static_cast<unsigned long long>(totals.unexplained_messages));
}

TEST(RecordingTest, WholeNodesLeadToTheSameStepsAgain) {
  for (uint64_t seed = 1; seed <= 30; ++seed) RunAndReplay(Stack::kFull, seed, 256 << 20);
}

TEST(RecordingTest, TheCoreAloneLeadsToTheSameStepsAgain) {
  for (uint64_t seed = 1; seed <= 100; ++seed) RunAndReplay(Stack::kCore, seed, 256 << 20);
}

TEST(RecordingTest, OfASmallRingTheEndIsThere) {
  for (uint64_t seed = 1; seed <= 10; ++seed) RunAndReplay(Stack::kFull, seed, 200'000);
}

}  // namespace
}  // namespace lockstep::sim
