// Tests that a command too large for the followers is rejected before it enters the log, and that every command within
// the size limit is replicated.
#include "runtime/driver/limits.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "runtime/driver/testing/memory_cluster.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kFrameBytes = FrameLimits{}.payload_bytes_max;

TEST(LimitsTest, OversizedCommandIsRefusedAndTheGroupContinues) {
  MemoryCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  const Answer refused = cluster.Propose(leader, std::string(kFrameBytes + 1, 'x'));
  EXPECT_EQ(refused.status.code(), absl::StatusCode::kInvalidArgument) << refused.status;
  EXPECT_EQ(cluster.Propose(leader, "a=1").status, absl::OkStatus());
  EXPECT_TRUE(cluster.AwaitAllApplied());
}

TEST(LimitsTest, ManyCommandsThatTogetherExceedAFrameArrive) {
  MemoryCluster cluster(3);
  cluster.frames.payload_bytes_max = 1000;
  cluster.options.requests.command_bytes_max = 1000;
  cluster.options.core.append_bytes_max = 1000;
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  int done = 0;
  for (int i = 0; i < 50; ++i) {
    std::string command = "key" + std::to_string(i) + "=";
    command.resize(i % 2 == 0 ? 1000 : 400, 'x');
    ASSERT_TRUE(cluster.driver(leader)
                    .Propose(SharedBytes(std::move(command)),
                             [&done](const Answer& answer) { done += answer.status.ok() ? 1 : 0; })
                    .ok());
  }
  EXPECT_FALSE(cluster.driver(leader).Propose(SharedBytes(std::string(1001, 'x')), nullptr).ok());
  EXPECT_TRUE(cluster.clock().RunUntil([&done] { return done == 50; }));
  EXPECT_TRUE(cluster.AwaitAllApplied());
  EXPECT_EQ(cluster.machine(leader % 3 + 1).map().size(), 50u);
}

TEST(LimitsTest, CommandLimitFollowsTheTransportLimits) {
  EXPECT_EQ(CommandBytesMax({}, {}), kFrameBytes);
  EXPECT_EQ(CommandBytesMax({}, {.send_bytes_max = 5000}), 5000u);
  EXPECT_EQ(CommandBytesMax({.requests = {.command_bytes_max = 7}}, {}), 7u);
}

TEST(LimitsTest, OptionsThatContradictEachOtherAreRefused) {
  const auto expect_refused = [](const std::function<void(DriverOptions&)>& change, const std::string& name) {
    DriverOptions options;
    EXPECT_EQ(ValidateLimits(options, {}), absl::OkStatus());
    change(options);
    const absl::Status status = ValidateLimits(options, {});
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << name;
    EXPECT_NE(status.message().find(name), absl::string_view::npos) << status;
  };
  expect_refused([](DriverOptions& o) { o.requests.command_bytes_max = kFrameBytes + 1; }, "command_bytes_max");
  expect_refused([](DriverOptions& o) { o.core.append_bytes_max = kFrameBytes + 1; }, "append_bytes_max");
  expect_refused([](DriverOptions& o) { o.core.append_entries_max = 1 << 20; }, "append_entries_max");
  expect_refused([](DriverOptions& o) { o.core.snapshot_chunk_bytes = kFrameBytes + 1; }, "snapshot_chunk_bytes");
  expect_refused([](DriverOptions& o) { o.core.uncommitted_bytes_max = uint64_t{4} << 30; }, "uncommitted_bytes_max");
  expect_refused([](DriverOptions& o) { o.core.inflight_bytes_max = uint64_t{4} << 30; }, "inflight_bytes_max");
  EXPECT_FALSE(ValidateLimits({.requests = {.command_bytes_max = 5001}}, {.send_bytes_max = 5000}).ok());
  // A node validates the size limits in its options when it starts.
  MemoryCluster cluster(1);
  cluster.options.core.append_bytes_max = kFrameBytes + 1;
  EXPECT_EQ(cluster.Start(1).code(), absl::StatusCode::kInvalidArgument);
}

TEST(LimitsTest, ConfigurationSizeIsLimited) {
  MemoryCluster cluster(1);
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ConfigurationChange change;
  for (uint32_t number = 2; number <= kMembersMax + 1; ++number) {
    change.members.push_back({ChangeKind::kAddLearner, {number, 0}});
  }
  const Answer answer = cluster.Await(
      [&](AnswerDone done) { return cluster.driver(leader).ChangeConfiguration(change, std::move(done)); });
  EXPECT_EQ(answer.status.code(), absl::StatusCode::kInvalidArgument) << answer.status;
}

}  // namespace
}  // namespace lockstep::runtime
