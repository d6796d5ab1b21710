// Tests that the inode state machine passes in the simulator, and that the simulator finds typical bugs in
// variants of it.
#include <string>

#include "examples/inodes/inode_application.h"
#include "examples/inodes/mistakes.h"
#include "examples/inodes/mixed_application.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace inodes {
namespace {

using lockstep::sim::Fuzz;
using lockstep::sim::Passes;
using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::HasSubstr;

// Simulates the state machine with up to 2,000 seeds, and returns the description of the first failure.
template <typename Machine>
std::string FailureOf() {
  return Fuzz(With<Machine>(), {.seeds = 2000}).failure;
}

TEST(InodeFuzzTest, TheMachineIsRight) { EXPECT_THAT(Fuzz(InodeApplication(), {.seeds = 200}), Passes()); }

TEST(InodeFuzzTest, MembersMayDifferInWhereTheyKeepTheirInodes) {
  EXPECT_THAT(Fuzz(MixedApplication(), {.seeds = 60}), Passes());
}

TEST(InodeFuzzTest, AFieldForgottenInTheSnapshot) {
  EXPECT_THAT(FailureOf<ForgetsAField>(), HasSubstr("StatesAgreeProp"));
}

TEST(InodeFuzzTest, IterationOverAHashTable) {
  EXPECT_THAT(FailureOf<WritesInHashOrder>(), HasSubstr("StatesAgreeProp"));
}

TEST(InodeFuzzTest, TimeReadInApply) {
  EXPECT_THAT(FailureOf<ReadsTheClock>(),
              AnyOf(HasSubstr("ModelAgreesProp"), HasSubstr("RepliesAgreeProp"), HasSubstr("StatesAgreeProp")));
}

TEST(InodeFuzzTest, ARenameThatIsNotAtomic) {
  EXPECT_THAT(FailureOf<RenamesInTwoSteps>(), AnyOf(HasSubstr("ModelAgreesProp"), HasSubstr("Linearizability")));
}

// The stale answer shows only if the same query follows the snapshot before any command does.
class MostlyListing final : public With<AnswersFromBeforeTheSnapshot> {
 public:
  lockstep::sim::Operation Draw(lockstep::sim::Choices& choices) override {
    using lockstep::sim::Operation;
    if (choices.Below(4) != 3) return Operation::Question("/");
    return Operation::Command("create /" + std::to_string(choices.Below(100)));
  }
};

TEST(InodeFuzzTest, AnAnswerFromBeforeTheSnapshot) {
  EXPECT_THAT(Fuzz(MostlyListing(), {.seeds = 2000}).failure, HasSubstr("Linearizability"));
}

TEST(InodeFuzzTest, ASnapshotThatGoesOnChanging) { EXPECT_NE(FailureOf<FreezesNothing>(), ""); }

TEST(InodeFuzzTest, ASnapshotAddedToTheState) {
  EXPECT_THAT(FailureOf<KeepsTheOldState>(), HasSubstr("StatesAgreeProp"));
}

TEST(InodeFuzzTest, AQuestionThatChangesTheState) { EXPECT_NE(FailureOf<MakesWhatIsAskedFor>(), ""); }

// Client sessions store replies for deduplication, so replies are part of the replicated state too.
TEST(InodeFuzzTest, RepliesToOtherCommandsOfABatch) {
  EXPECT_THAT(FailureOf<TurnsRepliesRound>(),
              AnyOf(HasSubstr("ModelAgreesProp"), HasSubstr("RepliesAgreeProp"), HasSubstr("StatesAgreeProp")));
}

TEST(InodeFuzzTest, AnException) {
  EXPECT_THAT(FailureOf<Throws>(), AllOf(HasSubstr("UncaughtException"), HasSubstr("no such inode")));
}

}  // namespace
}  // namespace inodes
