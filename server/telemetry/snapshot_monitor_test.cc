#include "server/telemetry/snapshot_monitor.h"

#include <gtest/gtest.h>

#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

// Checks the log lines that an operator sees while a member joins.
class SnapshotMonitorTest : public testing::Test {
 protected:
  std::string Lines(int64_t now_micros, const Event& event, const std::vector<Effect>& effects) {
    EffectSink sink;
    for (const Effect& effect : effects) sink.Add(effect);
    lines.clear();
    watch.OnStep({.event = event, .now = {now_micros}}, sink);
    return lines;
  }
  effect::Send Chunk(uint64_t offset, uint64_t total_bytes) const {
    return {{{1, 0}, {2, 0}, 1, InstallSnapshot{{5, 1}, configuration, offset, 10, total_bytes}}};
  }

  const ConfigurationEntry configuration{0, {.voters = {{1, 0}, {2, 0}}}};
  std::string lines;
  runtime::MemoryClock clock;
  const LogLines log{LogLevel::kInfo, [this](std::string_view line) { lines += line; }};
  SeldomLines seldom{log, clock};
  SnapshotMonitor watch{log, seldom, [](NodeId id) { return "m" + std::to_string(id.number); }};
};

TEST_F(SnapshotMonitorTest, LeaderLogsTheRecipientOnceTheSizeIsKnown) {
  EXPECT_EQ(Lines(0, input::HeartbeatTimeout{}, {Chunk(0, 0)}), "");
  const std::string line = Lines(0, input::HeartbeatTimeout{}, {Chunk(0, 30)});
  EXPECT_NE(line.find(R"("msg":"a member is sent a snapshot","member":"m2","bytes":"30")"), std::string::npos) << line;
  EXPECT_EQ(Lines(0, input::HeartbeatTimeout{}, {Chunk(10, 30), Chunk(0, 30)}), "") << "once is enough";
}

TEST_F(SnapshotMonitorTest, ReceiverLogsStartAndDuration) {
  const auto store = [](uint64_t offset) {
    return effect::StoreSnapshotChunk{.source = {1, 0}, .offset = offset, .bytes = 10, .total_bytes = 20};
  };
  const std::string begins = Lines(1'000'000, input::HeartbeatTimeout{}, {store(0)});
  EXPECT_NE(begins.find(R"("msg":"a snapshot comes","member":"m1","bytes":"20")"), std::string::npos) << begins;
  EXPECT_EQ(Lines(2'000'000, input::HeartbeatTimeout{}, {store(10)}), "");
  EXPECT_EQ(Lines(3'000'000, input::SnapshotInstalled{{7, 1}, false}, {}), "");
  const std::string ends = Lines(3'500'000, input::SnapshotInstalled{{7, 1}, true}, {});
  EXPECT_NE(ends.find(R"("msg":"the snapshot is in place","index":"7","bytes":"20","millis":"2500")"),
            std::string::npos)
      << ends;
}

}  // namespace
}  // namespace lockstep::server
