#include "runtime/recording/recorder.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/start.h"
#include "core/step.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "traces/recording_reader.h"

namespace lockstep::runtime {
namespace {

// FaultyDisk lets the test make the disk full or slow.
class FaultyDisk final : public DiskFaults {
 public:
  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return write; }
  int64_t DelayMicros() override { return delay_micros; }
  absl::Status write;
  int64_t delay_micros = 0;
};

// This fixture attaches a Recorder to the Raft core of a single-member cluster.
class RecorderTest : public ::testing::Test {
 protected:
  void Begin(uint64_t bytes_max) {
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
    RecorderOptions options;
    options.bytes_max = bytes_max;
    options.cluster = 7;
    recorder_ = std::make_unique<Recorder>(*files_, clock_, options);
    Configuration alone;
    alone.voters.insert({1, 0});
    const DurableState durable = Founding(alone);
    effects_.clear();
    state_ = *lockstep::Start({1, 0}, {}, 42, durable, effects_);
    recorder_->OnStarted(durable, state_, effects_);
  }
  void End() {
    recorder_.reset();
    files_.reset();
  }

  void Take(Event event) {
    effects_.clear();
    const Input input{std::move(event), clock_.ReadMonotonic()};
    Step(state_, input, effects_);
    recorder_->OnStep(input, state_, effects_);
  }
  // Passes `count` inputs to the Raft core, a millisecond apart.
  void TakeMany(int count) {
    for (int i = 0; i < count; ++i) {
      Take(input::Read{static_cast<RequestId>(++requests_), input::ReadMode::kReadIndex});
      clock_.Advance(1'000);
    }
  }

  // Summarizes each record as a string: "h" for a header, "s" for a state, "n" and the kind for an event
  // (Recorder::Note), or the count for a record of inputs.
  std::vector<std::string> Read() {
    const std::string folder =
        ::testing::TempDir() + "/" + ::testing::UnitTest::GetInstance()->current_test_info()->name() + "/recording";
    std::filesystem::remove_all(folder);
    std::filesystem::create_directories(folder);
    for (const std::string& path : disk_.Paths()) {
      std::ofstream(folder + "/" + path.substr(path.rfind('/') + 1), std::ios::binary) << disk_.Content(path);
    }
    const auto paths = traces::RecordingFiles(folder);
    if (!paths.ok()) return {"none"};
    traces::RecordingReader reader(*paths);
    std::vector<std::string> found;
    traces::proto::Record record;
    steps_ = 0;
    while (true) {
      const auto more = reader.Next(&record);
      if (!more.ok()) {
        found.push_back("!");
      } else if (!*more) {
        return found;
      } else if (record.has_header()) {
        found.push_back("h");
      } else if (record.has_state()) {
        found.push_back("s");
      } else if (record.has_note()) {
        found.push_back("n" + std::to_string(record.note().kind()));
      } else if (record.has_answers()) {
        answers_ += record.answers().told_size();
      } else {
        found.push_back(std::to_string(record.inputs().inputs_size()));
        steps_ += record.inputs().inputs_size();
      }
    }
  }

  uint64_t DiskBytes() const { return disk_.used_bytes(); }

  MemoryClock clock_;
  MemoryDisk disk_;
  FaultyDisk faults_;
  std::unique_ptr<MemoryFiles> files_;
  std::unique_ptr<Recorder> recorder_;
  State state_;
  EffectSink effects_;
  int requests_ = 0;
  int steps_ = 0;
  int answers_ = 0;
};

using Found = std::vector<std::string>;

TEST_F(RecorderTest, CleanShutdownWritesEverything) {
  Begin(1 << 20);
  TakeMany(10);
  End();
  EXPECT_EQ(Read(), (Found{"h", "s", "n1", "10", "n2"}));
}

TEST_F(RecorderTest, ANoteMayHaveAnyBytes) {
  Begin(1 << 20);
  recorder_->Note(traces::proto::NOTE_KIND_STARTED, kNoNode, "/srv/caf\xe9");
  End();
  EXPECT_EQ(Read(), (Found{"h", "s", "n1", "n1", "n2"}));
}

TEST_F(RecorderTest, RecordsClientResponses) {
  Begin(1 << 20);
  traces::proto::Told told;
  told.set_revision(7);
  for (int i = 0; i < 1'000; ++i) {
    recorder_->Keep(told);
    TakeMany(1);
  }
  End();
  Read();
  EXPECT_EQ(answers_, 1'000);
  EXPECT_EQ(steps_, 1'000);
}

TEST_F(RecorderTest, CrashLosesAtMostAQuarterOfASecond) {
  Begin(1 << 20);
  TakeMany(2'000);
  Read();
  EXPECT_GE(steps_, 1'740);
  recorder_->OnStorage(absl::UnavailableError("full"));
  End();
}

TEST_F(RecorderTest, TheRingStaysWithinItsBytesAndBeginsWithAWholeState) {
  Begin(100'000);
  for (int i = 0; i < 100; ++i) {
    TakeMany(300);
    ASSERT_LE(DiskBytes(), 100'000u);
  }
  EXPECT_GT(DiskBytes(), 50'000u);
  End();
  const Found found = Read();
  EXPECT_EQ((Found{found.begin(), found.begin() + 2}), (Found{"h", "s"}));
  EXPECT_GT(std::count(found.begin(), found.end(), "h"), 4);
  EXPECT_EQ(std::count(found.begin(), found.end(), "!"), 0);
}

TEST_F(RecorderTest, AFullDiskCostsTheRecordingAndNothingElse) {
  Begin(1 << 20);
  TakeMany(1'000);
  faults_.write = absl::ResourceExhaustedError("no space");
  TakeMany(3'000);
  EXPECT_FALSE(recorder_->status().ok());
  faults_.write = absl::OkStatus();
  TakeMany(10'000);
  EXPECT_TRUE(recorder_->status().ok());
  End();
  const Found found = Read();
  EXPECT_EQ(std::count(found.begin(), found.end(), "h"), 2);
  EXPECT_EQ(std::count(found.begin(), found.end(), "n8"), 1);
  EXPECT_GT(steps_, 8'000);
}

TEST_F(RecorderTest, HangingDiskBlocksNothingAndUsesBoundedMemory) {
  Begin(64 << 20);
  faults_.delay_micros = 3600'000'000;
  std::vector<input::Proposal> many(1'000);
  for (int i = 0; i < 20'000; ++i) {
    for (input::Proposal& proposal : many) proposal = {static_cast<RequestId>(++requests_), 1};
    Take(input::Propose{many});
    clock_.Advance(100);
    if (!recorder_->status().ok()) break;
  }
  EXPECT_FALSE(recorder_->status().ok());
  End();
}

TEST_F(RecorderTest, EachStartHasAFileOfItsOwn) {
  Begin(1 << 20);
  TakeMany(10);
  End();
  Begin(1 << 20);
  TakeMany(5);
  End();
  EXPECT_EQ(Read(), (Found{"h", "s", "n1", "10", "n2", "h", "s", "n1", "5", "n2"}));
}

TEST_F(RecorderTest, AFloodOfWarningsTakesLittleRoomAndHidesNoOtherKind) {
  Begin(1 << 20);
  for (int i = 0; i < 10'000; ++i) recorder_->Log({false, "client " + std::to_string(i) + " is slow"});
  recorder_->Log({true, "the disk smokes"});
  End();
  EXPECT_LT(DiskBytes(), 4'000u);
  const std::string bytes = disk_.Content(disk_.Paths().back());
  EXPECT_TRUE(bytes.contains("logs an error: the disk smokes"));
  EXPECT_TRUE(bytes.contains(LogNote::ForLeftOut(10'000 - LogNotes::kFloodLines).ToText()));
}

TEST_F(RecorderTest, AnErrorThatIsLoggedDuringASuspensionIsRecordedAfterIt) {
  Begin(1 << 20);
  faults_.write = absl::InternalError("broken");
  TakeMany(300);
  ASSERT_FALSE(recorder_->status().ok());
  recorder_->Log({true, "the disk smokes"});
  faults_.write = absl::OkStatus();
  TakeMany(2'000);
  End();
  EXPECT_TRUE(disk_.Content(disk_.Paths().back()).contains("logs an error: the disk smokes -- logged: 1s earlier"));
}

TEST_F(RecorderTest, ReportsWhoseWriteHasFailedAreRecordedOnceAfterwards) {
  Begin(1 << 20);
  TakeMany(300);
  recorder_->Log({true, "the disk smokes"});
  recorder_->Note(traces::proto::NOTE_KIND_OTHER, kNoNode, "refused 3 calls: smoke");
  faults_.write = absl::InternalError("broken");
  TakeMany(2'500);
  faults_.write = absl::OkStatus();
  TakeMany(2'000);
  End();
  std::string all;
  for (const std::string& path : disk_.Paths()) all += disk_.Content(path);
  for (const char* words : {"logs an error: the disk smokes -- logged: 3s earlier", "refused 3 calls: smoke"}) {
    EXPECT_TRUE(all.contains(words)) << words;
    EXPECT_EQ(all.find(words), all.rfind(words)) << words;
  }
}

}  // namespace
}  // namespace lockstep::runtime
