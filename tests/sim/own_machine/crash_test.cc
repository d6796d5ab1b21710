// Tests that the simulator reports the seed when a user's code crashes, throws or loops forever, and that the trace of
// that failure can be replayed and minimized.
#include <unistd.h>

#include <cassert>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <ostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/own_machine/manual.h"

namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

volatile bool is_true = true;

// Each recursive call allocates memory, so the call stack may overflow while the allocator holds a lock.
size_t Recurse(const std::string& text) { return is_true ? Recurse(std::string(100, 'x')) + text.size() : 0; }

void Spin() {
  while (is_true) {
  }
}

struct Defect {
  std::string name;
  std::string function;  // Names the function that has the defect.
  std::function<void()> strike;
  std::string property;
  std::string text;  // The failure report must contain this text.

  friend std::ostream& operator<<(std::ostream& out, const Defect& defect) { return out << defect.name; }
};

std::vector<Defect> Defects() {
  return {
      {"Assertion", "Apply", [] { assert(!is_true && "too many tickets"); }, "NoCrashProp", "too many tickets"},
      {"Segfault", "Lookup", [] { *reinterpret_cast<volatile int*>(is_true ? 64 : 128) = 1; }, "NoCrashProp",
       "Lookup('count')"},
      {"StackOverflow", "Apply", [] { Recurse(""); }, "NoCrashProp", "SIGSEGV"},
      {"Exit", "Freeze", [] { std::exit(0); }, "NoCrashProp", "Freeze ended the process with exit status 0"},
      {"AbortInRestore", "Restore", std::abort, "NoCrashProp", "Restore crashed with SIGABRT"},
      {"AbortInDestructor", "destructor", std::abort, "NoCrashProp", "the machine's destructor crashed"},
      {"BinaryException", "Lookup", [] { throw std::runtime_error("\xff"); }, "UncaughtException", "thrown by Lookup"},
      {"ThrownNumber", "Apply", [] { throw 42; }, "UncaughtException", "thrown by Apply("},
      {"EndlessLoop", "Apply", Spin, "CallsReturnProp", "hangs"},
      {"Deadlock", "Lookup", [] { pause(); }, "CallsReturnProp", "Lookup('count') hangs"},
  };
}

// DefectiveMachine triggers its defect once it has applied five commands.
class DefectiveMachine final : public TicketMachine {
 public:
  explicit DefectiveMachine(Defect defect) : defect_(std::move(defect)) {}
  ~DefectiveMachine() override { Enter("destructor"); }

  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    applied_ += commands.size();
    Enter("Apply");
    TicketMachine::Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    Enter("Lookup");
    return TicketMachine::Lookup(query);
  }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override {
    Enter("Freeze");
    return TicketMachine::Freeze();
  }
  absl::Status Restore(lockstep::SnapshotSource& source) override {
    if (defect_.function == "Restore") defect_.strike();
    return TicketMachine::Restore(source);
  }

 private:
  void Enter(std::string_view function) const {
    if (function == defect_.function && applied_ >= 5) defect_.strike();
  }

  const Defect defect_;
  size_t applied_ = 0;
};

class DefectiveApplication final : public TicketApplication {
 public:
  explicit DefectiveApplication(Defect defect) : defect_(std::move(defect)) {}
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override { return std::make_unique<DefectiveMachine>(defect_); }

 private:
  Defect defect_;
};

struct Printed {
  int status = 0;
  std::string text;
};

Printed RunProgram(const auto& application, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "./tickets");
  arguments.emplace_back("--call-timeout=0.4");
  std::vector<char*> argv;
  argv.reserve(arguments.size());
  for (std::string& argument : arguments) argv.push_back(argument.data());
  testing::internal::CaptureStdout();
  const int status = lockstep::sim::Main(static_cast<int>(argv.size()), argv.data(), application);
  return {status, testing::internal::GetCapturedStdout()};
}

