// Tests the event loop with a clock that stalls or jumps across a suspend, and with waits that end early.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/posix/event_loop.h"
#include "sim/choices.h"
#include "tests/runtime/kernel/kernel_faults.h"

namespace lockstep::tests {
namespace {

// SuspendingMachine simulates a computer that is suspended at random times without notice.
class SuspendingMachine final : public runtime::FaultyCalls {
 public:
  SuspendingMachine(sim::Choices& choices, Decide decide) : FaultyCalls(std::move(decide)), choices_(choices) {}

  int ClockGetTime(clockid_t clock, timespec* time) override {
    // Two consecutive clock readings may be equal, or up to 5 s apart as if the computer had been suspended.
    if (choices_.Below(4) == 0) micros_ += static_cast<int64_t>(choices_.Below(30));
    if (choices_.Below(200) == 0) micros_ += static_cast<int64_t>(choices_.Below(5'000'000));
    *time = {static_cast<time_t>(micros_ / 1'000'000), (micros_ % 1'000'000) * 1000};
    return clock == CLOCK_BOOTTIME || clock == CLOCK_REALTIME ? 0 : -1;
  }
  int TimerFdSetTime(int fd, int /*flags*/, const itimerspec* setting, itimerspec* /*previous*/) override {
    timer_fd_ = fd;
    expiry_micros_ = micros_ + setting->it_value.tv_sec * 1'000'000 + setting->it_value.tv_nsec / 1000;
    return 0;
  }
  // Simulates a wait for the timer, which expires on time, early, or much too late.
  int EpollWait(int epoll_fd, epoll_event* events, int events_max, int timeout_millis) override {
    const int count = FaultyCalls::EpollWait(epoll_fd, events, events_max, 0);
    if (count != 0 || timeout_millis == 0) return count;
    if (!expiry_micros_.has_value()) throw std::logic_error("the loop waits forever, because its timer is not set");
    const int64_t asked = std::max<int64_t>(0, *std::exchange(expiry_micros_, std::nullopt) - micros_);
    const uint64_t how = choices_.Below(8);
    micros_ += how == 0 ? asked / 2 : how == 1 ? 3 * asked : asked;
    events[0] = {.events = EPOLLIN, .data = {.fd = timer_fd_}};
    return 1;
  }
  int64_t micros() const { return micros_; }

 private:
  sim::Choices& choices_;
  int64_t micros_ = 1'000'000;
  int timer_fd_ = -1;
  std::optional<int64_t> expiry_micros_;
};

TEST(TimeCampaignTest, TimersNeverEndEarlyNorOutOfOrderNorTwice) {
  const std::vector<CallFault> interruptions = {{{"epoll_wait"}, {EINTR}, 300'000, 1}};
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    sim::Choices choices = sim::Choices::Seeded(seed);
    KernelFaults faults(seed, interruptions);
    SuspendingMachine machine(choices,
                              [&faults](std::string_view call, const std::string& path) { return faults(call, path); });
    runtime::EventLoop loop(machine);
    std::vector<int64_t> ended;  // Lists when each timer was due, in the order in which the timers fired.
    std::map<int, int> runs;
    int64_t last_seen = 0;
    constexpr int kTimers = 60;
    int left = kTimers;
    for (int i = 0; i < kTimers; ++i) {
      const auto delay = static_cast<int64_t>(choices.Below(choices.Below(3) == 0 ? 100 : 2'000'000));
      const int64_t due = machine.micros() + delay;
      const bool cancelled = choices.Below(5) == 0;
      const runtime::TaskId id = loop.RunAfter(delay, [&, i, due] {
        EXPECT_GE(machine.micros(), due);
        EXPECT_EQ(++runs[i], 1);
        const int64_t now = loop.ReadMonotonic().micros;
        EXPECT_GE(now, last_seen) << "time went back";
        last_seen = now;
        ended.push_back(due);
        if (--left == 0) loop.Stop();
      });
      if (cancelled && left > 1) {
        loop.Cancel(id);
        --left;
      }
    }
    loop.Run();
    EXPECT_EQ(left, 0);
    // Timers fire in order, with a tolerance because the clock may have moved while they were being set.
    for (size_t i = 1; i < ended.size(); ++i) EXPECT_LE(ended[i - 1], ended[i] + 5'100'000);
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace lockstep::tests
