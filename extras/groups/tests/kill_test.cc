// Tests with real processes that SIGKILL loses no acknowledged command of any group, and applies none twice.
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/tests/host_process.h"
#include "gtest/gtest.h"
#include "lockstep/client.h"

namespace lockstep::tests {
namespace {

TEST(Kills, EveryAcknowledgedCommandCountsOnceInItsGroup) {
  constexpr uint64_t kGroups = 40;
  constexpr size_t kKills = 4;
  HostProcesses hosts({.directory = absl::StrCat(testing::TempDir(), "/kills-", getpid())});
  hosts.Ask(absl::StrCat("create ", kGroups));
  ASSERT_TRUE(hosts.AwaitLeaders(kGroups));
  ClientOptions options;
  options.default_timeout = std::chrono::minutes(2);
  Client client({hosts.client_address(0), hosts.client_address(1), hosts.client_address(2)}, options);
  for (size_t kill = 0; kill < kKills; ++kill) {
    // Each group gets a different number of commands, so that a command applied to the wrong group is detected.
    std::vector<std::future<Answer>> answers;
    for (uint64_t group = 1; group <= kGroups; ++group) {
      for (uint64_t i = 0; i < group; ++i) answers.push_back(client.group(group).ProposeAsync("count"));
    }
    answers.front().wait();
    const size_t victim = kill % HostProcesses::kCount;
    hosts.Kill(victim);
    for (std::future<Answer>& answer : answers) ASSERT_EQ(answer.get().why, absl::OkStatus());
    hosts.Start(victim);
  }
  for (size_t i = 0; i < HostProcesses::kCount; ++i) hosts.Kill(i);
  for (size_t i = 0; i < HostProcesses::kCount; ++i) hosts.Start(i);
  for (uint64_t group = 1; group <= kGroups; ++group) {
    EXPECT_EQ(client.group(group).Read("count").reply, std::to_string(kKills * group));
  }
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  lockstep::tests::RunHostIfChild(argc, argv);
  signal(SIGPIPE, SIG_IGN);
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
