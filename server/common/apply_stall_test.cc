#include "server/common/apply_stall.h"

#include <gtest/gtest.h>

#include <string>

#include "core/start.h"

namespace lockstep::server {
namespace {

constexpr int64_t kPatienceMicros = 1000;

// BusyFollower has a page of committed entries, of which the core's state shows none as applied.
class BusyFollower final : public runtime::Consensus {
 public:
  BusyFollower() {
    state_.id = {1};
    state_.log = Founding({.voters = {{1}, {2}, {3}}}).log;
  }

  // Lets the patience pass, during which the state machine applies `entries` more, and `slices` of a long command.
  bool IsStalledAfterApplying(Index entries, uint64_t slices = 0) {
    headway_.apply_delay_micros += kPatienceMicros;
    headway_.applied_index += entries;
    stall_.Poll(*this, kPatienceMicros, slices_ += slices);
    return stall_.is_stalled();
  }

 private:
  absl::StatusOr<RequestId> Propose(runtime::SharedBytes, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> Read(std::string, ReadLevel, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange&, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId, runtime::AnswerDone) override {
    return absl::UnimplementedError("");
  }
  runtime::Headway headway() const override { return headway_; }
  const State& state() const override { return state_; }

  State state_;
  runtime::Headway headway_;
  uint64_t slices_ = 0;
  ApplyStall stall_{kPatienceMicros};
};

TEST(ApplyStallTest, ProgressWithinAPageOfEntriesIsNoStall) {
  BusyFollower node;
  EXPECT_FALSE(node.IsStalledAfterApplying(1));
  EXPECT_FALSE(node.IsStalledAfterApplying(1));
  EXPECT_TRUE(node.IsStalledAfterApplying(0));
  EXPECT_FALSE(node.IsStalledAfterApplying(1));
}

TEST(ApplyStallTest, ALongCommandIsAStallOnlyIfItStandsStill) {
  BusyFollower node;
  EXPECT_FALSE(node.IsStalledAfterApplying(0, 1));
  EXPECT_FALSE(node.IsStalledAfterApplying(0, 1));
  EXPECT_TRUE(node.IsStalledAfterApplying(0, 0));
}

}  // namespace
}  // namespace lockstep::server
