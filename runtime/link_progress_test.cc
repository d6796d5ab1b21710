#include "runtime/link_progress.h"

#include <gtest/gtest.h>

namespace lockstep::runtime {
namespace {

// A connection is dead after 4 silent ticks.
class LinkProgressTest : public testing::Test {
 protected:
  void Connect(int round_trip_ticks = 0) {
    progress_.OnConnecting();
    progress_.OnHandshakeSent();
    for (int tick = 0; tick < round_trip_ticks; ++tick) ASSERT_TRUE(Tick());
    progress_.OnUp();
  }
  bool Tick() {
    const bool is_alive = progress_.Tick(/*unsent_bytes=*/0).ok();
    progress_.TakePing();
    return is_alive;
  }
  int CountSilentTicks() {
    int ticks = 0;
    while (ticks < 1000 && Tick()) ++ticks;
    return ticks;
  }

  LinkProgress progress_{{.ping_micros = 10, .silence_micros = 40, .connect_micros = 200}};
};

TEST_F(LinkProgressTest, DataMayTakeAnyTimeWhileTheOtherSideReportsProgress) {
  Connect();
  progress_.OnSent(1 << 20);
  for (int tick = 0; tick < 10'000; ++tick) {
    ASSERT_TRUE(Tick());
    if (tick % 3 == 0) progress_.OnHeard();
  }
  EXPECT_TRUE(progress_.is_backlogged());
  EXPECT_TRUE(progress_.OnEcho());
  EXPECT_EQ(progress_.unconfirmed_bytes(), 0U);
  EXPECT_EQ(CountSilentTicks(), 4);
}

TEST_F(LinkProgressTest, ALongLinkGetsTwoRoundTripsUntilItIsShortAgain) {
  Connect(/*round_trip_ticks=*/9);
  EXPECT_EQ(CountSilentTicks(), 4 + 2 * 9);
  Connect(/*round_trip_ticks=*/9);
  ASSERT_TRUE(Tick());
  progress_.OnEcho();
  EXPECT_EQ(CountSilentTicks(), 4);
}

TEST_F(LinkProgressTest, AHandshakeGetsTwiceTheTimeOfConnectingMore) {
  progress_.OnConnecting();
  for (int tick = 0; tick < 5; ++tick) ASSERT_TRUE(Tick());
  progress_.OnHandshakeSent(/*earlier_micros=*/300);
  EXPECT_EQ(CountSilentTicks(), 19 + 2 * (5 + 30));
  progress_.OnConnecting();
  EXPECT_EQ(CountSilentTicks(), 19);
}

}  // namespace
}  // namespace lockstep::runtime