std::string FreshDirectory(const std::string& name) {
  const std::string path = testing::TempDir() + "/crash_test/" + name;
  std::filesystem::remove_all(path);
  return path;
}

class CrashTest : public testing::TestWithParam<Defect> {};

TEST_P(CrashTest, ReportsItsSeedAndLeavesATraceThatReplaysAndShrinks) {
  const Defect& defect = GetParam();
  const DefectiveApplication application(defect);
  const std::string directory = FreshDirectory(defect.name);
  const Printed fuzz =
      RunProgram(application, {"fuzz", "--start-seed=1", "--seeds=200", "--jobs=3", "--output=" + directory});
  ASSERT_EQ(fuzz.status, 1) << fuzz.text;
  const std::filesystem::path trace = *std::filesystem::directory_iterator(directory);
  const std::string seed = trace.stem().string().substr(std::string_view("seed-").size());
  EXPECT_THAT(fuzz.text, AllOf(HasSubstr(defect.property + " does not hold, seed " + seed + ","),
                               HasSubstr(defect.text), testing::Not(HasSubstr("was not the same"))));
  const auto reproduces = AllOf(HasSubstr("Reproduced"), HasSubstr(defect.property));
  EXPECT_THAT(RunProgram(application, {"replay", trace}).text, reproduces);
  EXPECT_EQ(RunProgram(application, {"shrink", trace, "--seconds=0.5", "--jobs=2", "--output=" + directory + "/small"})
                .status,
            0);
  EXPECT_THAT(RunProgram(application, {"replay", directory + "/small.trace"}).text, reproduces);
}

INSTANTIATE_TEST_SUITE_P(Defects, CrashTest, testing::ValuesIn(Defects()), testing::PrintToStringParamName());

TEST(FuzzCrashTest, FuzzLeavesATraceThatAProgramReplays) {
  const DefectiveApplication application(Defects().front());
  const std::string failure = lockstep::sim::Fuzz(application, {.seeds = 200, .jobs = 2}).failure;
  EXPECT_THAT(failure, AllOf(HasSubstr("NoCrashProp"), HasSubstr("too many tickets"), HasSubstr("DefectiveMachine"),
                             HasSubstr("{.start_seed = ")));
  const size_t begin = failure.find("Trace:  ") + std::string_view("Trace:  ").size();
  const std::filesystem::path trace = failure.substr(begin, failure.find(" (", begin) - begin);
  EXPECT_EQ(RunProgram(application, {"replay", trace}).status, 1);
  std::filesystem::remove(trace);
  std::filesystem::remove(trace.parent_path());
}

class DrawsForever final : public TicketApplication {
  Operation Draw(lockstep::sim::Choices& choices) override {
    while (choices.Below(2) != 2) {
    }
    return Operation::Command("open");
  }
};

TEST(FuzzCrashTest, AnEndlessLoopInTheWorkload) {
  EXPECT_THAT(lockstep::sim::Fuzz(DrawsForever(), {.seeds = 1, .output = FreshDirectory("draws")}).failure,
              HasSubstr("Draw hangs"));
}

TEST(FuzzCrashTest, AFailedExpectationInTheMachineFailsTheSeed) {
  const DefectiveApplication application(
      {.function = "Apply", .strike = [] { EXPECT_TRUE(testing::Test::HasFailure()) << "This failure is intended."; }});
  EXPECT_THAT(lockstep::sim::Fuzz(application, {.seeds = 20, .jobs = 1, .output = FreshDirectory("expect")}).failure,
              HasSubstr("TestExpectationsProp"));
}

TEST(FuzzCrashTest, ABadTimeoutIsRefused) {
  EXPECT_EQ(RunProgram(TicketApplication(), {"fuzz", "--call-timeout=soon"}).status, 2);
  EXPECT_THAT(RunProgram(TicketApplication(), {"fuzz", "--help"}).text, HasSubstr("--in-process"));
}

}  // namespace
