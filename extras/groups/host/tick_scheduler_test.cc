#include "extras/groups/host/tick_scheduler.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <vector>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"

namespace lockstep::runtime {
namespace {

TEST(TickSchedulerTest, RunsEachTaskThatIsNotCancelledOnceAtItsTick) {
  constexpr int64_t kTick = 100;
  MemoryClock clock;
  MemoryEntropy entropy(7);
  TickScheduler ticks(clock, clock, kTick);
  std::vector<TaskId> ids;
  std::map<size_t, int64_t> pending;  // Maps each pending task to the time at which it must run.
  for (size_t task = 0; task < 5000; ++task) {
    const int64_t delay = entropy.DrawBetween(0, 9) == 0 ? 0 : entropy.DrawBetween(1, 1000);
    pending[task] = delay == 0 ? clock.now_micros() : (clock.now_micros() + delay + kTick - 1) / kTick * kTick;
    ids.push_back(ticks.RunAfter(delay, [&, task] {
      ASSERT_TRUE(pending.contains(task));
      EXPECT_EQ(clock.now_micros(), pending[task]);
      pending.erase(task);
    }));
    // The task to cancel may have run already, and the scheduler may have reused its storage for another task.
    const size_t victim = task - std::min<size_t>(task, static_cast<size_t>(entropy.DrawBetween(0, 200)));
    ticks.Cancel(ids[victim]);
    pending.erase(victim);
    clock.Advance(entropy.DrawBetween(0, 10));
  }
  clock.Advance(2000);
  EXPECT_TRUE(pending.empty());
}

TEST(TickSchedulerTest, AlignedTasksOfOnePeriodTakeOneWakeUpInTheirOrder) {
  MemoryClock clock;
  TickScheduler ticks(clock, clock, 10);
  const int64_t start = clock.now_micros();
  std::vector<int> order;
  for (int task = 0; task < 3; ++task) {
    ticks.aligned().RunAfter(1000, [&order, task] { order.push_back(task); });
    clock.Advance(300);
  }
  EXPECT_TRUE(order.empty());
  ASSERT_TRUE(clock.RunNext());
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2}));
  EXPECT_EQ(clock.now_micros(), start + 1000);
  EXPECT_FALSE(clock.RunNext());
}

TEST(TickSchedulerTest, ATaskMayCancelAnotherOfItsTickOrDestroyTheScheduler) {
  MemoryClock clock;
  auto ticks = std::make_unique<TickScheduler>(clock, clock, 100);
  TaskId second = 0;
  ticks->RunAfter(10, [&] { ticks->Cancel(second); });
  second = ticks->RunAfter(10, [] { FAIL(); });
  ticks->RunAfter(10, [&] { ticks.reset(); });
  ticks->RunAfter(10, [] { FAIL(); });
  clock.Advance(1000);
  EXPECT_EQ(ticks, nullptr);
}

}  // namespace
}  // namespace lockstep::runtime
