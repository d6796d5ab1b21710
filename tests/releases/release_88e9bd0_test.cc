// This program uses only what commit 88e9bd0 offered. Do not adapt it to later changes.
#include <gtest/gtest.h>

#include "tests/releases/headers_88e9bd0.h"

using namespace lockstep;           // NOLINT(google-build-using-namespace)
using namespace lockstep::runtime;  // NOLINT(google-build-using-namespace)

namespace {

constexpr int64_t kTimeoutMicros = 50'000'000;

static_assert(std::is_base_of_v<DataStore, FileDataStore> && std::is_base_of_v<LogStore, DataLog>);
static_assert(std::is_base_of_v<LogStore, WriteAheadLog> && std::is_base_of_v<SnapshotStore, FileSnapshotStore>);
static_assert(std::is_base_of_v<MessageSender, Peers> && std::is_base_of_v<StateMachine, KvMachine>);

TEST(FirstReleaseTest, ANodeAnswersAProgramThatUsesBothNamespaces) {
  NodeOptions options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = testing::TempDir() + "/node";
  options.segment_bytes = 1 << 20;
  options.founding.emplace().voters.insert(options.id);
  MapMachine machine;
  const auto node = NodeThread::Start(options, machine, nullptr).value();
  Answer answer{absl::UnavailableError("not asked yet"), effect::Reason::kNone, kNoNode, 0, ""};
  for (int attempt = 0; attempt < 5000 && !answer.status.ok(); ++attempt) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    answer = node->Propose("color=red", kTimeoutMicros);
  }
  EXPECT_GT(answer.index, 0U);
  EXPECT_EQ(node->Read("color", ReadLevel::kLinearizable, kTimeoutMicros).reply, "red");
}

}  // namespace
