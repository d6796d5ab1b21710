// This program uses only what commit 77c0248 offered. Do not adapt it to later changes.
#include <gtest/gtest.h>

#include "tests/releases/headers_77c0248.h"

namespace {

constexpr int64_t kTimeoutMicros = 50'000'000;

TEST(ThirdReleaseTest, ANodesAnswerConvertsToAClients) {
  lockstep::NodeOptions options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = testing::TempDir() + "/node";
  options.segment_bytes = 1 << 20;
  options.founding.emplace().voters.insert(options.id);
  lockstep::runtime::MapMachine machine;
  const auto node = lockstep::NodeThread::Start(options, machine, nullptr).value();
  ASSERT_TRUE(node->WaitUntilReady(kTimeoutMicros).ok());
  const lockstep::Answer answer = node->Propose("color=red", kTimeoutMicros);
  EXPECT_TRUE(answer.done()) << answer.why;
  std::future<lockstep::Answer> read = node->ReadAsync("color", lockstep::ReadLevel::kLinearizable, kTimeoutMicros);
  EXPECT_EQ(read.get().reply, "red");
}

TEST(ThirdReleaseTest, TheServerIsEmbedded) {
  auto server = lockstep::kv::Server::Start({.data_dir = testing::TempDir() + "/server"}).value();
  ASSERT_TRUE(server->client().Put("color", "red").ok());
  EXPECT_EQ(server->client().Get("color")->record->value, "red");
}

}  // namespace
