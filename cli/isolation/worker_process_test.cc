#include "cli/isolation/worker_process.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace lockstep::cli {
namespace {

using ::testing::HasSubstr;

TEST(WorkerProcessTest, TheCallerGetsEveryByteOfAKilledWorker) {
  for (const size_t size : {0, 1, 32 << 10, (32 << 10) + 1, 1'000'003}) {
    std::string sent, received;
    for (size_t i = 0; i < size; ++i) sent.push_back(static_cast<char>(i % 251));
    const auto work = [&](WorkerChannel& channel) {
      for (size_t at = 0; at < size; at += 1000) channel.Send(std::string_view(sent).substr(at, 1000));
      channel.note()[0] = 'x';
      raise(SIGKILL);
    };
    const auto end = RunInWorker({}, work, [&](std::string_view bytes) { received += bytes; });
    ASSERT_TRUE(end.ok());
    EXPECT_EQ(end->kind, WorkerEnd::Kind::kCrashed);
    EXPECT_THAT(end->crash, HasSubstr("SIGKILL"));
    EXPECT_EQ(end->note[0], 'x');
    EXPECT_TRUE(received == sent) << size;
  }
}

TEST(WorkerProcessTest, ASignalToTheWholeJobIsNoCrash) {
  const auto work = [](WorkerChannel&) {
    for (const int signal : {SIGTERM, SIGTERM, SIGINT, SIGINT}) raise(signal);
  };
  const auto end = RunInWorker({}, work, [](std::string_view) {});
  ASSERT_TRUE(end.ok());
  EXPECT_EQ(end->kind, WorkerEnd::Kind::kReturned);
}

TEST(WorkerProcessTest, AWorkerThatPrintsForeverIsStalledAndItsOutputIsBounded) {
  const auto work = [](WorkerChannel&) {
    while (std::fputs("still here, and still printing\n", stderr) >= 0) {
    }
  };
  const auto end = RunInWorker({.stall_seconds = 0.2}, work, [](std::string_view) {});
  ASSERT_TRUE(end.ok());
  EXPECT_EQ(end->kind, WorkerEnd::Kind::kStalled);
  EXPECT_THAT(end->output, HasSubstr("still here"));
  EXPECT_LE(end->output.size(), 64u << 10);
}

TEST(WorkerProcessTest, WaitingForASlowCallerIsNoStall) {
  const std::string bytes(300'000, 'x');
  int pauses = 3;
  const auto receive = [&](std::string_view) {
    if (pauses-- > 0) usleep(200'000);
  };
  const auto end = RunInWorker(
      {.stall_seconds = 0.3}, [&](WorkerChannel& channel) { channel.Send(bytes); }, receive);
  ASSERT_TRUE(end.ok());
  EXPECT_EQ(end->kind, WorkerEnd::Kind::kReturned);
}

}  // namespace
}  // namespace lockstep::cli
