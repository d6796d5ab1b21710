#include "extras/groups/objects/object_replica.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/objects/testing/object_cluster.h"

namespace lockstep::runtime::objects {
namespace {

constexpr int64_t kNever = 1'000'000 * kSecond;

class ObjectReplicaTest : public ObjectCluster {
 protected:
  void MustPut(const std::string& key, size_t size) { ASSERT_EQ(Put(key, size), absl::OkStatus()); }
  void MustDelete(const std::string& key) { ASSERT_EQ(Delete(key), absl::OkStatus()); }
  bool HasCaughtUp(uint32_t at) { return RaftAt(at).applied_index == RaftAt(1).log.last_index(); }
  // Stores objects while process 3 is down, so that it needs a snapshot with `chunks` chunks.
  void LeaveBehind(size_t chunks) {
    LosePower(3);
    MustPut("missed", chunks * kTestChunkBytes);
    Settle();
    ASSERT_EQ(RaftAt(1).log.base_index(), RaftAt(1).log.last_index());
  }
};

TEST_F(ObjectReplicaTest, EveryRangeCanBeReadOnEveryReplica) {
  Begin();
  MustPut("empty", 0);
  MustPut("small", 20);
  MustPut("large", 1700);
  clock_.Advance(kSecond);
  for (uint32_t at = 1; at <= 3; ++at) {
    ExpectModelAt(at);
    EXPECT_EQ(Locate(disks_[at].log, model_["small"]).first, "");
    for (const uint64_t offset : {0U, 1U, 499U, 500U, 1699U, 1700U}) {
      for (const uint64_t length : {0U, 1U, 500U, 501U, 5000U}) {
        EXPECT_EQ(Get(at, "large", offset, length).value(), model_["large"].substr(offset, length));
      }
    }
  }
  EXPECT_TRUE(absl::IsOutOfRange(Get(1, "large", 1701).status()));
  EXPECT_TRUE(absl::IsNotFound(Get(1, "none").status()));
  const ObjectInfo old = DecodeInfoReply(Read(kGroup, EncodeStat("small")).reply).value();
  EXPECT_TRUE(DecodeReadReply(Read(kGroup, EncodeRead("small", old.version, 0, 9)).reply).ok());
  MustPut("small", 20);
  EXPECT_TRUE(
      absl::IsFailedPrecondition(DecodeReadReply(Read(kGroup, EncodeRead("small", old.version, 0, 9)).reply).status()));
}

TEST_F(ObjectReplicaTest, AReadThatWaitsDelaysNothingAndKeepsItsChunks) {
  Begin();
  objects_.fetch_timeout_micros = 60 * kSecond;
  Start(1);
  MakeLeader(kGroup, 1);
  MustPut("key", 20 * kTestChunkBytes);
  const std::string bytes = model_["key"];
  ASSERT_TRUE(Damage(1, "key"));
  // Block the peers' disks, so that the repair of the first chunk stays pending.
  for (uint32_t at = 2; at <= 3; ++at) ProcessAt(at).disks.Hang("groups/7-0");
  std::optional<Answer> answer;
  ASSERT_TRUE(At(1)
                  .Find(kGroup)
                  ->Read(EncodeRead("key", 0, 0, bytes.size()), ReadLevel::kStale,
                         [&answer](Answer given) { answer = std::move(given); })
                  .ok());
  MustDelete("key");
  Settle();
  EXPECT_EQ(RaftAt(1).log.base_index(), RaftAt(1).log.last_index());
  EXPECT_FALSE(answer.has_value());
  for (uint32_t at = 2; at <= 3; ++at) ProcessAt(at).disks.Resume("groups/7-0");
  ASSERT_TRUE(clock_.RunUntil([&answer] { return answer.has_value(); }));
  EXPECT_TRUE(DecodeReadReply(answer->reply).value().bytes == bytes);
  EXPECT_EQ(StatusAt(1).fetched_chunks, 1U);
}

TEST_F(ObjectReplicaTest, ARestartReadsOnlyWhatFollowsTheSnapshot) {
  Begin();
  MustPut("old", 100 * kTestChunkBytes);
  Settle();
  MustPut("new", 10 * kTestChunkBytes);
  processes_.clear();
  data_faults_[1].read_bytes = 0;
  StartAll();
  clock_.Advance(5 * kSecond);
  EXPECT_LT(data_faults_[1].read_bytes, 45 * kTestChunkBytes);
  for (uint32_t at = 1; at <= 3; ++at) ExpectModelAt(at);
}

TEST_F(ObjectReplicaTest, AnUploadIsNotIdleWhileItsChunkIsBeingCommitted) {
  objects_.upload_timeout_micros = kSecond / 20;
  objects_.maintenance_micros = kSecond / 200;
  Begin();
  for (auto& [at, process] : processes_) process->faults.delay_micros = kSecond / 20;
  const int64_t before = clock_.ReadMonotonic().micros;
  EXPECT_EQ(Put("slow", 6 * kTestChunkBytes), absl::OkStatus());
  EXPECT_GT(clock_.ReadMonotonic().micros - before, 6 * objects_.upload_timeout_micros);
}

TEST_F(ObjectReplicaTest, AllSpaceReturnsInAnIdleGroup) {
  Begin();
  MustPut("deleted", 9000);
  MustPut("replaced", 9000);
  Settle();
  MustDelete("deleted");
  MustPut("replaced", 0);
  EXPECT_TRUE(absl::IsDataLoss(Execute(EncodePut("refused", 1, RandomBytes(5000)))));
  ASSERT_EQ(SendChunks(1, RandomBytes(9000)), absl::OkStatus());
  Settle();
  EXPECT_EQ(StatusAt(2).uploads, 1U);
  EXPECT_EQ(StatusAt(2).packs.live_entries, 18U);
  clock_.Advance(objects_.upload_timeout_micros);
  for (uint32_t at = 1; at <= 3; ++at) {
    EXPECT_EQ(StatusAt(at).uploads, 0U);
    EXPECT_EQ(StatusAt(at).packs.disk_bytes, 0U);
  }
  const Index last = RaftAt(1).log.last_index();
  Settle();
  EXPECT_EQ(RaftAt(1).log.last_index(), last) << "The group must come to rest.";
}

TEST_F(ObjectReplicaTest, SpaceReturnsAlthoughACrashLostTheCompaction) {
  Begin();
  MustPut("key", 9000);
  MustDelete("key");
  ASSERT_TRUE(clock_.RunUntil([&] { return RaftAt(3).snapshot.last_included.index == RaftAt(1).log.last_index(); }));
  LosePower(3);
  Start(3);
  ASSERT_GT(StatusAt(3).packs.live_entries, 0U);
  Settle();
  Settle();
  EXPECT_EQ(StatusAt(3).packs.disk_bytes, 0U);
}

TEST_F(ObjectReplicaTest, DeletedChunksStayWhileTheSnapshotOnDiskListsThem) {
  objects_.compaction_delay_micros = 20 * kSecond;
  Begin();
  MustPut("key", 9000);
  clock_.Advance(30 * kSecond);
  ASSERT_EQ(RaftAt(3).log.base_index(), RaftAt(3).log.last_index());
  MustDelete("key");
  Settle();
  Start(3);
  EXPECT_TRUE(Stores(3, "key"));
}

TEST_F(ObjectReplicaTest, AReturningReplicaFetchesOnlyWhatItLacks) {
  Begin();
  MustPut("kept", 30 * kTestChunkBytes);
  MustPut("deleted", 9000);
  Settle();
  // On process 3, the chunks of the next object are referenced only by the Raft log, and not by any snapshot.
  MustPut("logged", 5 * kTestChunkBytes);
  clock_.Advance(kSecond);
  LosePower(3);
  MustDelete("deleted");
  LeaveBehind(40);
  Start(3);
  Settle();
  EXPECT_EQ(StatusAt(3).fetched_chunks, 40U);
  EXPECT_EQ(StatusAt(3).packs.live_entries, 75U);
  ExpectModelAt(3);
}

TEST_F(ObjectReplicaTest, ASnapshotAdoptsNoDamagedChunkOfACopiedPack) {
  Begin();
  MustPut("kept", kTestChunkBytes);
  Settle();
  LeaveBehind(40);
  for (const std::string& path : disks_[1].data.Paths()) {
    if (path.ends_with(".pack")) disks_[3].data.SetContent(path, disks_[1].data.Content(path));
  }
  ASSERT_TRUE(Damage(3, "missed"));
  Start(3);
  Settle();
  EXPECT_EQ(StatusAt(3).fetched_chunks, 1U);
  ExpectModelAt(3);
}

TEST_F(ObjectReplicaTest, ANewReplicaGetsObjectsAndOpenUploads) {
  Begin();
  MustPut("key", 9000);
  const std::string bytes = RandomBytes(2000);
  ASSERT_EQ(SendChunks(1, bytes), absl::OkStatus());
  Settle();
  // The leader's copy is damaged, so the new replica must fetch the chunk from another peer.
  ASSERT_TRUE(Damage(1, "key"));
  Start(4);
  Join(4, kGroup, "objects");
  ASSERT_EQ(Execute(EncodeCommit(1, "late", bytes.size(), Crc32c(bytes))), absl::OkStatus());
  model_["late"] = bytes;
  clock_.Advance(kSecond);
  ExpectModelAt(4);
}

TEST_F(ObjectReplicaTest, NoCrashLeavesASnapshotWithoutItsChunksOrLosesWhatWasFetched) {
  Begin();
  LeaveBehind(60);
  uint64_t fetched = 0;
  int crashes = 0;
  // Each iteration cuts the power 150 microseconds later into the snapshot installation than the previous one did.
  for (int64_t micros = 0;; micros += 150) {
    Start(3);
    if (EntriesOf(ReplicaAt(3), "missed").has_value()) break;
    ASSERT_TRUE(clock_.RunUntil([&] { return RaftAt(3).incoming.has_value() && RaftAt(3).incoming->installing; }));
    clock_.Advance(micros);
    fetched += StatusAt(3).fetched_chunks;
    LosePower(3);
    ASSERT_LT(++crashes, 200);
  }
  EXPECT_TRUE(Stores(3, "missed"));
  EXPECT_GT(crashes, 3);
  EXPECT_LE(fetched, 60U);
  Settle();
  ExpectModelAt(3);
}

TEST_F(ObjectReplicaTest, TheSenderKeepsTheChunksOfASnapshotThatIsBeingReceived) {
  Begin();
  LeaveBehind(400);
  data_faults_[3].delay_micros = 2 * kSecond;
  Start(3);
  ASSERT_TRUE(clock_.RunUntil([&] { return StatusAt(3).fetched_chunks > 0; }));
  const Index receiving = RaftAt(3).incoming->last_included.index;
  MustDelete("missed");
  ASSERT_TRUE(clock_.RunUntil([&] { return RaftAt(3).applied_index >= receiving; }, 200 * kSecond));
  EXPECT_GT(RaftAt(1).snapshot.last_included.index, receiving);
  EXPECT_EQ(RaftAt(3).applied_index, receiving);
  EXPECT_TRUE(Stores(3, "missed"));
  data_faults_[3].delay_micros = 300;
  Settle();
  Settle();
  for (uint32_t at = 1; at <= 3; ++at) EXPECT_EQ(StatusAt(at).packs.disk_bytes, 0U) << at;
}

TEST_F(ObjectReplicaTest, AReadRepairsItsChunkOrSaysThatItIsLost) {
  Begin();
  MustPut("key", 2000);
  Settle();
  ASSERT_TRUE(Damage(1, "key", 600) && Damage(2, "key", 600));
  EXPECT_TRUE(Get(2, "key").value() == model_["key"]);
  EXPECT_TRUE(Stores(2, "key"));
  clock_.Advance(2 * kSecond);
  ExpectModelAt(1);

  for (uint32_t at = 1; at <= 3; ++at) ASSERT_TRUE(Damage(at, "key", 1600));
  EXPECT_TRUE(absl::IsDataLoss(Get(1, "key").status()));
  EXPECT_TRUE(Get(1, "key", 0, 1500).ok());
  clock_.Advance(2 * kSecond);
  EXPECT_TRUE(absl::IsDataLoss(StatusAt(1).repair));
  LosePower(3);
  EXPECT_TRUE(absl::IsUnavailable(Get(1, "key").status())) << "Process 3 might have a copy.";
  MustDelete("key");
  Settle();
  Settle();
  EXPECT_EQ(StatusAt(1).packs.missing_entries, 0U);
  EXPECT_EQ(StatusAt(1).repair, absl::OkStatus());
}

TEST_F(ObjectReplicaTest, AResponseIsUsedAfterItsTimeout) {
  Begin();
  MustPut("key", 100);
  Settle();
  ASSERT_TRUE(Damage(3, "key"));
  LosePower(2);
  ProcessAt(1).faults.delay_micros = objects_.fetch_timeout_micros * 3 / 2;
  EXPECT_EQ(Get(3, "key").status(), absl::OkStatus());
}

TEST_F(ObjectReplicaTest, ALostRequestMovesOnAlthoughItsPeerAnswersProbes) {
  Begin();
  MustPut("key", 100);
  Settle();
  ASSERT_TRUE(Damage(3, "key"));
  links_.isolated.insert("1");
  clock_.RunAfter(kSecond / 5, [this] { links_.isolated.clear(); });
  EXPECT_EQ(Get(3, "key").status(), absl::OkStatus());
}

TEST_F(ObjectReplicaTest, ALostChunkHoldsUpAReturningReplicaOnlyUntilItsObjectIsDeleted) {
  Begin();
  LeaveBehind(40);
  MustPut("lost", 100);
  Settle();
  ASSERT_TRUE(Damage(1, "lost") && Damage(2, "lost"));
  Start(3);
  Settle();
  EXPECT_FALSE(HasCaughtUp(3));
  MustDelete("lost");
  Settle();
  ExpectModelAt(3);
  EXPECT_EQ(StatusAt(3).fetched_chunks, 40U);
}

TEST_F(ObjectReplicaTest, TheScrubRepairsDamageAndKeepsItsRate) {
  objects_.scrub_interval_micros = 320 * kSecond;
  objects_.scrub_bytes_per_second = 1000;
  Begin();
  MustPut("key", 40 * kTestChunkBytes);
  ASSERT_TRUE(Damage(2, "key", 100) && Damage(2, "key", 19'900));
  ASSERT_TRUE(clock_.RunUntil([&] { return StatusAt(2).fetched_chunks == 2; }, 400 * kSecond));
  ExpectModelAt(2);
  clock_.Advance(5 * kSecond);
  const uint64_t passes = StatusAt(2).scrub_passes;
  const int64_t start = clock_.now_micros();
  ReplicaAt(2).StartScrub();
  ASSERT_TRUE(clock_.RunUntil([&] { return StatusAt(2).scrub_passes > passes; }));
  EXPECT_GT(clock_.now_micros() - start, 18 * kSecond);
}

TEST_F(ObjectReplicaTest, ADamagedEntryOfTheLogIsRepairedToBeAppliedOrSent) {
  objects_.reclaim_micros = kNever;
  Begin();
  LosePower(3);
  MustPut("key", 30 * kTestChunkBytes);
  clock_.Advance(kSecond);
  ASSERT_TRUE(Damage(2, "key", 600));
  Start(2);
  Start(1);
  MakeLeader(kGroup, 1);
  clock_.Advance(kSecond);
  ExpectModelAt(2);
  // Damage one entry for each way in which the leader reads its log to bring replica 3 up to date. It reads the
  // first entry in the background, and reads the last entry synchronously while it sends that entry.
  ASSERT_TRUE(Damage(1, "key", 0) && Damage(1, "key", 29 * kTestChunkBytes));
  Start(3);
  Settle();
  EXPECT_EQ(StatusAt(1).fetched_chunks, 2U);
  for (uint32_t at = 1; at <= 3; ++at) ExpectModelAt(at);
}

TEST_F(ObjectReplicaTest, AReplicaStopsOnlyOnceItKnowsThatAnEntryOfItsLogIsLost) {
  objects_.reclaim_micros = kNever;
  Begin();
  MustPut("key", 2000);
  clock_.Advance(kSecond);
  for (uint32_t at = 1; at <= 3; ++at) ASSERT_TRUE(Damage(at, "key"));
  ProcessAt(2).disks.Hang("groups/7-0");
  Start(3);
  Settle();
  EXPECT_EQ(At(3).status(kGroup)->node.stopped, absl::OkStatus());
  const absl::Status health = At(3).status(kGroup)->machine.health;
  EXPECT_TRUE(absl::StrContains(health.message(), "the log needs a chunk")) << health;
  ProcessAt(2).disks.Resume("groups/7-0");
  Settle();
  EXPECT_TRUE(absl::IsDataLoss(At(3).status(kGroup)->node.stopped));
}

TEST_F(ObjectReplicaTest, AFullDiskRefusesDataUntilDeletionsMakeRoom) {
  Begin();
  for (uint32_t full = 1; full <= 2; ++full) {
    data_faults_[full].capacity = 60'000;
    absl::Status status;
    for (int i = 0; i < 200 && status.ok(); ++i) status = Put(absl::StrCat("key", i), kTestChunkBytes);
    ASSERT_TRUE(absl::IsResourceExhausted(status)) << status;
    EXPECT_TRUE(absl::StrContains(status.message(), absl::StrCat("disk of process ", full, " is full"))) << status;
    Settle();
    EXPECT_TRUE(absl::IsResourceExhausted(Put("small", 10)));
    for (uint32_t at = 1; at <= 3; ++at) ExpectModelAt(at);
    while (!model_.empty()) MustDelete(std::string(model_.begin()->first));
    Settle();
    MustPut("again", 9000);
    EXPECT_EQ(LeaderOf(kGroup), 1U);
    data_faults_[full].capacity = UINT64_MAX;
  }
}

TEST_F(ObjectReplicaTest, AReturningReplicaWithoutRoomForOldAndNewDataCatchesUp) {
  Begin();
  data_faults_[3].capacity = 60'000;
  MustPut("old", 60 * kTestChunkBytes);
  Settle();
  LosePower(3);
  MustDelete("old");
  LeaveBehind(60);
  Start(3);
  ASSERT_TRUE(clock_.RunUntil([&] { return HasCaughtUp(3); }));
  EXPECT_EQ(StatusAt(3).fetched_chunks, 60U);
  Settle();
  ExpectModelAt(3);
}

TEST_F(ObjectReplicaTest, ABackupWithoutChunksIsRefusedAndSoIsAnOversizedCommand) {
  Begin();
  MustPut("key", 10);
  MemoryDisk disk;
  DiskFaults faults;
  MemoryFiles files(disk, clock_, faults);
  const auto answer =
      Await<Answer>([&](const AnswerDone& done) { At(1).Find(kGroup)->Backup(files, ReadLevel::kStale, done); });
  EXPECT_TRUE(absl::IsFailedPrecondition(answer.status));
  EXPECT_TRUE(disk.Paths().empty());
  const Index last = RaftAt(1).log.last_index();
  EXPECT_TRUE(absl::IsInvalidArgument(Execute(EncodePut("key", 0, std::string(3 << 20, 'x')))));
  EXPECT_EQ(RaftAt(1).log.last_index(), last);
}

TEST_F(ObjectReplicaTest, TheLargestCommandCanBeStoredAndFetched) {
  objects_.packs.pack_bytes = 8 << 20;
  Begin();
  LosePower(3);
  const std::string key(kKeyBytesMax, 'k');
  model_[key] = RandomBytes(kChunkBytesMax);
  ASSERT_EQ(Execute(EncodePut(key, Crc32c(model_[key]), model_[key])), absl::OkStatus());
  Settle();
  Start(3);
  Settle();
  EXPECT_EQ(StatusAt(3).fetched_chunks, 1U);
  ExpectModelAt(3);
}

TEST(ObjectOptionsTest, TheErrorNamesTheField) {
  EXPECT_EQ(ValidateObjectOptions({}), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(ValidateObjectOptions({.maintenance_micros = 0}).message(), "`maintenance_micros`"));
}

// This fixture makes directories as release 77c0248 wrote them, which lack the files `store` and the packs' label.
class UnboundBulkDataTest : public ObjectCluster {
 protected:
  ProcessDisks MakeStore() {
    factory_ = [this](const ReplicaContext& context) -> absl::StatusOr<std::unique_ptr<ReplicaMachine>> {
      return MakeObjectReplica(context, objects_);
    };
    disks_.clear();
    Start(1);
    EXPECT_TRUE(Create(1, kGroup, "objects", FoundersOn({Id(1)})).ok());
    EXPECT_EQ(Put("key", 2000), absl::OkStatus());
    Settle();
    processes_.clear();
    return disks_[1];
  }
  static std::string StampOn(const MemoryDisk& disk, const std::string& directory) {
    for (const std::string& path : disk.Paths()) {
      if (path.starts_with(directory + "tie-")) return path;
    }
    return "";
  }
  static ProcessDisks UnboundCopy(const ProcessDisks& disks) {
    ProcessDisks copy{disks.log.Durable(), disks.data.Durable()};
    copy.log.Remove(StampOn(copy.log, ""));
    for (const std::string& path : copy.data.Paths()) {
      if (absl::StrContains(path, "/tie-")) copy.data.Remove(path);
    }
    return copy;
  }
};

class PackLabelTest : public UnboundBulkDataTest {
 protected:
  void ExpectRefusedAndUnchanged(const std::string& why) {
    const MemoryDisk before = disks_[1].data.Clone();
    Start(1);
    Settle();
    EXPECT_TRUE(absl::StrContains(At(1).CheckRunning(kGroup).message(), why)) << At(1).CheckRunning(kGroup);
    processes_.clear();
    ASSERT_EQ(disks_[1].data.Paths(), before.Paths());
    for (const std::string& path : before.Paths()) EXPECT_EQ(disks_[1].data.Content(path), before.Content(path));
  }
};

TEST_F(PackLabelTest, AnotherReplicasPacksAreRefused) {
  MemoryDisk other = MakeStore().data.Clone();
  other.Remove(StampOn(other, "data/"));
  other.SetContent(StampOn(MakeStore().data, "data/"), "");
  disks_[1].data = other;
  ExpectRefusedAndUnchanged("another replica");
}

TEST_F(PackLabelTest, ALogThatIsOlderThanThePacksIsRefused) {
  const MemoryDisk older = MakeStore().log.Clone();
  Start(1);
  ASSERT_EQ(Put("later", 2000), absl::OkStatus());
  processes_.clear();
  const MemoryDisk newest = std::exchange(disks_[1].log, older);
  ExpectRefusedAndUnchanged("older copy");
  disks_[1].log = newest;
  Start(1);
  Settle();
  EXPECT_EQ(Get(1, "later").value_or(""), model_["later"]);
}

TEST_F(UnboundBulkDataTest, AnOlderLogDeletesNoNewerChunk) {
  const ProcessDisks older = UnboundCopy(MakeStore());
  Start(1);
  ASSERT_EQ(Put("later", 9000), absl::OkStatus());
  Settle();
  processes_.clear();
  const ProcessDisks newest = UnboundCopy(disks_[1]);
  disks_[1] = {older.log, newest.data};
  for (int start = 0; start < 3; ++start) {
    Start(1);
    Settle();
    processes_.clear();
  }
  disks_[1] = {newest.log, UnboundCopy(disks_[1]).data};
  Start(1);
  ASSERT_EQ(At(1).CheckRunning(kGroup), absl::OkStatus());
  Settle();
  EXPECT_TRUE(Get(1, "later").value_or("") == model_["later"]);
}

TEST_F(UnboundBulkDataTest, OnlyItsOwnStoreAdoptsIt) {
  const ProcessDisks other = UnboundCopy(MakeStore());
  const ProcessDisks own = MakeStore();
  disks_[1] = {UnboundCopy(own).log, UnboundCopy(other).data};
  Start(1);
  Settle();
  EXPECT_EQ(At(1).status(kGroup)->phase, ReplicaPhase::kFailed);
  EXPECT_EQ(RemoveReplica(1, kGroup, Removal::kForced), absl::OkStatus());
  Start(1);
  Settle();
  processes_.clear();
  for (const std::string& path : other.data.Paths()) {
    ASSERT_TRUE(disks_[1].data.Exists(path)) << path;
    EXPECT_EQ(disks_[1].data.Content(path), other.data.Content(path));
  }
  EXPECT_EQ(StampOn(disks_[1].data, "data/"), "");

  disks_[1] = UnboundCopy(own);
  Start(1);
  ASSERT_EQ(At(1).CheckRunning(kGroup), absl::OkStatus());
  Settle();
  EXPECT_EQ(Get(1, "key").value_or(""), model_["key"]);
  EXPECT_EQ(StampOn(disks_[1].data, "data/"), "data/" + StampOn(disks_[1].log, ""));
}

}  // namespace
}  // namespace lockstep::runtime::objects
