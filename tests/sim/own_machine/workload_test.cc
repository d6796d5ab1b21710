// Tests the simulator's interface for user applications: a workload generator sees the replies to earlier operations,
// and a reference model sees each command's log index and timestamp.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/own_machine/manual.h"

namespace {

using lockstep::sim::CompletedOperation;
using lockstep::sim::Fuzz;
using lockstep::sim::Passes;

using Tally = std::map<std::string, int>;

// Each client closes the ticket that it has just opened, so no `close` may ever find its ticket unknown.
class ClosesItsOwn final : public TicketApplication {
 public:
  explicit ClosesItsOwn(Tally& tally) : tally_(&tally) {}

  Operation Draw(lockstep::sim::Choices&) override {
    const std::string& id = tickets_[drawing_client()];
    return Operation::Command(id.empty() ? "open" : "close " + id);
  }
  void OnOperationCompleted(const CompletedOperation& completed) override {
    const bool opens = completed.operation.bytes == "open";
    if (completed.outcome == CompletedOperation::Outcome::kRefused) {
      ++(*tally_)["refused"];
      return;
    }
    tickets_[completed.client] = opens ? completed.reply : "";
    ++(*tally_)[!completed.ok() ? "in doubt" : opens ? "opened" : completed.reply];
  }

 private:
  Tally* tally_;
  std::map<uint32_t, std::string> tickets_;
};

TEST(WorkloadTest, AClientUsesTheReplyToItsLastOperation) {
  Tally tally;
  EXPECT_THAT(Fuzz(ClosesItsOwn(tally), {.seeds = 20, .jobs = 1, .in_process = true}), Passes());
  EXPECT_GT(tally["closed"], 100);
  EXPECT_GT(tally["refused"], 0);
  EXPECT_GT(tally["in doubt"], 0);
  EXPECT_EQ(tally["unknown"], 0);
}

// ClockMachine replies with the index and the time of each command.
class ClockMachine final : public TicketMachine {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    for (const lockstep::Command& command : commands) {
      replies.push_back(std::to_string(command.index) + " " + std::to_string(command.log_millis));
    }
  }
};

class ClockApplication final : public lockstep::sim::ModelledApplication {
 public:
  explicit ClockApplication(bool knows_time) : model_{knows_time} {}
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override { return std::make_unique<ClockMachine>(); }
  lockstep::sim::Model MakeModel() override { return model_; }
  Operation Draw(lockstep::sim::Choices&) override { return Operation::Command("now"); }

 private:
  struct ClockModel {
    bool knows_time = false;
    std::string Apply(const Operation& operation) const {
      return std::to_string(operation.index) + " " + std::to_string(knows_time ? operation.log_millis : 0);
    }
  };
  ClockModel model_;
};

TEST(WorkloadTest, TheModelAndAllReplicasGetTheSameLogTime) {
  EXPECT_THAT(Fuzz(ClockApplication(true), {.seeds = 20}), Passes());
  EXPECT_THAT(Fuzz(ClockApplication(false), {.seeds = 20, .output = testing::TempDir()}).failure,
              testing::HasSubstr("ModelAgreesProp"));
}

}  // namespace
