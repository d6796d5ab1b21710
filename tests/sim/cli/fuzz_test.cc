#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/cli/program.h"

namespace lockstep::tests {
namespace {

using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::HasSubstr;
using ::testing::Not;

struct BadCase {
  std::vector<std::string> arguments;
  std::string expected;
};

TEST(Fuzz, SavedPassesReplay) {
  const std::string folder = FreshFolder("saved");
  EXPECT_EQ(RunProgram({"fuzz", "--save", "--seeds=2", "--start-seed=7", "--nodes=2", "--output=" + folder}).status, 0);
  for (const char* name : {"/seed-7.trace", "/seed-8.trace"}) {
    EXPECT_THAT(RunProgram({"replay", folder + name, "--to=1"}).out, HasSubstr("No violation, as recorded"));
  }
}

TEST(Fuzz, ImpossibleArgumentsAreRefusedWithTheReason) {
  const BadCase cases[] = {
      {{"--seeds=0"}, "--seeds"},
      {{"--seeds=-5"}, "--seeds"},
      {{"--seeds=many"}, "--seeds"},
      {{"--seeds=1", "--minutes=1"}, "--minutes"},
      {{"--minutes=0"}, "--minutes"},
      {{"--nodes=0"}, "--nodes"},
      {{"--nodes=8"}, "--nodes"},
      {{"--nodes=9"}, "--nodes"},
      {{"--jobs=0"}, "--jobs"},
      {{"--faults=lightning"}, "no fault 'lightning' with --stack=full; valid faults: "},
      {{"--faults=loss,,crash"}, "no fault ''"},
      {{"--start-seed=x"}, "--start-seed"},
      {{"--output=/dev/null/x"}, "--output=/dev/null/x"},
      {{"--shard=2/2"}, "an index from 0 to N-1"},
      {{"--shard=0/0"}, "--shard=0/0"},
      {{"--shard=1"}, "expected I/N"},
      {{"--shard=/"}, "expected I/N"},
      {{"--shard=-1/2"}, "expected I/N"},
      {{"--shard=0/100001"}, "at most 100000"},
      {{"--checkpoint-seconds=0"}, "--checkpoint-seconds"},
      {{"--result=/nowhere/a.result"}, "cannot write /nowhere/a.result"},
      {{"--junit=/nowhere/a.xml"}, "--junit=/nowhere/a.xml"},
      {{"--save"}, "--seeds"},
      {{"--save", "--seeds=101"}, "--seeds=100 or fewer"},
      {{"--nonsense"}, "--nonsense"},
      {{"surplus"}, "surplus"},
  };
  for (const BadCase& bad : cases) {
    std::vector<std::string> arguments = {"fuzz"};
    arguments.insert(arguments.end(), bad.arguments.begin(), bad.arguments.end());
    const ProgramOutcome outcome = RunProgram(arguments);
    EXPECT_EQ(outcome.status, 2) << bad.arguments[0];
    EXPECT_THAT(outcome.err, HasSubstr(bad.expected));
    EXPECT_EQ(outcome.out, "") << bad.arguments[0];
  }
}

TEST(Fuzz, AnUnknownFaultNamesTheKnownOnes) {
  const ProgramOutcome outcome = RunProgram({"fuzz", "--faults=lightning"});
  EXPECT_THAT(outcome.err, AllOf(HasSubstr("loss"), HasSubstr("partition"), HasSubstr("crash")));
  const ProgramOutcome list = RunProgram({"fuzz", "--list-faults"});
  EXPECT_EQ(list.status, 0);
  EXPECT_THAT(list.out, AllOf(HasSubstr("loss"), HasSubstr("partition"), HasSubstr("crash")));
}

TEST(Fuzz, ACampaignEndsWithTableTotalsAndVerdict) {
  const ProgramOutcome outcome = RunProgram({"fuzz", "--start-seed=1", "--seeds=20", "--nodes=3", "--counters"});
  EXPECT_EQ(outcome.status, 0) << outcome.out << outcome.err;
  EXPECT_THAT(outcome.out,
              AllOf(HasSubstr("ElectionTimeout"), HasSubstr("faults"), HasSubstr("transitions"), HasSubstr("goals"),
                    HasSubstr("20 seeds, "), HasSubstr("steps/s"), HasSubstr("no violation in 20 seeds")));
  EXPECT_THAT(outcome.out + outcome.err, AllOf(Not(HasSubstr("\033")), Not(HasSubstr("\r"))));
}

TEST(Fuzz, ByDefaultTwentyLinesSayWhatWasTested) {
  const ProgramOutcome outcome = RunProgram({"fuzz", "--start-seed=1", "--seeds=20", "--nodes=3"});
  EXPECT_EQ(outcome.status, 0) << outcome.out << outcome.err;
  EXPECT_LE(std::ranges::count(outcome.out + outcome.err, '\n'), 20) << outcome.out;
  EXPECT_THAT(outcome.out, Not(HasSubstr("failed")));
  for (const char* part : {"20 seeds, ", "\n  network ", "\n  processes ", "\n  disks ", "\n  users ",
                           "\n  linearizability ", "\nNext: ", "\nAgain: ", "no violation in 20 seeds"}) {
    EXPECT_THAT(outcome.out, HasSubstr(part));
  }
}

TEST(Fuzz, TheOverviewNamesOnlyFaultsThatOccurred) {
  const auto overview = [](const std::string& faults) {
    return RunProgram({"fuzz", "--stack=core", "--start-seed=1", "--seeds=20", "--faults=" + faults}).out;
  };
  EXPECT_THAT(overview("none"), HasSubstr("Faults injected: none\n"));
  EXPECT_THAT(overview("early-timeout"), ::testing::ContainsRegex("\n  clocks +[0-9,]+  a timer fires early\n"));
  EXPECT_THAT(overview("loss"),
              ::testing::ContainsRegex("Faults injected:\n  network +[0-9,]+  a message is lost\nProperties"));
}

// Twenty seeds cannot reach everything; the verdict must not hide that.
TEST(Fuzz, TheVerdictNamesWhatWasNeverExercised) {
  const ProgramOutcome outcome = RunProgram({"fuzz", "--start-seed=1", "--seeds=1", "--nodes=1", "--faults=none"});
  EXPECT_EQ(outcome.status, 0) << outcome.out << outcome.err;
  EXPECT_THAT(outcome.out, AllOf(HasSubstr("never"), HasSubstr("PASSED, INCOMPLETE"), HasSubstr("never exercised: ")));
}

// All that does not depend on the clock.
std::string WithoutSpeed(const std::string& out) {
  std::string kept;
  for (size_t at = 0; at < out.size();) {
    const size_t end = std::min(out.find('\n', at), out.size() - 1);
    const std::string line = out.substr(at, end - at + 1);
    if (line.find("steps/s") == std::string::npos) kept += line;
    at = end + 1;
  }
  return kept;
}

TEST(Fuzz, TheSameSeedsGiveTheSameCampaignWhateverTheJobs) {
  const ProgramOutcome one = RunProgram({"fuzz", "--seeds=12", "--start-seed=100", "--jobs=1", "--counters"});
  const ProgramOutcome three = RunProgram({"fuzz", "--seeds=12", "--start-seed=100", "--jobs=3", "--counters"});
  EXPECT_EQ(one.status, three.status);
  EXPECT_EQ(WithoutSpeed(one.out), WithoutSpeed(three.out));
  const ProgramOutcome other = RunProgram({"fuzz", "--seeds=12", "--start-seed=200", "--counters"});
  EXPECT_NE(WithoutSpeed(one.out), WithoutSpeed(other.out));
}

// The command that a campaign names.
std::string AgainLine(const std::string& out) {
  const size_t at = out.find("Again: ");
  return at == std::string::npos ? "" : out.substr(at, out.find('\n', at) - at);
}

TEST(Fuzz, EachCampaignSearchesNewGroundAndSaysHowToRepeatIt) {
  const std::vector<std::string> arguments = {"fuzz", "--seeds=2", "--nodes=1", "--faults=crash,loss", "--counters"};
  const ProgramOutcome first = RunProgram(arguments);
  const ProgramOutcome second = RunProgram(arguments);
  const std::string again = AgainLine(first.out);
  ASSERT_NE(again, "") << first.out << first.err;
  EXPECT_NE(again, AgainLine(second.out));
  std::vector<std::string> words = absl::StrSplit(again, ' ');
  ASSERT_GT(words.size(), 2u);
  words.erase(words.begin(), words.begin() + 2);  // "Again: ./run"
  EXPECT_EQ(words[0], "fuzz");
  words.emplace_back("--counters");
  const ProgramOutcome repeated = RunProgram(words);
  EXPECT_EQ(repeated.status, first.status);
  EXPECT_EQ(WithoutSpeed(repeated.out), WithoutSpeed(first.out));
}

TEST(Fuzz, OnATerminalThereIsABarAndColour) {
  const ProgramOutcome outcome =
      RunProgram({"fuzz", "--start-seed=1", "--minutes=0.02", "--faults=none"}, {.terminal = true});
  EXPECT_EQ(outcome.status, 0) << outcome.out;
  EXPECT_THAT(outcome.out, AllOf(HasSubstr("\r\033[K["), HasSubstr("seeds"), HasSubstr("steps/s"),
                                 HasSubstr("s simulated/s"), HasSubstr("faults"), HasSubstr("\033[3")));
  const ProgramOutcome plain = RunProgram({"fuzz", "--start-seed=1", "--seeds=3", "--no-color"}, {.terminal = true});
  EXPECT_THAT(plain.out, Not(HasSubstr("\033[3")));
  const ProgramOutcome asked =
      RunProgram({"fuzz", "--start-seed=1", "--seeds=3"}, {.terminal = true, .environment = {"NO_COLOR=1"}});
  EXPECT_THAT(asked.out, Not(HasSubstr("\033[3")));
}

TEST(Fuzz, CtrlCEndsWithTheSummary) {
  const ProgramOutcome outcome = RunProgram({"fuzz", "--start-seed=1", "--minutes=10", "--faults=none", "--counters"},
                                            {.terminal = true, .interrupt_when = "steps/s"});
  EXPECT_EQ(outcome.status, 0) << outcome.out;
  EXPECT_THAT(outcome.out, AllOf(HasSubstr("goals"), HasSubstr("interrupted; ")));
}

TEST(Fuzz, TheMergedShardsOfEveryStackEqualTheSingleRun) {
  for (const std::string stack : {"core", "full", "service", "member", "multi"}) {
    SCOPED_TRACE(stack);
    const std::string folder = FreshFolder("shards_" + stack);
    const auto fuzz = [&](const std::string& option) {
      return RunProgram(
          {"fuzz", "--stack=" + stack, "--start-seed=1", "--seeds=3", "--output=" + folder, "--counters", option});
    };
    EXPECT_EQ(fuzz("--shard=1/2").status, 0);
    const ProgramOutcome half = RunProgram({"merge", folder});
    EXPECT_EQ(half.status, 3);
    EXPECT_THAT(half.out, HasSubstr("Missing shards (of 2): 0\n"));
    EXPECT_EQ(fuzz("--shard=0/2").status, 0);
    const ProgramOutcome merged = RunProgram({"merge", folder, "--counters"});
    EXPECT_EQ(merged.status, 0) << merged.err;
    EXPECT_EQ(WithoutSpeed(merged.out), WithoutSpeed(fuzz("--jobs=2").out));
    const std::string overview = RunProgram({"merge", folder}).out;
    EXPECT_LE(std::ranges::count(overview, '\n'), 19) << overview;
  }
}

TEST(Fuzz, SigtermSavesTheResultAndIsNoSuccess) {
  const std::string result = FreshFolder("sigterm") + "/a.result";
  const std::vector<std::string> arguments = {"fuzz",     "--stack=core", "--seeds=1000000000",
                                              "--jobs=1", "--json",       "--result=" + result};
  const ProgramOutcome first = RunProgram(arguments, {.interrupt_when = "Running", .signal = SIGTERM});
  EXPECT_EQ(first.status, 3) << first.err;
  EXPECT_THAT(first.out, ::testing::StartsWith("{\"verdict\":\"unfinished\""));
  const ProgramOutcome merged = RunProgram({"merge", "--json", result});
  EXPECT_NE(merged.out.find("+rocksdb-"), std::string::npos);
  EXPECT_EQ(merged.status, 3) << merged.err;
  EXPECT_EQ(merged.out, first.out);
  // The rerun takes the random start seed from the file, so it is not refused as another campaign.
  EXPECT_EQ(RunProgram(arguments, {.interrupt_when = "Running", .signal = SIGTERM}).status, 3);
  const ProgramOutcome other = RunProgram({"fuzz", "--seeds=1", "--result=" + result});
  EXPECT_EQ(other.status, 2);
  EXPECT_THAT(other.err, HasSubstr("--stack=core instead of --stack=full"));
  EXPECT_EQ(RunProgram({"merge", result}).status, 3);
}

TEST(Fuzz, TheFolderForTracesIsMade) {
  const std::string folder = FreshFolder("fuzz_output") + "/a/b";
  EXPECT_EQ(RunProgram({"fuzz", "--start-seed=1", "--seeds=1", "--output=" + folder}).status, 0);
  EXPECT_TRUE(std::filesystem::is_directory(folder));
}

}  // namespace
}  // namespace lockstep::tests
