// These tests run real processes: the core's adapter, that adapter behind a filter that plants a bug, and shell
// scripts.
#include "extras/adapters/adapter.h"

#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/adapters/adapter_runner.h"
#include "extras/adapters/conformance.h"
#include "extras/adapters/goals.h"
#include "extras/adapters/repeatable.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sim/swarm.h"

namespace lockstep::sim::adapter {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr const char* kCoreAdapter = "examples/adapters/core_adapter";

// Returns the command of the core's adapter, with the `sed` script `edit` applied to its output.
std::string EditedCore(const std::string& edit) { return absl::StrCat(kCoreAdapter, " | sed -uE '", edit, "'"); }

// Returns a script that greets, and then runs `response` for each input.
std::string ScriptedAdapter(const std::string& response) {
  return "echo lockstep-adapter 1 script; while read -r word time rest; do " + response + "; done";
}

RunResult RunAdapterSeed(const Runner& run, uint64_t seed) {
  Choices choices = Choices::Seeded(seed);
  return run(DrawScenario(seed, {.stack = Stack::kAdapter, .allows_calm = false}), choices, nullptr, {});
}

// Returns the violation of the first seed that has one whose property and evidence contain `wanted`.
Violation FirstViolation(const AdapterOptions& options, const std::string& wanted = "", uint64_t seeds = 60) {
  const Runner run = AdapterRunner(Adapter::Open(options).value());
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const std::optional<Violation> violation = RunAdapterSeed(run, seed).violation;
    if (violation && (violation->property + violation->evidence).find(wanted) != std::string::npos) return *violation;
  }
  return {.property = "none"};
}

// Returns the check that `command` fails, with its problem.
std::string ConformanceFailure(const std::string& command) {
  std::string failure;
  CheckConformance(*Adapter::Open({command}).value(), [&failure](const ConformanceResult& result) {
    if (result.outcome == ConformanceResult::Outcome::kFailed) failure = result.check + ": " + result.problem;
  });
  return failure;
}

TEST(AdapterTest, TheCorePassesAndReachesEveryGoalAndFault) {
  const Runner run = ConfirmingRunner(Adapter::Open({kCoreAdapter}).value());
  Counters counters;
  for (uint64_t seed = 1; seed <= 48; ++seed) {
    const RunResult result = RunAdapterSeed(run, seed);
    ASSERT_EQ(result.violation.value_or(Violation()).evidence, "") << "seed " << seed;
    counters.Add(result.counters);
  }
  for (size_t i = 0; i < kAdapterGoalNames.size(); ++i) {
    EXPECT_EQ(counters.service[i] == 0, i == static_cast<size_t>(AdapterGoal::kRunDiffered)) << kAdapterGoalNames[i];
  }
  for (const Fault fault : FaultsOf(Stack::kAdapter)) EXPECT_GT(counters.faults[fault], 0) << ToString(fault);
}

TEST(AdapterTest, TheCoreConforms) { EXPECT_EQ(ConformanceFailure(kCoreAdapter), ""); }

TEST(AdapterTest, ConformanceNamesTheMistake) {
  EXPECT_THAT(ConformanceFailure(ScriptedAdapter("echo state 0 follower 0 $((time + 5000))")),
              HasSubstr("No node became leader"));
  EXPECT_THAT(ConformanceFailure(ScriptedAdapter("echo state 0 follower 0 500")), HasSubstr("not a delay"));
  EXPECT_THAT(ConformanceFailure(EditedCore("/^done/d")), HasSubstr("No proposal succeeded"));
  EXPECT_THAT(ConformanceFailure(EditedCore("s/^apply ([0-9]+) .*/apply \\1 1/")), HasSubstr("ApplyOnceInOrderProp"));
}

TEST(AdapterTest, ForgottenVotesAreShownToElectTwoLeaders) {
  const std::string command = EditedCore("s/^write term ([0-9]+) .*/write term \\1 0/");
  EXPECT_THAT(FirstViolation({command}, "No data was lost").property, "ElectedByQuorumProp");
  EXPECT_THAT(FirstViolation({EditedCore("/^write term/d"), {"Liveness"}}, "ElectionSafety").evidence,
              HasSubstr("Before that, ElectedByQuorumProp failed"));
}

TEST(AdapterTest, AWaivedPropertyIsNotReported) {
  const std::string command = EditedCore("s/^(state [0-9]+ candidate) [0-9]+/\\1 0/");
  AdapterOptions options{command, {"ApplyOnceInOrderProp", "AckedNeverLost"}};
  EXPECT_EQ(FirstViolation(options, "", /*seeds=*/6).property, "CommitMonotonicProp");
  options.waived.insert("CommitMonotonicProp");
  EXPECT_EQ(FirstViolation(options, "", /*seeds=*/6).property, "none");
}

TEST(AdapterTest, AMissingRestoreIsNamed) {
  EXPECT_EQ(FirstViolation({EditedCore("/^restore/d")}, "`restore` line is missing").property, "ApplyOnceInOrderProp");
}

