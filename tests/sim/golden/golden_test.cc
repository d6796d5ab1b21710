#include <filesystem>
#include <map>
#include <string>

#include "gtest/gtest.h"
#include "sim/recording/recorded_check.h"
#include "sim/recording/replay.h"
#include "tests/sim/golden/golden_runs.h"
#include "traces/writer.h"

namespace lockstep::tests {
namespace {

constexpr char kWhatToDo[] =
    "Behaviour has changed. If that is what you want, say why in the commit and record the runs anew: "
    "bazel run //tests/sim/golden:record -- \"$PWD/traces/golden\"";

std::string PathOf(const GoldenRun& run) { return "traces/golden/" + run.name + ".trace"; }

TEST(Golden, EveryReferenceRunIsStillTheSame) {
  for (const GoldenRun& run : GoldenRuns()) {
    SCOPED_TRACE(run.name);
    const auto replayable = sim::LoadTrace(PathOf(run));
    ASSERT_TRUE(replayable.ok()) << replayable.status() << "\n" << kWhatToDo;
    EXPECT_EQ(replayable->scenario, run.scenario) << kWhatToDo;
    const auto report = sim::Replay(*replayable, {.run = sim::Run});
    ASSERT_TRUE(report.ok()) << report.status();
    EXPECT_FALSE(report->divergence.has_value())
        << "after step " << report->divergence->step << ": " << report->divergence->description << "\n"
        << kWhatToDo << "\nIf only the digest differs, raise kDigestVersion first.";
    EXPECT_FALSE(report->result.violation.has_value()) << report->result.violation->evidence;
  }
}

// The seed's own draws give the run that its trace holds: recording and replaying are no third way.
TEST(Golden, SeedsGiveTheRecordedDigests) {
  for (const GoldenRun& run : GoldenRuns()) {
    SCOPED_TRACE(run.name);
    const auto replayable = sim::LoadTrace(PathOf(run));
    ASSERT_TRUE(replayable.ok()) << replayable.status();
    sim::Choices choices = sim::Choices::Seeded(run.scenario.seed);
    const sim::RunResult result = sim::Run(run.scenario, choices);
    EXPECT_EQ(result.digest.high, replayable->trace.end.digest_high()) << kWhatToDo;
    EXPECT_EQ(result.digest.low, replayable->trace.end.digest_low()) << kWhatToDo;
    EXPECT_EQ(result.draws, replayable->trace.end.draws());
  }
}

TEST(Golden, ReleasedTracesReplayOrNameTheirFirstDifference) {
  // This is the last step of each run that is still the same. These runs follow earlier rules of the simulator, under
  // which clients only wrote after the faults, and stopped at their first success.
  const std::map<std::string, uint64_t> changed = {
      {"crashes-3eb15a3", 178},    {"crashes-88e9bd0", 171},    {"lossy-3eb15a3", 174}, {"lossy-88e9bd0", 101},
      {"membership-3eb15a3", 293}, {"membership-88e9bd0", 210}, {"quiet-3eb15a3", 183}, {"quiet-88e9bd0", 183},
      {"snapshots-3eb15a3", 140},  {"snapshots-88e9bd0", 140},
  };
  int traces = 0;
  for (const auto& file : std::filesystem::directory_iterator("traces/golden/released")) {
    if (file.path().extension() != ".trace") continue;
    ++traces;
    const std::string name = file.path().stem();
    SCOPED_TRACE(name);
    const auto replayable = sim::LoadTrace(file.path());
    ASSERT_TRUE(replayable.ok()) << replayable.status();
    const traces::proto::End& end = replayable->trace.end;
    EXPECT_EQ(end.digest_version(), 0u) << "A released trace was recorded again.";
    const auto report = sim::Replay(*replayable, {.run = sim::Run});
    ASSERT_TRUE(report.ok()) << report.status();
    EXPECT_EQ(report->divergence ? report->divergence->step : end.steps(),
              changed.contains(name) ? changed.at(name) : end.steps());
    EXPECT_EQ(report->divergence.has_value(), changed.contains(name));
    EXPECT_FALSE(report->result.violation.has_value()) << report->result.violation->evidence;
    const auto check = sim::CheckRecordedSteps(file.path());
    ASSERT_TRUE(check.ok()) << check.status();
    EXPECT_EQ(check->steps, end.steps());
    EXPECT_TRUE(check->history_is_checked);
    EXPECT_FALSE(check->violation.has_value()) << check->violation->evidence;
  }
  EXPECT_GE(traces, 10);
}

// Returns the property that the recorded steps of a released trace violate after `edit`.
std::string ViolatedAfter(void (*edit)(traces::proto::Record&)) {
  const std::string path = testing::TempDir() + "/edited.trace";
  auto reader = traces::Reader::Open("traces/golden/released/crashes-88e9bd0.trace");
  const auto writer = *traces::FileWriter::Create(path);
  for (traces::proto::Record record; *reader->Next(&record);) {
    edit(record);
    EXPECT_TRUE(writer->Write(record).ok());
  }
  EXPECT_TRUE(writer->Close().ok());
  const auto check = sim::CheckRecordedSteps(path);
  return !check.ok() ? check.status().ToString() : check->violation ? check->violation->property : "";
}

TEST(Golden, TheCheckOfRecordedStepsFindsPlantedViolations) {
  using traces::proto::Record;
  EXPECT_EQ(ViolatedAfter([](Record& r) {
              if (r.step().state().commit_index() > 0)
                r.mutable_step()->mutable_state()->set_role(traces::proto::ROLE_LEADER);
            }),
            "ElectionSafety");
  EXPECT_EQ(ViolatedAfter([](Record& r) {
              if (r.step().step() > 200) r.mutable_step()->mutable_state()->set_commit_index(0);
            }),
            "Monotonicity");
  EXPECT_EQ(ViolatedAfter([](Record& r) {
              if (r.has_operation()) r.mutable_operation()->set_kind(traces::proto::OPERATION_KIND_READ);
              if (r.has_operation()) r.mutable_operation()->set_result(77);
            }),
            "Linearizability");
}

}  // namespace
}  // namespace lockstep::tests
