// Tests backups, restores, and the recovery of a single survivor whose state machine keeps its state on disk.
#include "runtime/group/backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/group/testing/group_fixture.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime {
namespace {

using testing::HasSubstr;

class BackupTest : public GroupFixture {
 protected:
  ~BackupTest() override { processes_.clear(); }

  absl::Status Backup(uint32_t at, ReadLevel level = ReadLevel::kLinearizable) {
    return Await([&](const AnswerDone& done) { At(at).Backup(backup_, level, done); });
  }
  // Restores the backup into node 7's data directory, as a new cluster whose id is `options_.cluster`.
  absl::Status Restore() {
    GroupOptions options = options_;
    options.id = Id(7);
    MemoryFiles directory(disks_[7], clock_, faults_);
    return RestoreBackup(backup_, directory, entropy_, options,
                         setup_.has_sessions ? MachineKind::kSessions : MachineKind::kPlain);
  }
  // Expects that node `number` is the only member, leads and has the value written by Put, and that a new member
  // receives that value.
  void ExpectNewCluster(uint32_t number) {
    clock_.Advance(2 * kSecond);
    EXPECT_EQ(At(number).state().configuration().Members(), NodeSet{Id(number)});
    EXPECT_EQ(Propose(number, "k=w").reply, "v");
    Start(8);
    ASSERT_EQ(Add(number, 8, AddressOf(8)), absl::OkStatus());
    clock_.Advance(2 * kSecond);
    EXPECT_EQ(Read(8, "k").reply, "w");
  }

  DiskFaults faults_;
  MemoryDisk backup_disk_;
  MemoryFiles backup_{backup_disk_, clock_, faults_};
};

TEST_F(BackupTest, EveryKindOfMachineIsRestored) {
  for (int variant = 0; variant < 8; ++variant) {
    SCOPED_TRACE(variant);
    processes_.clear();
    disks_.clear();
    backup_.Remove("backup").IgnoreError();
    setup_ = {.has_sessions = (variant & 1) != 0, .is_on_disk = (variant & 2) != 0};
    options_.driver.machine_thread = (variant & 4) != 0;
    Bootstrap();
    ASSERT_EQ(Put(1), absl::OkStatus());
    ASSERT_EQ(Backup(2), absl::OkStatus());
    ASSERT_EQ(Propose(1, "k=later").status, absl::OkStatus());
    ++options_.cluster;
    ASSERT_EQ(Restore(), absl::OkStatus());
    Start(7);
    ExpectNewCluster(7);
  }
}

TEST_F(BackupTest, ARestoreAddsSessionsButDoesNotRemoveThem) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ASSERT_EQ(Backup(1), absl::OkStatus());
  options_.cluster = 43;
  setup_.has_sessions = true;
  ASSERT_EQ(Restore(), absl::OkStatus());
  Start(7);
  ExpectNewCluster(7);
  ASSERT_TRUE(backup_.Remove("backup").ok());
  ASSERT_EQ(Backup(7), absl::OkStatus());
  options_.cluster = 44;
  setup_.has_sessions = false;
  EXPECT_THAT(std::string(Restore().message()), HasSubstr("taken with a SessionMachine"));
}

TEST_F(BackupTest, MistakesAreRefused) {
  options_.cluster = 41;
  EXPECT_EQ(Restore().code(), absl::StatusCode::kNotFound);
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ASSERT_EQ(Backup(1), absl::OkStatus());
  EXPECT_EQ(Backup(1).code(), absl::StatusCode::kAlreadyExists);
  EXPECT_THAT(std::string(Restore().message()), HasSubstr("choose a new id"));
  options_.cluster = 43;
  ASSERT_EQ(Restore(), absl::OkStatus());
  EXPECT_THAT(std::string(Restore().message()), HasSubstr("holds a node's data"));
}

TEST_F(BackupTest, ADamagedBackupIsRefusedAndTheRestoreCanBeRepeated) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ASSERT_EQ(Backup(1), absl::OkStatus());
  const std::string intact = ReadWholeFile(backup_, "backup", 1 << 20).value();
  options_.cluster = 43;
  for (size_t at = 0; at < intact.size(); ++at) {
    std::string damaged = intact;
    damaged[at] ^= 1;
    ASSERT_TRUE(ReplaceFile(backup_, "", "backup", damaged).ok());
    EXPECT_FALSE(Restore().ok()) << at;
  }
  ASSERT_TRUE(ReplaceFile(backup_, "", "backup", intact).ok());
  ASSERT_EQ(Restore(), absl::OkStatus());
  Start(7);
  ExpectNewCluster(7);
}

