// Tests the recording of Raft inputs that the groups of a process share. Each group must replay from it step by step,
// also after restarts, file rotation and corruption.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>

#include "cli/group_recordings.h"
#include "extras/groups/tests/cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sim/incident/member.h"
#include "traces/recording_reader.h"

namespace lockstep::tests {
namespace {

struct Replayed {
  size_t steps = 0;
  size_t starts = 0;
  size_t gaps = 0;
  Index commit_index = 0;
};

class SharedRecording : public GroupCluster {
 protected:
  // Replays a group, and expects every step to match the recording.
  static Replayed Replay(const std::string& path, GroupId group) {
    Replayed replayed;
    cli::GroupRecordings recordings;
    const absl::Status extracted = recordings.Extract({path}, group);
    EXPECT_EQ(extracted, absl::OkStatus());
    if (!extracted.ok()) return replayed;
    sim::Member member = sim::Member::Open(recordings.paths().at(0)).value();
    EXPECT_EQ(member.header().recording().group(), group);
    while (member.next().kind != sim::RecordedEventKind::kEnd) {
      const sim::RecordedEventKind kind = member.next().kind;
      EXPECT_NE(kind, sim::RecordedEventKind::kLost) << member.next().words;
      const std::optional<sim::Difference> difference = member.Take();
      EXPECT_FALSE(difference.has_value()) << difference->words;
      replayed.steps += kind == sim::RecordedEventKind::kStep ? 1 : 0;
      replayed.starts += kind == sim::RecordedEventKind::kStart ? 1 : 0;
      replayed.gaps += kind == sim::RecordedEventKind::kResume ? 1 : 0;
    }
    replayed.commit_index = member.state().commit_index;
    return replayed;
  }

  std::vector<std::string> RingFiles() { return traces::RecordingFiles(options(1).directory).value(); }

  // Runs two groups until the recording has rotated and deleted its first file. Returns the first group's commit index.
  Index FillRing() {
    options(1).recording_bytes = 1 << 20;
    Start({1});
    Create(1, 2, {1});
    Put(1, "a", "b");
    Put(2, "a", "b");
    EXPECT_TRUE(Eventually([&] {
      for (int i = 0; i < 2000; ++i) {
        node(1).Read(1, "a", ReadLevel::kLinearizable, [](const runtime::Answer&) {}).IgnoreError();
      }
      Put(1, "a", "c");
      Put(2, "a", "c");
      const auto files = traces::RecordingFiles(options(1).directory);
      return files.ok() && !files->front().ends_with("000001.recording");
    }));
    const Index commit_index = node(1).status(1)->node.commit_index;
    Stop(1);
    return commit_index;
  }
};

TEST_F(SharedRecording, EveryGroupOfEveryProcessReplays) {
  Start({1, 2, 3});
  Create(1, 3, {1, 2, 3});
  for (GroupId group = 1; group <= 3; ++group) Put(group, "a", "b");
  for (GroupId group = 1; group <= 3; ++group) ASSERT_TRUE(Receives(1, group, "a", "b"));
  Stop(1);
  Start({1});
  for (int i = 0; i < 100; ++i) Put(2, "a", std::to_string(i));
  for (const uint32_t process : {1U, 2U, 3U}) ASSERT_TRUE(Receives(process, 2, "a", "99"));
  for (const uint32_t process : {1U, 2U, 3U}) Stop(process);
  for (const uint32_t process : {1U, 2U, 3U}) {
    for (GroupId group = 1; group <= 3; ++group) {
      const Replayed replayed = Replay(options(process).directory, group);
      EXPECT_EQ(replayed.starts, process == 1 ? 2 : 1);
      EXPECT_EQ(replayed.gaps, 0);
      EXPECT_EQ(replayed.commit_index > 100, group == 2);
    }
  }
  EXPECT_THAT(std::string(cli::GroupRecordings().Extract({options(1).directory}, 0).message()),
              testing::EndsWith("--group; recorded groups: 1-3"));
  EXPECT_TRUE(absl::IsNotFound(cli::GroupRecordings().Extract({options(1).directory}, 4)));
}

TEST_F(SharedRecording, TheRingIsBoundedAndReplaysFromItsOldestFile) {
  const Index commit_index = FillRing();
  const std::string saved = directory_ + "/saved.recording";
  {
    std::ofstream out(saved, std::ios::binary);
    for (const std::string& file : RingFiles()) out << std::ifstream(file, std::ios::binary).rdbuf();
  }
  EXPECT_LE(std::filesystem::file_size(saved), options(1).recording_bytes);
  const Replayed replayed = Replay(options(1).directory, 1);
  EXPECT_EQ(replayed.starts, 0);
  EXPECT_EQ(replayed.gaps, 1);
  EXPECT_GE(replayed.commit_index, commit_index);
  EXPECT_EQ(Replay(saved, 1).steps, replayed.steps);
}

TEST_F(SharedRecording, DamageCostsOnlyTheRestOfItsFile) {
  const Index commit_index = FillRing();
  const size_t all_steps = Replay(options(1).directory, 1).steps;
  const std::string file = RingFiles().at(1);
  const std::string intact(std::istreambuf_iterator<char>(std::ifstream(file, std::ios::binary).rdbuf()), {});
  std::mt19937 random(1);
  for (size_t round = 0; round < 12; ++round) {
    std::string damaged = intact;
    // The first four rounds corrupt the file's first line and the first frame's header.
    const size_t at = round < 4 ? 10 * round + 1 : random() % intact.size();
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    if (round % 3 == 2) damaged.resize(at);
    std::ofstream(file, std::ios::binary) << damaged;
    const Replayed replayed = Replay(options(1).directory, 1);
    EXPECT_LT(replayed.steps, all_steps);
    EXPECT_EQ(replayed.gaps, 2);
    EXPECT_GE(replayed.commit_index, commit_index);
  }
}

}  // namespace
}  // namespace lockstep::tests
