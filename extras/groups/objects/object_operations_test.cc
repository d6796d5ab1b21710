// These tests cover what an operator relies on: backups, reports, and the handling of full and hung disks.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/objects/testing/object_cluster.h"

namespace lockstep::runtime::objects {
namespace {

class ObjectOperationsTest : public ObjectCluster {
 protected:
  ~ObjectOperationsTest() override { processes_.clear(); }

  void PutMany(int count) {
    for (int i = 0; i < count; ++i) ASSERT_EQ(Put(absl::StrCat("key", i), 400), absl::OkStatus());
  }
  absl::Status Backup(uint32_t at, ReadLevel level) {
    return Await<Answer>([&](const AnswerDone& done) { At(at).Backup(kGroup, backup_, level, done); }).status;
  }
  // Restores the backup on process 4, as the only process of another cluster.
  absl::Status Restore() {
    processes_.clear();
    backup_disk_.Crash([] { return false; });
    options_.cluster = 43;
    Start(4);
    clock_.Advance(kSecond);
    return Await<absl::StatusOr<NodeId>>(
               [&](const auto& done) { At(4).RestoreGroup(kGroup, "objects", backup_, done); })
        .status();
  }
  void ExpectRestored() {
    ASSERT_EQ(Restore(), absl::OkStatus());
    LosePower(4);
    Start(4);
    Settle();
    ExpectModelAt(4);
  }