TEST_F(BackupTest, OnlyAStaleBackupWorksWithoutAQuorum) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  processes_.erase(2);
  processes_.erase(3);
  EXPECT_FALSE(Backup(1).ok());
  EXPECT_EQ(Backup(1, ReadLevel::kStale), absl::OkStatus());
}

TEST_F(BackupTest, AStateOnDiskSurvivesALostMajorityAfterCompaction) {
  setup_ = {.has_sessions = true, .is_on_disk = true};
  options_.driver.core.snapshot_trailing_entries = 0;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  At(1).TakeSnapshot();
  ASSERT_EQ(Propose(1, "after=compaction").status, absl::OkStatus());
  clock_.Advance(kSecond);
  ASSERT_GT(At(1).status().first_index, 1);
  processes_.clear();
  options_.former = {options_.cluster++, {"told=yes"}};
  Start(1);
  // The operator restarts the node at once, before it has applied anything in the new cluster, and omits the recovery
  // option `former`, which names the old cluster whose data the node takes over.
  options_.former.reset();
  Start(1);
  ExpectNewCluster(1);
  EXPECT_EQ(Read(1, "after").reply, "compaction");
  EXPECT_EQ(Read(1, "told").reply, "yes");
}

TEST_F(BackupTest, NoNodeStartsEmptyAfterAnInterruptedRestore) {
  struct FailingWrites final : DiskFaults {
    absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return absl::AbortedError("killed"); }
  } killed;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ASSERT_EQ(Backup(1), absl::OkStatus());
  ++options_.cluster;
  options_.id = Id(7);
  MemoryFiles directory(disks_[7], clock_, killed);
  ASSERT_FALSE(RestoreBackup(backup_, directory, entropy_, options_, MachineKind::kPlain).ok());
  for (int start = 0; start < 2; ++start) EXPECT_THAT(TryStart(7).ToString(), HasSubstr("has not finished"));
  ASSERT_EQ(Restore(), absl::OkStatus());
  Start(7);
  ExpectNewCluster(7);
}

TEST_F(BackupTest, NoRecoveryIssuesATermAgain) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ASSERT_EQ(Backup(1), absl::OkStatus());
  clock_.Advance(kSecond);
  processes_.erase(3);
  for (const uint32_t leader : {2, 1, 2}) MakeLeader(leader);
  const Term issued = At(2).state().current_term;
  processes_.clear();
  const ClusterId lost = options_.cluster++;
  ASSERT_EQ(Restore(), absl::OkStatus());
  Start(7);
  options_.former = {lost, {}};
  ++options_.cluster;
  Start(3);
  clock_.Advance(2 * kSecond);
  for (const uint32_t number : {3, 7}) {
    EXPECT_EQ(At(number).state().role, Role::kLeader);
    EXPECT_GT(At(number).state().current_term, issued);
    EXPECT_GE(At(number).state().current_term % kTermsPerEpoch, kTermsPerEpoch / 2);
  }
}

TEST_F(BackupTest, EveryMemberOfARecoveredClusterRecordsItsEpochAndOutlastsItsRoster) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  EXPECT_THAT(disks_[1].Content("identity"), HasSubstr("format 2"));
  processes_.clear();
  options_.former = {options_.cluster++, {}};
  Start(1);
  options_.former.reset();
  ExpectNewCluster(1);
  for (const uint32_t number : {8, 1}) {
    EXPECT_NE(EpochOf(At(number).state().current_term), 0);
    EXPECT_THAT(disks_[number].Durable().Content("identity"), HasSubstr("format 3"));
    processes_.erase(number);
    disks_[number].Remove("testimonies");
    Start(number);
    clock_.Advance(3 * kSecond);
    ASSERT_EQ(Propose(1, "k=" + AddressOf(number)).status, absl::OkStatus());
    EXPECT_EQ(Read(8, "k").reply, AddressOf(number));
  }
}

