#include "sim/stream_replay.h"

#include <vector>

#include "gtest/gtest.h"

namespace lockstep::sim {
namespace {

constexpr DrawStream kLink{.kind = StreamKind::kLink, .id = 1};
constexpr DrawStream kCrashes{.kind = StreamKind::kNemesis, .fault = 3};
const std::vector<LabelledDraw> kDraws = {
    {{kLink, 10}, 100, 1}, {{kLink, 10}, 100, 2}, {{kCrashes, 15}, 100, 99}, {{kLink, 20}, 100, 3}};

TEST(StreamReplayTest, NewDrawsShiftNothing) {
  StreamReplay replay(kDraws, 0);
  EXPECT_EQ(replay.ChooseFor({kLink, 5}, 100), 0u);
  EXPECT_EQ(replay.ChooseFor({kLink, 10}, 7), 0u);
  EXPECT_EQ(replay.ChooseFor({kCrashes, 10}, 100), 0u);
  for (const LabelledDraw& draw : kDraws) EXPECT_EQ(replay.ChooseFor(draw.label, draw.bound), draw.value);
  EXPECT_EQ(replay.ChooseFor({kCrashes, 1000}, 100), 0u);
}

TEST(StreamReplayTest, AnOmittedDrawShiftsNothing) {
  StreamReplay replay(kDraws, 0);
  EXPECT_EQ(replay.ChooseFor({kLink, 10}, 100), 1u);
  EXPECT_EQ(replay.ChooseFor({kLink, 21}, 100), 3u);
}

TEST(StreamReplayTest, LateAndEarlyDrawsKeepTheirOrder) {
  StreamReplay late(kDraws, 0), early(kDraws, 1);
  for (const LabelledDraw& draw : kDraws) {
    EXPECT_EQ(late.ChooseFor({draw.label.stream, draw.label.time_micros + 50}, draw.bound), draw.value);
    EXPECT_EQ(early.ChooseFor({draw.label.stream, draw.label.time_micros - 3}, draw.bound), draw.value);
  }
}

TEST(StreamReplayTest, AStreamSurvivesPacking) {
  const DrawStream stream{StreamKind::kLink, 255, 65535};
  EXPECT_EQ(DrawStream::Unpack(stream.Pack()), stream);
}

}  // namespace
}  // namespace lockstep::sim