  MemoryDisk backup_disk_;
  DataDiskFaults backup_faults_;
  MemoryFiles backup_{backup_disk_, clock_, backup_faults_};
};

TEST_F(ObjectOperationsTest, ASlowBackupKeepsWhatIsDeletedMeanwhileAndRepairsWhatIsDamaged) {
  Begin();
  PutMany(40);
  Settle();
  ASSERT_TRUE(Damage(1, "key0"));
  backup_faults_.delay_micros = 2 * kSecond;
  std::optional<absl::Status> result;
  At(1).Backup(kGroup, backup_, ReadLevel::kLinearizable, [&](const Answer& answer) { result = answer.status; });
  clock_.Advance(3 * kSecond);
  for (const auto& [key, bytes] : model_) ASSERT_EQ(Execute(EncodeDelete(key)), absl::OkStatus());
  clock_.Advance(60 * kSecond);
  ASSERT_EQ(result, absl::OkStatus());
  EXPECT_EQ(StatusAt(1).packs.disk_bytes, 0U);
  EXPECT_TRUE(absl::IsAlreadyExists(Backup(1, ReadLevel::kStale)));
  ExpectRestored();
}

TEST_F(ObjectOperationsTest, ARestartedSurvivorBacksUpItsSnapshotAndItsLog) {
  Begin();
  PutMany(10);
  Settle();
  ASSERT_EQ(Put("recent", 1700), absl::OkStatus());
  clock_.Advance(kSecond / 10);
  processes_.clear();
  Start(2);
  ASSERT_EQ(Backup(2, ReadLevel::kStale), absl::OkStatus());
  ExpectRestored();
}

TEST_F(ObjectOperationsTest, AFailedBackupIsNotRestoredAndCanBeRepeated) {
  Begin();
  PutMany(40);
  backup_faults_.capacity = 8000;
  EXPECT_TRUE(absl::IsResourceExhausted(Backup(1, ReadLevel::kStale)));
  EXPECT_TRUE(absl::IsDataLoss(Restore()));
  options_.cluster = 42;
  Start(1);
  backup_faults_.capacity = UINT64_MAX;
  ASSERT_EQ(Backup(1, ReadLevel::kStale), absl::OkStatus());
  const size_t last = backup_disk_.Content("chunks").size() - 1;
  backup_disk_.Damage("chunks", last, 1);
  EXPECT_TRUE(absl::IsDataLoss(Restore()));
  backup_disk_.Damage("chunks", last, 1);
  ExpectRestored();
}

TEST_F(ObjectOperationsTest, AnIdleGroupWithoutPacksDropsADeletedObjectFromItsSnapshot) {
  Begin();
  PutMany(1);
  Settle();
  processes_.clear();
  for (auto& [number, disks] : disks_) {
    for (const std::string& path : disks.data.Paths()) {
      if (path.ends_with(".pack")) disks.data.Remove(path);
    }
  }
  StartAll();
  Settle();
  ASSERT_EQ(StatusAt(1).lost_objects, 1);
  ASSERT_EQ(Delete("key0"), absl::OkStatus());
  const Index deleted = At(1).Find(kGroup)->state().log.last_index();
  Settle();
  EXPECT_GE(At(1).Find(kGroup)->state().snapshot.last_included.index, deleted);
}

TEST_F(ObjectOperationsTest, ALostObjectIsNamedUntilItIsReplaced) {
  Begin();
  PutMany(20);
  Settle();
  for (uint32_t at = 1; at <= 3; ++at) ASSERT_TRUE(Damage(at, "key13"));
  ReplicaAt(2).StartScrub();
  Settle();
  EXPECT_TRUE(absl::StrContains(At(2).status(kGroup)->health().message(), "1 object (\"key13\")"));
  EXPECT_TRUE(absl::IsDataLoss(Backup(1, ReadLevel::kStale)));
  StartAll();
  Settle();
  for (uint32_t at = 1; at <= 3; ++at) EXPECT_EQ(StatusAt(at).lost_keys, std::vector<std::string>{"key13"});
  ASSERT_EQ(Put("key13", 10), absl::OkStatus());
  EXPECT_EQ(StatusAt(LeaderOf(kGroup)).lost_objects, 0U);
  Settle();
  EXPECT_EQ(At(2).status(kGroup)->health(), absl::OkStatus());
}

TEST_F(ObjectOperationsTest, AScrubContinuesAfterARestart) {
  objects_.scrub_bytes_per_second = 1024;
  Begin();
  PutMany(60);
  Settle();
  Start(3);
  ASSERT_TRUE(Damage(3, "key59"));
  ReplicaAt(3).StartScrub();
  int restarts = 0;
  for (; restarts < 10 && StatusAt(3).repaired_chunks == 0; ++restarts) {
    clock_.Advance(kSecond / 10);
    Start(3);
    clock_.Advance(5 * kSecond);
  }
  EXPECT_GT(restarts, 2);
  EXPECT_LT(restarts, 10);
}

TEST_F(ObjectOperationsTest, AHungDiskDivertsReadsAndEndsTheLeadership) {
  Begin();
  PutMany(1);
  Settle();
  ProcessAt(1).disks.Hang("groups/7-0");
  EXPECT_TRUE(absl::IsUnavailable(Get(1, "key0").status()));
  clock_.Advance(kSecond);
  EXPECT_NE(AwaitLeader(kGroup), 1U);
  EXPECT_FALSE(At(1).status(kGroup)->health().ok());
  EXPECT_FALSE(ReplicaAt(1).Report().can_lead);
  ProcessAt(1).disks.Resume("groups/7-0");
  clock_.Advance(2 * kSecond);
  ExpectModelAt(1);
}

TEST_F(ObjectOperationsTest, NewKeysAreRefusedAtTheBound) {
  objects_.objects_max = 3;
  Begin();
  PutMany(3);
  for (const size_t size : {0, 10, 2000}) {
    EXPECT_TRUE(absl::StrContains(Put("more", size).message(), "objects_max"));
    EXPECT_EQ(Put("key0", size), absl::OkStatus());
  }
  ASSERT_EQ(Delete("key1"), absl::OkStatus());
  EXPECT_EQ(Put("more", 10), absl::OkStatus());
}

TEST_F(ObjectOperationsTest, ManyGroupsShareTheReserveAndDeletionsReturnSpace) {
  constexpr GroupId kGroups = 30;
  constexpr uint64_t kCapacity = 300'000;
  factory_ = [this](const ReplicaContext& context) { return MakeObjectReplica(context, objects_); };
  Start(1);
  for (GroupId group = 1; group <= kGroups; ++group) ASSERT_TRUE(Create(1, group, "objects", FoundersOn({Id(1)})).ok());
  Settle();
  ProcessAt(1).faults.capacity = kCapacity;
  const auto free_bytes = [this] { return kCapacity - disks_[1].data.used_bytes(); };
  const std::string bytes = RandomBytes(400);
  std::vector<std::pair<GroupId, std::string>> stored;
  for (int round = 0; round < 30; ++round) {
    for (GroupId group = 1; group <= kGroups; ++group) {
      const std::string key = absl::StrCat(round);
      const auto done = [&stored, group, key](const Answer& answer) {
        if (DecodeStatusReply(answer.reply).ok()) stored.emplace_back(group, key);
      };
      ASSERT_TRUE(At(1).Find(group)->Propose(SharedBytes(EncodePut(key, Crc32c(bytes), bytes)), done).ok());
    }
    clock_.Advance(kSecond / 100);
  }
  EXPECT_LT(free_bytes(), objects_.free_bytes_min);
  EXPECT_GT(free_bytes(), objects_.free_bytes_min / 4);
  for (const auto& [group, key] : stored) {
    if (std::stoi(key) % 3 != 0) continue;
    ASSERT_EQ(DecodeStatusReply(Propose(group, EncodeDelete(key)).reply), absl::OkStatus());
  }
  Settle();
  EXPECT_GT(free_bytes(), kCapacity / 4);
}

}  // namespace
}  // namespace lockstep::runtime::objects