TEST_F(BackupTest, AStaleBackupOfARestartedSurvivorHasAllThatItStored) {
  for (int variant = 0; variant < 16; ++variant) {
    SCOPED_TRACE(variant);
    processes_.clear();
    disks_.clear();
    backup_.Remove("backup").IgnoreError();
    setup_ = {.has_sessions = (variant & 1) != 0, .is_on_disk = (variant & 2) != 0};
    Bootstrap();
    ASSERT_EQ(Propose(1, "first=1").status, absl::OkStatus());
    if ((variant & 4) != 0) At(1).TakeSnapshot();
    const std::string large(variant == 0 ? 1'200'000 : 70'000, 'x');
    ASSERT_EQ(Propose(1, "large=" + large).status, absl::OkStatus());
    ASSERT_EQ(Put(1), absl::OkStatus());
    processes_.clear();
    Start(1);
    ASSERT_EQ(Backup(1, ReadLevel::kStale), absl::OkStatus());
    ++options_.cluster;
    setup_.has_sessions = setup_.has_sessions || (variant & 8) != 0;
    ASSERT_EQ(Restore(), absl::OkStatus());
    Start(7);
    ExpectNewCluster(7);
    EXPECT_EQ(Read(8, "first").reply, "1");
    EXPECT_TRUE(Read(8, "large").reply == large);
  }
}

// Node 3 has entries that it cannot apply, and its log is about to be replaced.
TEST_F(BackupTest, AStaleBackupEndsAtEveryMomentOfASnapshotInstallation) {
  options_.driver.core.snapshot_trailing_entries = 0;
  for (int tasks = 0; tasks < 30; ++tasks) {
    SCOPED_TRACE(tasks);
    processes_.clear();
    disks_.clear();
    backup_.Remove("backup").IgnoreError();
    Bootstrap();
    ASSERT_EQ(Put(1), absl::OkStatus());
    clock_.Advance(kSecond);
    processes_.erase(3);
    for (int i = 0; i < 3; ++i) ASSERT_EQ(Put(1), absl::OkStatus());
    clock_.Advance(2 * kSecond);
    At(1).TakeSnapshot();
    clock_.Advance(kSecond);
    Start(3);
    ASSERT_TRUE(clock_.RunUntil([this] { return At(3).state().incoming.has_value(); }));
    for (int i = 0; i < tasks; ++i) clock_.RunNext();
    EXPECT_THAT(Backup(3, ReadLevel::kStale).code(), testing::AnyOf(absl::StatusCode::kOk, absl::StatusCode::kAborted));
  }
}

// These tests copy files from one node's directory into another's, as an operator may do by mistake.
class MixedFilesTest : public BackupTest {
 protected:
  // Runs a new cluster until node 1 has a snapshot and has released its first segments, and stops it.
  void Use() {
    options_.driver.core.snapshot_trailing_entries = 0;
    Bootstrap();
    for (int i = 0; i < 20; ++i) ASSERT_EQ(Propose(1, "k=" + std::string(4000, 'x')).status, absl::OkStatus());
    At(1).TakeSnapshot();
    clock_.Advance(kSecond);
    processes_.clear();
  }
  void ExpectRefusedAndKept(const std::string& path, const std::string& content) {
    MemoryFiles files(disks_[1], clock_, faults_);
    ASSERT_TRUE(ReplaceFile(files, "", path, content).ok());
    EXPECT_FALSE(TryStart(1).ok());
    EXPECT_TRUE(disks_[1].Exists(path));
  }
};

TEST_F(MixedFilesTest, ASegmentOfAnotherLogIsKept) {
  const std::string first = "log/log-0000000000000001";
  Start(1);
  processes_.clear();
  const std::string foreign = disks_[1].Content(first);
  disks_.clear();
  Use();
  ExpectRefusedAndKept(first, foreign);
}

TEST_F(MixedFilesTest, AnOlderSnapshotIsKeptWhileTheNewestIsDamaged) {
  Use();
  const auto find = [this] { return "snapshots/" + MemoryFiles(disks_[1], clock_, faults_).List("snapshots")->back(); };
  const std::string path = find();
  const std::string content = disks_[1].Content(path);
  Use();
  disks_[1].Damage(find(), 1000, 1);
  // A state machine with its own thread reads the snapshot only after the start.
  options_.driver.machine_thread = true;
  ExpectRefusedAndKept(path, content);
}

TEST_F(MixedFilesTest, AStartThatRefusesAPeersSnapshotKeepsItsOwn) {
  Bootstrap();
  const auto take_snapshot = [this](uint32_t number) {
    EXPECT_EQ(Put(number), absl::OkStatus());
    At(number).TakeSnapshot();
    clock_.Advance(kSecond);
    return "snapshots/" + MemoryFiles(disks_[number], clock_, faults_).List("snapshots")->back();
  };
  const std::string own = take_snapshot(1);
  processes_.erase(1);
  clock_.Advance(10 * kSecond);
  const uint32_t leader = At(2).state().leader.number;
  const std::string newer = take_snapshot(leader);
  disks_[1].SetContent(newer, disks_[leader].Content(newer));
  EXPECT_FALSE(TryStart(1).ok());
  EXPECT_TRUE(disks_[1].Exists(own));
}

}  // namespace
}  // namespace lockstep::runtime
