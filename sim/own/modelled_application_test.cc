#include "sim/own/modelled_application.h"

#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "runtime/snapshot_source.h"
#include "sim/observer.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

// Mistake selects the bug that a counter has.
enum class Mistake {
  kNone,
  kRepliesLate,    // The reply is the previous value.
  kRepliesByNode,  // The reply sometimes differs between nodes.
  kCountsByNode,   // The reply is right, but the state differs between nodes.
  kForgets,        // A restored counter begins at 0.
  kLooksUpLate,    // Queries see the value from before the last command.
  kTwoReplies,     // One command gets two replies.
  kThrows,
};

// The command "+" adds one and replies with the new value. Every query returns the value.
class Counter final : public runtime::StateMachine {
 public:
  explicit Counter(Mistake mistake, int machine) : mistake_(mistake), machine_(machine) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      EXPECT_EQ(command.bytes, "+");
      before_ = number_++;
      const bool strikes = number_ > 20;
      int reply = number_;
      if (mistake_ == Mistake::kRepliesLate && strikes) reply = before_;
      if (mistake_ == Mistake::kRepliesByNode && strikes && machine_ % 2 == 0) reply = -1;
      if (mistake_ == Mistake::kTwoReplies && strikes) replies.emplace_back("");
      if (mistake_ == Mistake::kThrows && strikes) throw std::out_of_range("20 is the limit");
      replies.push_back(std::to_string(reply));
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view question) override {
    if (question != "?") return absl::InvalidArgumentError("no question");
    return std::to_string(mistake_ == Mistake::kLooksUpLate ? before_ : number_);
  }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    const bool lies = mistake_ == Mistake::kCountsByNode && number_ > 20 && machine_ % 2 == 0;
    return std::make_unique<runtime::TextSource>(std::to_string(number_ + (lies ? 1 : 0)));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const auto bytes = runtime::ReadToEnd(source);
    if (!bytes.ok()) return bytes.status();
    number_ = mistake_ == Mistake::kForgets ? 0 : std::stoi(*bytes);
    before_ = number_;
    return absl::OkStatus();
  }
  int number() const { return number_; }

 private:
  const Mistake mistake_;
  const int machine_;
  int number_ = 0;
  int before_ = 0;
};

struct CounterModel {
  int number = 0;
  std::string Apply(const Operation& operation) {
    if (operation.bytes == "!") return "INVALID_ARGUMENT: no question";
    return std::to_string(operation.is_question ? number : ++number);
  }
};

class CounterApplication : public ModelledApplication {
 public:
  explicit CounterApplication(Mistake mistake = Mistake::kNone) : mistake_(mistake) {}
  std::unique_ptr<runtime::StateMachine> MakeMachine() override {
    return std::make_unique<Counter>(mistake_, machines_++);
  }
  Model MakeModel() override { return CounterModel(); }
  Operation Draw(Choices& choices) override {
    switch (choices.Below(5)) {
      case 0:
      case 1:
        return Operation::Command("+");
      case 2:
        return Operation::Question("!");
      default:
        return Operation::Question("?");
    }
  }

 private:
  const Mistake mistake_;
  int machines_ = 0;
};

RunResult RunSeed(const Runner& run, uint64_t seed, Observer* observer = nullptr) {
  Choices choices = Choices::Seeded(seed);
  return run(DrawScenario(seed, {.stack = Stack::kFull, .servers = {}, .faults = {}}), choices, observer, {});
}

// Returns "property: evidence" for the first failing seed, or an empty string if all pass.
std::string FirstFailure(const Runner& run, uint64_t seeds = 300) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const RunResult result = RunSeed(run, seed);
    if (result.violation.has_value()) return result.violation->property + ": " + result.violation->evidence;
  }
  return "";
}

TEST(ModelledApplicationTest, AMachineThatIsAsItsModelPasses) {
  EXPECT_EQ(FirstFailure(RunnerOf(CounterApplication()), 100), "");
}

TEST(ModelledApplicationTest, TheSameSeedIsTheSameRun) {
  const Runner run = RunnerOf(CounterApplication());
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    const RunResult a = RunSeed(run, seed), b = RunSeed(run, seed);
    EXPECT_EQ(a.digest, b.digest);
    EXPECT_GT(a.counters.operations_ok, 0u);
    EXPECT_EQ(a.history, HistoryVerdict::kLinearizable);
  }
}

TEST(ModelledApplicationTest, EachMistakeIsFoundAndNamed) {
  const std::vector<std::pair<Mistake, std::string>> mistakes = {
      {Mistake::kRepliesLate, "ModelAgreesProp: the machine replied '20' to '+' at "},
      {Mistake::kLooksUpLate, "Linearizability: client "},
      {Mistake::kTwoReplies, "OneReplyEachProp: Apply added "},
      {Mistake::kThrows, "UncaughtException: 20 is the limit"},
      {Mistake::kCountsByNode, "StatesAgreeProp: has a different state "},
  };
  for (const auto& [mistake, found] : mistakes) {
    const std::string failure = FirstFailure(RunnerOf(CounterApplication(mistake)));
    EXPECT_TRUE(failure.starts_with(found)) << "not " << found << ", but " << failure;
  }
  EXPECT_NE(FirstFailure(RunnerOf(CounterApplication(Mistake::kForgets))), "");
  EXPECT_NE(FirstFailure(RunnerOf(CounterApplication(Mistake::kRepliesByNode))), "");
}

class Limited final : public CounterApplication {
  std::string WrongWith(runtime::StateMachine& machine) override {
    return dynamic_cast<Counter&>(machine).number() > 30 ? "more than 30" : "";
  }
};

TEST(ModelledApplicationTest, AnInvariantOfTheirOwn) {
  EXPECT_EQ(FirstFailure(RunnerOf(Limited())), "MachineInvariant: more than 30");
}

class Asking final : public CounterApplication {
  Operation Draw(Choices&) override { return Operation::Question("?"); }
};

TEST(ModelledApplicationTest, ClientsThatOnlyAskAreRefused) {
  EXPECT_TRUE(FirstFailure(RunnerOf(Asking())).starts_with("DrawsCommandsProp: Draw gave 100 questions in a row"));
}

class Words final : public Observer {
 public:
  void OnClient(const ClientEvent& event) override {
    if (event.answer == Answer::kOk) done += std::string(event.words) + "\n";
  }
  std::string done;
};

TEST(ModelledApplicationTest, WhoLooksOnReadsWords) {
  Words words;
  for (uint64_t seed = 1; seed <= 10; ++seed) RunSeed(RunnerOf(CounterApplication()), seed, &words);
  EXPECT_NE(words.done.find("+: 1\n"), std::string::npos) << words.done;
  EXPECT_NE(words.done.find("!: INVALID_ARGUMENT: no question\n"), std::string::npos) << words.done;
}

}  // namespace
}  // namespace lockstep::sim
