#include "sim/entry_timer.h"

#include <gtest/gtest.h>

#include "core/state.h"

namespace lockstep::sim {
namespace {

TEST(EntryTimerTest, ASlowWriteCountsWhileLaterOnesAreStillPending) {
  State state;
  state.storage.pending_vote_write = 1;
  EntryTimer timer;
  timer.Observe(0, state);
  timer.Observe(400, state);
  EXPECT_EQ(timer.entry_micros(), 0);
  state.storage.durable_index = 1;
  timer.Observe(500, state);
  EXPECT_EQ(timer.entry_micros(), 2 * 500);
}

}  // namespace
}  // namespace lockstep::sim
