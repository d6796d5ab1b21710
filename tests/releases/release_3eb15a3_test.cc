// This program uses only what commit 3eb15a3 offered. Do not adapt it to later changes.
#include <gtest/gtest.h>

#include "tests/releases/headers_3eb15a3.h"

namespace {

constexpr int64_t kTimeoutMicros = 50'000'000;

TEST(SecondReleaseTest, AClientCallsANode) {
  lockstep::NodeOptions options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = testing::TempDir() + "/node";
  options.segment_bytes = 1 << 20;
  options.founding.emplace().voters.insert(options.id);
  lockstep::runtime::MapMachine map;
  lockstep::runtime::SessionMachine machine(map);
  const auto node = lockstep::NodeThread::Start(options, machine, nullptr).value();
  ASSERT_TRUE(node->ServeClients("127.0.0.1:0").ok());
  std::string address;
  node->Run([&address](lockstep::Node& inner) { address = inner.client_address(); });
  lockstep::ClientOptions patient;
  patient.patience_micros = kTimeoutMicros;
  lockstep::Client client({address}, patient);
  lockstep::Answer answer{lockstep::Outcome::kRefused, absl::UnavailableError("not asked yet"), ""};
  answer = client.Propose("color=red");
  EXPECT_TRUE(answer.done()) << answer.why;
  const auto [outcome, why, reply] = client.Read("color");
  EXPECT_EQ(reply, "red") << why;
}

}  // namespace
