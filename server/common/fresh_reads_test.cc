// Which reads share a question, and that a question without an answer holds up nobody for long.
#include "server/common/fresh_reads.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

// Answers questions when it is told to.
class QuietConsensus final : public runtime::Consensus {
 public:
  absl::StatusOr<RequestId> Propose(runtime::SharedBytes, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> Read(std::string, ReadLevel, runtime::AnswerDone done) override {
    asked.push_back(std::move(done));
    return asked.size();
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange&, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  const State& state() const override { return state_; }

  std::vector<runtime::AnswerDone> asked;

 private:
  State state_;
};

class FreshReadsTest : public testing::Test {
 protected:
  FreshReadsTest() {
    reads.Attach(consensus);
    clock.Advance(100);
    consensus.asked.at(0)({});  // Its own, at the start.
  }
  void Await(const std::string& name) {
    reads.Await([this, name](const RpcStatus& status) { ended += name + (status.ok() ? " " : "! "); });
  }

  runtime::MemoryClock clock;
  QuietConsensus consensus;
  FreshReads reads{clock, clock, 7'000'000, [](RequestError) { return RpcStatus{RpcCode::kUnavailable, "failed"}; }};
  std::string ended;
};

TEST_F(FreshReadsTest, AReadOutlastsAPauseOfItsNode) {
  Await("a");
  clock.Advance(100);
  clock.Pass(20'000'000);
  clock.Advance(1'000'000);
  consensus.asked.at(1)({});
  EXPECT_EQ(ended, "a ");
}

TEST_F(FreshReadsTest, WhatComesWhileAQuestionIsUnderWaySharesTheNext) {
  Await("a");
  Await("b");
  clock.Advance(100);
  ASSERT_EQ(consensus.asked.size(), 2u);
  Await("c");
  clock.Advance(100);
  Await("d");
  clock.Advance(100);
  EXPECT_EQ(consensus.asked.size(), 2u) << "c and d wait";
  consensus.asked[1]({});
  EXPECT_EQ(ended, "a b ") << "an answer does for those that had come before its question";
  clock.Advance(100);
  ASSERT_EQ(consensus.asked.size(), 3u);
  consensus.asked[2]({});
  EXPECT_EQ(ended, "a b c d ");
  EXPECT_EQ(reads.waiting(), 0u);
}

TEST_F(FreshReadsTest, ReadsGatherBrieflyAfterABusyRound) {
  for (const char* name : {"a", "b", "c", "d"}) Await(name);
  clock.Advance(5'000);
  Await("e");
  consensus.asked.at(1)({});
  clock.Advance(200);
  Await("f");
  EXPECT_EQ(consensus.asked.size(), 2u);
  clock.Advance(101);
  ASSERT_EQ(consensus.asked.size(), 3u);

  clock.Advance(5'000);
  Await("g");
  consensus.asked[2]({});
  EXPECT_EQ(ended, "a b c d e f ");
  clock.Advance(1);
  EXPECT_EQ(consensus.asked.size(), 4u) << "A round with two reads is not busy.";
}

TEST_F(FreshReadsTest, AReadThatTheNodeNeverAnswersTimesOutOnce) {
  Await("a");
  clock.Advance(6'999'000);
  EXPECT_EQ(ended, "");
  clock.Advance(2'000);
  EXPECT_EQ(ended, "a! ");
  consensus.asked.at(1)({});
  EXPECT_EQ(ended, "a! ");
  EXPECT_EQ(reads.waiting(), 0u);
}

TEST_F(FreshReadsTest, AQuestionThatIsNotAnsweredHoldsUpNobodyForLong) {
  Await("a");
  clock.Advance(100);
  Await("b");
  clock.Advance(9'000);
  EXPECT_EQ(consensus.asked.size(), 2u);
  clock.Advance(2'000);
  ASSERT_EQ(consensus.asked.size(), 3u);
  consensus.asked[2]({});
  EXPECT_EQ(ended, "b ");
  consensus.asked[1]({});
  EXPECT_EQ(ended, "b a ");
}

TEST_F(FreshReadsTest, ARefusedQuestionIsAskedAgainAndTheNextGoesOn) {
  Await("a");
  clock.Advance(100);
  Await("b");
  consensus.asked.at(1)({absl::UnavailableError("no leader")});
  clock.Advance(100);
  ASSERT_EQ(consensus.asked.size(), 3u) << "b";
  clock.Advance(30'000);
  ASSERT_EQ(consensus.asked.size(), 4u) << "a again";
  consensus.asked[2]({});
  consensus.asked[3]({});
  EXPECT_EQ(ended, "b a ");
}

}  // namespace
}  // namespace lockstep::server
