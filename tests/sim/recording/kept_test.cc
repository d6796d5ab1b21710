// Checks that the recordings in kept/, which an earlier version wrote, can still be read completely.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "sim/incident/incident.h"
#include "traces/convert.h"
#include "traces/recording_reader.h"
#include "traces/state_convert.h"

namespace lockstep::sim {
namespace {

const std::string kDirectory = "tests/sim/recording/kept/";

// Reads the whole recording, and returns its number of steps.
uint64_t StepsIn(const std::string& path) {
  traces::RecordingReader reader({path});
  traces::proto::Record record;
  uint64_t steps = 0;
  while (true) {
    const auto more = reader.Next(&record);
    EXPECT_TRUE(more.ok()) << more.status();
    if (!more.ok() || !*more) return steps;
    if (record.has_state()) {
      EXPECT_TRUE(traces::FromProto(record.state()).ok()) << reader.Place();
    }
    for (const auto& input : record.inputs().inputs()) {
      EXPECT_TRUE(traces::FromProto(input).ok()) << reader.Place();
      ++steps;
    }
  }
}

TEST(KeptRecordings, AreReadWhole) {
  EXPECT_EQ(StepsIn(kDirectory + "night1.recording"), 215u);
  EXPECT_EQ(StepsIn(kDirectory + "night2.recording"), 173u);
  EXPECT_EQ(StepsIn(kDirectory + "night3.recording"), 349u);
  EXPECT_EQ(StepsIn(kDirectory + "joined.recording"), 871u);
}

// Three daemons of release 0.4.0 (004e1987) wrote these files. Member 1 was killed and restarted.
TEST(KeptRecordings, OfTheLastReleaseAreReadWhole) {
  uint64_t steps = 0;
  for (const char* member : {"1-early", "1", "2", "3"})
    steps += StepsIn(kDirectory + "released" + member + ".recording");
  EXPECT_EQ(steps, 487u);
}

class Lost final : public IncidentObserver {
 public:
  void OnMoment(const Happened& happened) override {
    if (happened.moment.kind == RecordedEventKind::kLost) words += happened.moment.words + "\n";
  }
  std::string words;
};

// A newer Raft core may behave differently from the one that was recorded. The replay may then report a difference, but
// it must not report any part of a recording as lost.
TEST(KeptRecordings, CanBeReplayed) {
  for (const std::vector<std::string>& members :
       {std::vector<std::string>{kDirectory + "night1.recording", kDirectory + "night2.recording",
                                 kDirectory + "night3.recording"},
        {kDirectory + "released1-early.recording", kDirectory + "released1.recording",
         kDirectory + "released2.recording", kDirectory + "released3.recording"},
        {kDirectory + "joined.recording"}}) {
    auto incident = Incident::Open(members);
    ASSERT_TRUE(incident.ok()) << incident.status();
    Lost lost;
    const IncidentTotals totals = incident->Run(lost);
    EXPECT_EQ(lost.words, "");
    EXPECT_GT(totals.steps + totals.differences, 0u);
  }
}

}  // namespace
}  // namespace lockstep::sim
