// Tests which directories and options a GroupSet refuses.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {
namespace {

class ProcessDirectoryTest : public GroupSetFixture {
 protected:
  // Populates the directory of process 1 with one group that has a snapshot, and leaves the process stopped.
  void UseDirectory() {
    Start(1);
    EXPECT_TRUE(At(1).is_new());
    ASSERT_TRUE(Create(1, 1, "map", FoundersOn({Id(1)})).ok());
    ASSERT_EQ(Propose(1, "k=v").status, absl::OkStatus());
    At(1).Find(1)->TakeSnapshot();
    clock_.Advance(kSecond);
    processes_.clear();
  }

  absl::Status OpenAsNode() {
    DiskFaults faults;
    MemoryFiles files(disks_[1].log, clock_, faults);
    GroupOptions options;
    options.cluster = options_.cluster;
    options.id = Id(1);
    options.segment_bytes = 16 << 10;
    return Group::Open({clock_, clock_, entropy_, files}, options).status();
  }

  void RemoveLog() {
    for (const std::string& path : disks_[1].log.Paths()) {
      if (path.starts_with("shared-log/")) disks_[1].log.Remove(path);
    }
  }

  // Checks that `open` fails with an error that contains `text`, and that it neither creates nor removes any file.
  void ExpectRefused(const std::function<absl::Status()>& open, const std::string& text) {
    const std::vector<std::string> paths = disks_[1].log.Paths();
    EXPECT_THAT(open().ToString(), testing::HasSubstr(text));
    EXPECT_EQ(disks_[1].log.Paths(), paths);
  }
  void ExpectStartRefused(const std::string& text) {
    ExpectRefused([this] { return TryStart(1); }, text);
  }
};

TEST_F(ProcessDirectoryTest, ANodeRefusesTheDirectoryOfAProcess) {
  UseDirectory();
  ExpectRefused([this] { return OpenAsNode(); }, "open it with MultiNode");
}

TEST_F(ProcessDirectoryTest, AProcessRefusesTheDirectoryOfANode) {
  ASSERT_EQ(OpenAsNode(), absl::OkStatus());
  ExpectStartRefused("open it with Node");
  disks_[1].log.Remove("identity");
  ExpectStartRefused("open it with Node");
}

TEST_F(ProcessDirectoryTest, RefusesAnotherIdentityAndADamagedOne) {
  UseDirectory();
  ExpectRefused([this] { return TryStart(1, /*incarnation=*/1); }, "belong to (cluster 000000000000002a process 1");
  options_.cluster = 43;
  ExpectStartRefused("is started as (cluster 000000000000002b");
  options_.cluster = 42;
  disks_[1].log.Damage("identity", 40, 1);
  ExpectStartRefused("'identity' is damaged");
}

TEST_F(ProcessDirectoryTest, RefusesToStartWithoutItsLog) {
  UseDirectory();
  RemoveLog();
  ExpectStartRefused("its shared log is gone");
  disks_[1].log.Remove("identity");
  ExpectStartRefused("its shared log is gone");
}

TEST_F(ProcessDirectoryTest, RefusesAMissingOrForeignDataDisk) {
  UseDirectory();
  Start(2);
  processes_.clear();
  const MemoryDisk own = std::exchange(disks_[1].data, {});
  EXPECT_THAT(TryStart(1).ToString(), testing::HasSubstr("no file 'data/identity'"));
  disks_[1].data = disks_[2].data;
  ExpectStartRefused("'data/identity' says that these files belong to");
  disks_[1].data = own;
  Start(1);
  EXPECT_EQ(Read(1, "k").reply, "v");
}

TEST_F(ProcessDirectoryTest, KeepsTheFilesOfAnEarlierIncarnation) {
  ASSERT_EQ(TryStart(1, /*incarnation=*/1), absl::OkStatus());
  ASSERT_TRUE(Create(1, 1, "map", FoundersOn({NodeId{1, 1}})).ok());
  processes_.clear();
  DiskFaults faults;
  ASSERT_TRUE(MemoryFiles(disks_[1].data, clock_, faults).MakeDirectory("data/1-0").ok());
  ASSERT_EQ(TryStart(1, /*incarnation=*/1), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_TRUE(disks_[1].data.IsDirectory("data/1-0"));
}

TEST_F(ProcessDirectoryTest, CompletesAnInterruptedFirstStart) {
  Start(1);
  processes_.clear();
  disks_[1].log.Remove("identity");
  disks_[1].data = {};
  Start(1);
  EXPECT_TRUE(At(1).is_new());
}

TEST_F(ProcessDirectoryTest, RefusesInvalidOptionsBeforeItWrites) {
  const GroupSetOptions valid = options_;
  ExpectRefused([this] { return TryStart(1, /*incarnation=*/1 << 16); }, "incarnation");
  options_.cluster = 0;
  ExpectStartRefused("`cluster`");
  options_ = valid;
  options_.replica.driver.heartbeat_micros = 0;
  ExpectStartRefused("heartbeat_micros");
  options_ = valid;
  options_.requests_max = 0;
  ExpectStartRefused("`requests_max`");
  options_ = valid;
  options_.segment_bytes = 1;
  ExpectStartRefused("segment_bytes");
}

std::string StampOn(const MemoryDisk& disk) {
  for (const std::string& path : disk.Paths()) {
    if (path.find("tie-") != std::string::npos) return path;
  }
  return "";
}

TEST_F(ProcessDirectoryTest, RefusesTheBulkDirectoryOfAStoreWithTheSameIds) {
  UseDirectory();
  const MemoryDisk other = disks_[1].data;
  disks_.clear();
  UseDirectory();
  const MemoryDisk own = std::exchange(disks_[1].data, other);
  ExpectStartRefused("belongs to another store");
  disks_[1].data.Remove(StampOn(disks_[1].data));
  ExpectStartRefused("belongs to another store");
  disks_[1].data = own;
  disks_[1].log = {};
  ExpectStartRefused("belongs to another store");
}

TEST_F(ProcessDirectoryTest, CompletesAnInterruptedBinding) {
  UseDirectory();
  const std::string store = StampOn(disks_[1].log);
  for (const bool has_reached_bulk : {false, true}) {
    processes_.clear();
    DiskFaults none;
    ASSERT_TRUE(MemoryFiles(disks_[1].log, clock_, none).Rename(store, store.substr(0, store.rfind('-'))).ok());
    if (!has_reached_bulk) disks_[1].data.Remove("data/" + store);
    Start(1);
    EXPECT_EQ(StampOn(disks_[1].log), store);
    EXPECT_EQ(StampOn(disks_[1].data), "data/" + store);
  }
}

TEST_F(ProcessDirectoryTest, ReportsATornWriteOnce) {
  std::vector<std::string> messages;
  hooks_.torn_write = [&messages](const std::string& message) { messages.push_back(message); };
  Start(1);
  processes_.clear();
  // The log ends early in its first block, and this is a later sector of an unfinished write.
  disks_[1].log.Damage("shared-log/segment-00000001", 3000, 1);
  for (int start = 0; start < 2; ++start) Start(1);
  EXPECT_THAT(messages, testing::ElementsAre(testing::HasSubstr("discarded a torn write")));
  processes_.clear();
}

TEST_F(ProcessDirectoryTest, KeepsASegmentOfAnotherLog) {
  const std::string first = "shared-log/segment-00000001";
  UseDirectory();
  const std::string foreign = disks_[1].log.Content(first);
  disks_.clear();
  UseDirectory();
  options_.replica.driver.snapshot_log_bytes = 8000;
  options_.replica.driver.core.snapshot_trailing_entries = 0;
  Start(1);
  for (int i = 0; i < 100 && disks_[1].log.Exists(first); ++i) {
    ASSERT_EQ(Propose(1, "k=" + std::string(4000, 'x')).status, absl::OkStatus());
  }
  ASSERT_FALSE(disks_[1].log.Exists(first));
  ASSERT_TRUE(ReplaceFile(ProcessAt(1).files, "", first, foreign).ok());
  processes_.clear();
  ExpectStartRefused("belong to different logs");
}

}  // namespace
}  // namespace lockstep::runtime
