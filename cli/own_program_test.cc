#include "cli/own_program.h"

#include <filesystem>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "runtime/snapshot_source.h"

namespace lockstep::sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// Counter is a state machine that counts commands but stops at a limit. Its reference model has no limit.
class Counter final : public runtime::StateMachine {
 public:
  explicit Counter(int limit) : limit_(limit) {}
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (size_t i = 0; i < commands.size(); ++i) {
      if (number_ < limit_) ++number_;
      replies.push_back(std::to_string(number_));
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view) override { return std::to_string(number_); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    return std::make_unique<runtime::TextSource>(std::to_string(number_));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const auto bytes = runtime::ReadToEnd(source);
    if (bytes.ok()) number_ = std::stoi(*bytes);
    return bytes.status();
  }

 private:
  const int limit_;
  int number_ = 0;
};

struct CounterModel {
  int number = 0;
  std::string Apply(const Operation& operation) { return std::to_string(operation.is_question ? number : ++number); }
};

class CounterApplication final : public ModelledApplication {
 public:
  explicit CounterApplication(int limit) : limit_(limit) {}
  std::unique_ptr<runtime::StateMachine> MakeMachine() override { return std::make_unique<Counter>(limit_); }
  Model MakeModel() override { return CounterModel(); }
  Operation Draw(Choices& choices) override {
    return choices.Below(2) == 0 ? Operation::Command("count") : Operation::Question("how many");
  }

 private:
  const int limit_;
};

const CounterApplication kRight(1'000'000);
const CounterApplication kWrong(20);

struct Outcome {
  int status = 0;
  std::string out;
};

Outcome RunMain(const CounterApplication& application, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "./counter");
  std::vector<char*> argv;
  argv.reserve(arguments.size());
  for (std::string& argument : arguments) argv.push_back(argument.data());
  testing::internal::CaptureStdout();
  const int status = Main(static_cast<int>(argv.size()), argv.data(), application);
  return {status, testing::internal::GetCapturedStdout()};
}

TEST(OwnProgramTest, AFailureIsReplayedShrunkAndDrawn) {
  const std::string directory = testing::TempDir() + "/own_program";
  const Outcome fuzz = RunMain(kWrong, {"fuzz", "--start-seed=7", "--seeds=100", "--jobs=1", "--output=" + directory});
  EXPECT_EQ(fuzz.status, 1);
  EXPECT_THAT(fuzz.out,
              AllOf(HasSubstr("FAILED: ModelAgreesProp"), HasSubstr("the machine replied '20' to 'count' at "),
                    HasSubstr("the model, '21'"), HasSubstr("Replay: ./counter replay "),
                    HasSubstr("Again:  ./counter fuzz --start-seed="), Not(HasSubstr("--stack"))));
  const std::filesystem::path trace = *std::filesystem::directory_iterator(directory);
  const Outcome replay = RunMain(kWrong, {"replay", trace});
  EXPECT_EQ(replay.status, 1);
  EXPECT_THAT(replay.out, AllOf(HasSubstr("done: count: 19"), HasSubstr("Reproduced")));
  EXPECT_EQ(RunMain(kRight, {"replay", trace}).status, 3) << "another machine takes another way";
  EXPECT_THAT(RunMain(kRight, {"replay", trace}).out, AllOf(HasSubstr("static variable"), Not(HasSubstr("defect"))));
  const Outcome shrink = RunMain(kWrong, {"shrink", trace, "--seconds=2", "--jobs=1"});
  EXPECT_EQ(shrink.status, 0);
  EXPECT_THAT(shrink.out, AllOf(HasSubstr("Trace: "), HasSubstr("Replay:   ./counter replay")));
  EXPECT_EQ(RunMain(kWrong, {"view", trace, "--output=" + directory + "/run.html"}).status, 0);
  std::filesystem::remove_all(directory);
}

TEST(OwnProgramTest, WithoutAFailureItSaysWhatWasReached) {
  const Outcome fuzz = RunMain(kRight, {"fuzz", "--start-seed=1", "--seeds=10", "--counters"});
  EXPECT_EQ(fuzz.status, 0);
  EXPECT_THAT(fuzz.out, AllOf(HasSubstr("no violation in 10 seeds"), HasSubstr("Heartbeat")));
  EXPECT_EQ(RunMain(kRight, {"fuzz", "--stack=core"}).status, 2) << "it has one application";
  const Outcome coverage = RunMain(kRight, {"coverage", "--seeds=10"});
  EXPECT_EQ(coverage.status, 0);
  EXPECT_THAT(coverage.out, AllOf(HasSubstr("operations"), HasSubstr("  count "), HasSubstr("  how ")));
  EXPECT_THAT(RunMain(kRight, {"help"}).out, AllOf(HasSubstr("./counter VERB"), HasSubstr("shrink")));
}

TEST(OwnProgramTest, ShardsMergeToTheSingleRunAndItsSmallestTraceReplays) {
  const std::string directory = testing::TempDir() + "/own_shards";
  const auto fuzz = [&](const std::string& option) {
    return RunMain(kWrong, {"fuzz", "--start-seed=7", "--seeds=8", "--keep-going", "--output=" + directory, option});
  };
  // Compare only the output from "FAILED" on, because the text before it reports the speed, which varies.
  const auto failures = [](const Outcome& outcome) { return outcome.out.substr(outcome.out.find("FAILED")); };
  const Outcome single = fuzz("--jobs=2");
  ASSERT_EQ(single.status, 1);
  std::filesystem::remove_all(directory);
  fuzz("--shard=0/2");
  fuzz("--shard=1/2");
  const Outcome merged = RunMain(kWrong, {"merge", directory});
  ASSERT_EQ(merged.status, 1);
  EXPECT_THAT(merged.out, HasSubstr(" of 8 seeds violate "));
  EXPECT_EQ(failures(merged), failures(single));
  const std::string before_trace = "Replay: ./counter replay ";
  const size_t trace = merged.out.find(before_trace) + before_trace.size();
  EXPECT_THAT(RunMain(kWrong, {"replay", merged.out.substr(trace, merged.out.find('\n', trace) - trace)}).out,
              HasSubstr("Reproduced"));
  std::filesystem::remove_all(directory);
}

TEST(OwnProgramTest, ATestIsOneLine) {
  EXPECT_THAT(Fuzz(kRight, {.seeds = 10}), Passes());
  const FuzzResult result = Fuzz(kWrong, {.seeds = 100, .program = "./counter"});
  EXPECT_THAT(result, Not(Passes()));
  EXPECT_THAT(testing::PrintToString(result),
              AllOf(HasSubstr("ModelAgreesProp"), HasSubstr("{.start_seed = "), HasSubstr("./counter fuzz")));
}

}  // namespace
}  // namespace lockstep::sim
