#include "server/etcd/service/slice_scheduler.h"

#include <gtest/gtest.h>

#include <memory>

#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

class SliceSchedulerTest : public testing::Test {
 protected:
  // Starts a request on the current store that would take a thousand time slices.
  void BeginLongWork() {
    turns.Later([this, &work = machine.state()->work(),
                 left = 1000 * kvsm::Work::kSliceDefault](const kvsm::Slice& slice) mutable {
      ++slices;
      for (; left > 0 && !slice.is_over(); --left) work.Spend(1);
      return left > 0;
    });
  }
  // Returns the length of the pause before the next time slice.
  int64_t NextPause() {
    const int64_t begun = clock.now_micros();
    EXPECT_TRUE(clock.RunUntil([this, before = slices] { return slices > before; }));
    return clock.now_micros() - begun;
  }

  runtime::MemoryClock clock;
  KvMachine machine;
  SliceScheduler turns{clock, machine};
  int slices = 0;
};

TEST_F(SliceSchedulerTest, LongWorkPausesOnlyWhileOthersAreServed) {
  BeginLongWork();
  for (int i = 0; i < 30; ++i) {
    turns.Now();
    EXPECT_EQ(NextPause(), i < SliceScheduler::kLongSlices ? 0 : 1000) << i;
  }
  for (int i = 0; i < 10; ++i) NextPause();
  EXPECT_EQ(NextPause(), 0);
}

TEST_F(SliceSchedulerTest, ShortWorkDoesNotWaitForAPause) {
  BeginLongWork();
  for (int i = 0; i < SliceScheduler::kLongSlices; ++i) NextPause();
  turns.Now();
  ASSERT_GT(NextPause(), 0);
  bool is_done = false;
  turns.Later([&is_done](const kvsm::Slice&) {
    is_done = true;
    return false;
  });
  clock.Advance(0);
  EXPECT_TRUE(is_done);
}

TEST_F(SliceSchedulerTest, WorkOnAStateThatASnapshotHasReplacedContinuesInSlices) {
  BeginLongWork();
  ASSERT_TRUE(machine.Restore(*machine.Freeze()).ok());
  machine.OnRestored();
  clock.RunUntil([this] { return turns.waiting() == 0; });
  EXPECT_EQ(slices, 1000);
}

}  // namespace
}  // namespace lockstep::server
