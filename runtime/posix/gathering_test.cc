// Tests that small socket writes and requests for random bytes are batched into few system calls, that batching delays
// a write only briefly, and that one event loop iteration does a bounded amount of work.
#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "runtime/posix/event_loop.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/tcp_connection.h"

namespace lockstep::runtime {
namespace {

// CountedCalls uses the real kernel, but with a clock that only the test advances.
struct CountedCalls final : SystemCalls {
  int ClockGetTime(clockid_t /*clock*/, timespec* time) override {
    *time = {micros / 1'000'000, micros % 1'000'000 * 1000};
    return 0;
  }
  ssize_t SendMsg(int fd, const msghdr* message, int flags) override {
    ++sends;
    return SystemCalls::SendMsg(fd, message, flags);
  }
  ssize_t GetRandom(void* out, size_t bytes, unsigned flags) override {
    ++draws;
    return SystemCalls::GetRandom(out, bytes, flags);
  }
  int TimerFdSetTime(int fd, int flags, const itimerspec* setting, itimerspec* previous) override {
    timer_settings.push_back(setting->it_value.tv_sec * 1'000'000 + setting->it_value.tv_nsec / 1000);
    return SystemCalls::TimerFdSetTime(fd, flags, setting, previous);
  }

  int64_t micros = 1'000'000;
  std::vector<int64_t> timer_settings;  // These are in microseconds.
  int sends = 0;
  int draws = 0;
};

class GatheringTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets_.data()), 0);
    connection->Begin(sockets_[0], nullptr, [this](const absl::Status&) { loop.Stop(); });
    loop.Run();
  }
  void TearDown() override { close(sockets_[1]); }

  // Writes one letter in each of `turns` loop iterations, which take `micros` each, and then stops the loop.
  void WriteInIterations(int turns, int64_t micros) {
    loop.RunAfter(0, [this, turns, micros] {
      calls.micros += micros;
      connection->Write({SharedBytes("x")});
      if (turns == 1) return loop.Stop();
      WriteInIterations(turns - 1, micros);
    });
  }
  void Say(const std::string& bytes) const {
    ASSERT_EQ(write(sockets_[1], bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
  }
  std::string Arrived() const {
    std::array<char, 100> bytes{};
    const ssize_t count = read(sockets_[1], bytes.data(), bytes.size());
    return {bytes.data(), count < 0 ? 0 : static_cast<size_t>(count)};
  }

  CountedCalls calls;
  EventLoop loop{calls};
  std::unique_ptr<TcpConnection> connection = std::make_unique<TcpConnection>(loop, nullptr);

 private:
  std::array<int, 2> sockets_{};
};

TEST_F(GatheringTest, WritesOfShortIterationsAreBatched) {
  WriteInIterations(5, 10);
  loop.Run();
  EXPECT_EQ(Arrived(), "xxxxx");
  EXPECT_EQ(calls.sends, 1);
}

TEST_F(GatheringTest, ALoopThatStaysBusySendsAllTheSame) {
  WriteInIterations(20, EventLoop::kGatherMicros / 5);
  loop.Run();
  EXPECT_EQ(calls.sends, 4);
}

TEST_F(GatheringTest, NothingWaitsForASecondLongTurn) {
  WriteInIterations(3, 4'000);
  loop.Run();
  EXPECT_EQ(calls.sends, 3);
}

TEST_F(GatheringTest, AnIdleLoopSendsBeforeAnyTimeHasPassed) {
  connection->Write({SharedBytes("now")});
  loop.RunAfter(1, [] { ADD_FAILURE() << "the clock stands still"; });
  loop.RunWhenIdle([this] { loop.Stop(); });
  loop.Run();
  EXPECT_EQ(Arrived(), "now");
}

TEST_F(GatheringTest, ABusyLoopSetsItsTimerOnlyForAnEarlierTask) {
  constexpr int64_t kHourMicros = 3'600'000'000;
  calls.timer_settings.clear();
  const int ready = eventfd(1, EFD_NONBLOCK);
  int turns = 0;
  loop.RunAfter(kHourMicros, [] {});
  loop.Watch(ready, EPOLLIN, [&](uint32_t) {
    calls.micros += 10;
    loop.RunAfter(++turns == 90 ? 250 : kHourMicros, [] {});
    if (turns == 100) loop.Stop();
  });
  loop.Run();
  close(ready);
  EXPECT_EQ(calls.timer_settings, (std::vector<int64_t>{kHourMicros, 250}));
}

TEST_F(GatheringTest, PendingWritesAreSentBeforeClose) {
  connection->Write({SharedBytes("bye")});
  loop.RunAfter(0, [this] {
    connection.reset();
    loop.Stop();
  });
  loop.Run();
  EXPECT_EQ(Arrived(), "bye");
}

TEST_F(GatheringTest, VeryManyIdleTasksMakeNoLongTurn) {
  constexpr int kTasks = 10'000;
  int done = 0;
  for (int i = 0; i < kTasks; ++i) {
    loop.RunWhenIdle([this, &done, i] {
      calls.micros += 20;
      EXPECT_EQ(done++, i);
      if (done == kTasks) loop.Stop();
    });
  }
  loop.Run();
  EXPECT_EQ(loop.turns().long_count, 0U);
}

TEST_F(GatheringTest, AFloodOfQueuedTasksDelaysEachStepOfOtherWorkOnlyBriefly) {
  constexpr int kSteps = 20;
  std::vector<int> served(50);
  std::function<void(size_t)> flood = [&](size_t source) {
    calls.micros += 1000;
    ++served[source];
    loop.RunInTurn([&flood, source] { flood(source); });
  };
  for (size_t source = 0; source < served.size(); ++source) loop.RunInTurn([&flood, source] { flood(source); });
  std::function<void(int)> step = [&](int left) {
    if (left == 0) return loop.Stop();
    loop.RunAfter(0, [&step, left] { step(left - 1); });
  };
  step(kSteps);
  const int64_t begin = calls.micros;
  loop.Run();
  EXPECT_LE(calls.micros - begin, kSteps * 2000);
  EXPECT_EQ(std::ranges::max(served), 1);
}

TEST_F(GatheringTest, LongRequestsLeaveHalfOfTheTimeToTheWorkThatHasBegun) {
  constexpr int kSteps = 200;
  constexpr int64_t kStepMicros = 1000;
  std::function<void()> flood = [&] {
    calls.micros += 20'000;
    loop.RunInTurn(flood);
  };
  loop.RunInTurn(flood);
  std::function<void(int)> step = [&](int left) {
    calls.micros += kStepMicros;
    if (left == 0) return loop.Stop();
    loop.RunAfter(0, [&step, left] { step(left - 1); });
  };
  step(kSteps);
  const int64_t begin = calls.micros;
  loop.Run();
  EXPECT_GT(calls.micros - begin, 3 * kSteps * kStepMicros / 2);
  EXPECT_LT(calls.micros - begin, 3 * kSteps * kStepMicros);
}

TEST_F(GatheringTest, ManyBusyDescriptorsAndTasksMakeNoLongTurnAndNoneIsPassedOver) {
  constexpr size_t kBusy = 40;
  std::vector<int> fds;
  std::vector<int> served;
  for (size_t i = 0; i < kBusy; ++i) {
    const int fd = fds.emplace_back(eventfd(1, EFD_NONBLOCK));
    loop.RunAfter(0, [this] { calls.micros += 2'000; });
    loop.Watch(fd, EPOLLIN, [this, fd, &served](uint32_t) {
      calls.micros += 2'000;
      served.push_back(fd);
      if (served.size() == kBusy - 1) loop.Stop();
    });
  }
  // Stop watching a descriptor that is ready but whose callback has not run yet. The callback must then never run.
  loop.Post([this, &fds] { loop.Unwatch(fds[kBusy / 2]); });
  loop.Run();
  EXPECT_EQ(loop.turns().long_count, 0U);
  for (const int fd : fds) close(fd);
  fds.erase(fds.begin() + kBusy / 2);
  EXPECT_EQ(served, fds);
}

// Each of many clients always has 2 ms of work ready, in each of the loop's queues. An urgent message is read,
// handled and answered within a few turns all the same.
TEST_F(GatheringTest, UrgentWorkDoesNotWaitBehindABacklog) {
  constexpr int kClients = 500;
  std::vector<int> fds;
  std::function<void()> task = [&] {
    calls.micros += 2'000;
    loop.RunAfter(0, task);
  };
  std::function<void()> idle_task = [&] {
    calls.micros += 2'000;
    loop.RunWhenIdle(idle_task);
  };
  for (int i = 0; i < kClients; ++i) {
    loop.Watch(fds.emplace_back(eventfd(1, EFD_NONBLOCK)), EPOLLIN, [this](uint32_t) { calls.micros += 2'000; });
    loop.RunAfter(0, task);
    loop.RunWhenIdle(idle_task);
  }
  const int peer = fds.emplace_back(eventfd(0, EFD_NONBLOCK));
  const auto receive = [&](uint32_t) {
    eventfd_t count = 0;
    if (eventfd_read(peer, &count) != 0) return;
    loop.urgent().RunAfter(0, [this] { loop.RunWhenIdle([this] { loop.Stop(); }, /*is_urgent=*/true); });
  };
  loop.Watch(peer, EPOLLIN, receive, /*is_urgent=*/true);
  loop.urgent().RunAfter(10'000, [peer] { eventfd_write(peer, 1); });
  const int64_t begin = calls.micros;
  loop.Run();
  EXPECT_LE(calls.micros - begin, 4 * LoopTurns::kLongMicros);
  for (const int fd : fds) close(fd);
}

TEST_F(GatheringTest, WithoutABacklogUrgentTasksKeepTheirOrder) {
  std::string order;
  for (const char name : std::string("aBCdeF")) {
    Scheduler& scheduler = name < 'a' ? loop.urgent() : loop;
    const TaskId id = scheduler.RunAfter(0, [&order, name] { order += name; });
    if (name == 'C' || name == 'd') scheduler.Cancel(id);
  }
  loop.RunAfter(0, [this] { loop.Stop(); });
  loop.Run();
  EXPECT_EQ(order, "aBeF");
}

struct Reader final : ConnectionHandler {
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return space; }
  void OnBytes(size_t count) override { take(count); }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override { ADD_FAILURE() << why; }

  std::array<char, 100> space{};
  std::function<void(size_t)> take;
};

TEST_F(GatheringTest, AFloodOfRequestsOnOneConnectionMakesNoLongTurn) {
  size_t left = 20'000;
  Reader reader;
  reader.take = [&](size_t count) {
    calls.micros += 3'000;
    left -= count;
    if (left == 0) loop.Stop();
  };
  connection->SetHandler(reader);
  Say(std::string(left, 'x'));
  loop.Run();
  EXPECT_LE(loop.turns().longest_micros, 6'000);
  connection.reset();
}

TEST_F(GatheringTest, RandomNumbersAreFetchedTogetherAndGivenOnce) {
  PosixEntropy entropy(calls);
  std::set<uint64_t> drawn = {entropy.Draw()};
  PosixEntropy copy = entropy;
  for (int i = 0; i < 100; ++i) drawn.insert({entropy.Draw(), copy.Draw()});
  EXPECT_EQ(drawn.size(), 201U);
  EXPECT_EQ(calls.draws, 8);
}

}  // namespace
}  // namespace lockstep::runtime