TEST(AdapterTest, WrongResponsesToClientsAreCaught) {
  EXPECT_EQ(FirstViolation({EditedCore("s/^(done [0-9]+) refused/\\1 ok/")}, "Acked").property, "AckedNeverLost");
  const std::string refusing = EditedCore("s/^(done [0-9]*[05]) ok/\\1 refused/");
  EXPECT_EQ(FirstViolation({refusing}).property, "RequestEndsOnce");
  EXPECT_EQ(FirstViolation({refusing, {"RequestEndsOnce"}}).property, "Linearizability");
  EXPECT_EQ(FirstViolation({EditedCore("s/^send 2 /send 0 /")}).property, "SendToPeer");
}

TEST(AdapterTest, ACrashIsReportedWithItsStandardError) {
  const Violation violation = FirstViolation({ScriptedAdapter("echo assertion failed >&2; kill -s ABRT $$")});
  EXPECT_EQ(violation.property, "Crash");
  EXPECT_THAT(violation.evidence, AllOf(HasSubstr("signal 6"), HasSubstr("\"boot 0 1 ")));
  EXPECT_THAT(violation.output, HasSubstr("assertion failed"));
}

TEST(AdapterTest, EndlessOutputIsAnError) {
  EXPECT_THAT(FirstViolation({ScriptedAdapter("yes log more")}).evidence, HasSubstr("more than 4 MiB"));
  EXPECT_THAT(FirstViolation({ScriptedAdapter("yes nonsense")}).evidence, HasSubstr("wrote \"nonsense\""));
}

TEST(AdapterTest, AResponseThatNeverEndsIsAHang) {
  std::unique_ptr<Child> child = Child::Start("while sleep 0.01; do echo log waiting; done", 100).value();
  EXPECT_TRUE(absl::IsDeadlineExceeded(child->Exchange("tick\n", kStatusWord).status()));
}

TEST(AdapterTest, AnExitIsNoticedWhileADescendantKeepsTheOutputOpen) {
  EXPECT_THAT(FirstViolation({ScriptedAdapter("sleep 1000 & exit 3")}).evidence, HasSubstr("exited with status 3"));
}

TEST(AdapterTest, AMissingProgramIsExplained) {
  EXPECT_THAT(std::string(Adapter::Open({"./no-such-adapter"}).status().message()),
              AllOf(HasSubstr("exited with status 127 before its greeting"), HasSubstr("no-such-adapter")));
}

TEST(AdapterTest, ASilentChildHangsAndEndsWithItsDescendants) {
  std::unique_ptr<Child> child = Child::Start("sleep 1000 & echo $!; wait", /*patience_millis=*/100).value();
  absl::StatusOr<std::string_view> line = child->Exchange("", "");
  while (absl::IsDeadlineExceeded(line.status())) line = child->Exchange("", "");
  const std::string path = absl::StrCat("/proc/", std::stoi(std::string(line.value())), "/cmdline");
  EXPECT_TRUE(absl::IsDeadlineExceeded(child->Exchange("tick\n", "").status()));
  child.reset();
  EXPECT_FALSE(std::ifstream(path).is_open());
}

TEST(AdapterTest, ACrashThatHappensOnlyOnceIsKept) {
  // Only one process finds the file. It belongs to the first run, or to the repetition of a run that has passed.
  for (const bool is_in_repetition : {false, true}) {
    const std::string file = ::testing::TempDir() + "/crash-once";
    const std::string script = ScriptedAdapter(
        absl::StrCat("[ -e ", file, " ] && rm ", file, " && echo once >&2 && exit 3; [ $word = boot ] && ",
                     is_in_repetition ? "true" : "false", " && touch ", file, "; echo state 0 follower 0 999999"));
    if (!is_in_repetition) std::ofstream(file).close();
    const Runner run = ConfirmingRunner(Adapter::Open({script}).value());
    Scenario scenario = DrawScenario(1, {.stack = Stack::kAdapter, .servers = 1, .faults = std::vector<Fault>()});
    scenario.clients = 0;
    Observer observer;
    for (Observer* const recorder : {static_cast<Observer*>(nullptr), &observer}) {
      Choices choices = Choices::Seeded(scenario.seed);
      const Violation violation = run(scenario, choices, recorder, {.heals = false}).violation.value_or(Violation());
      EXPECT_EQ(violation.property, "Crash");
      EXPECT_THAT(violation.output, HasSubstr("once"));
      EXPECT_TRUE(IsMarkedNotRepeatable(violation.evidence));
    }
  }
}

TEST(AdapterTest, ARunThatDoesNotRepeatSaysWhereItFirstDiffered) {
  const std::string command =
      ScriptedAdapter("[ $word = tick ] && echo log $$; echo state 0 follower 0 $((time + 5000))");
  const Violation violation =
      RunAdapterSeed(ConfirmingRunner(Adapter::Open({command}).value()), 1).violation.value_or(Violation());
  EXPECT_EQ(violation.property, "Liveness");
  EXPECT_TRUE(IsMarkedNotRepeatable(violation.evidence));
  EXPECT_THAT(violation.evidence, AllOf(HasSubstr("For the input \"tick "), HasSubstr("\"log ")));
}

}  // namespace
}  // namespace lockstep::sim::adapter
