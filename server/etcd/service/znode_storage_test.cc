// Tests that znodes survive restarts, crashes, snapshots, checkpoints and backups, with the memory and disk engines.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvsm/cluster_version.h"
#include "kvsm/testing/engines.h"
#include "kvsm/testing/znode_writer.h"
#include "runtime/snapshot_source.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/etcd/files/etcd_backup.h"
#include "server/etcd/files/etcd_state.h"
#include "server/etcd/restore/raised_image.h"
#include "server/etcd/restore/restored_image.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using kvsm::ZnodeData;
using kvsm::ZnodeWriter;

// ChangedPaths records the path of each znode that changes.
class ChangedPaths final : public znodes::Observer {
 public:
  bool OnBatch(const znodes::BatchHeader&) override { return false; }
  void OnOpen(znodes::OwnerId, const znodes::Open&, int64_t) override {}
  void OnChange(const znodes::Change& change) override { paths.emplace_back(change.path); }
  void OnWrite(const znodes::Write&, znodes::Error, std::string_view) override {}
  void OnSessionEnded(znodes::SessionId) override {}

  std::vector<std::string> paths;
};

// Each test applies its commands to a disk-backed state machine and to an in-memory one, which serves as the reference.
class ZnodeStorageTest : public testing::Test {
 protected:
  static constexpr int kNodes = 40;
  static constexpr int64_t kStartMillis = 1'000'000;

  ZnodeStorageTest() { Restart(); }

  // Reopens the files, as a restarted process would.
  void Restart() {
    disk_ = nullptr;
    auto opened = kvsm::DiskDatabase::Open(kvsm::DiskOptionsOfTests(files_));
    LOCKSTEP_CHECK(opened.ok());
    disk_ = std::make_unique<KvMachine>(*std::move(opened));
    std::vector<runtime::Note> notes;
    const auto found = disk_->durable()->Open(notes);
    ASSERT_TRUE(found.ok()) << found.status();
    position_ = *found;
    disk_->SetSlice(4);
  }
  static void ApplyTo(KvMachine& machine, const std::string& bytes) {
    std::vector<std::string> replies;
    machine.Apply(std::vector<runtime::Command>{{.index = 1, .term = 1, .bytes = bytes}}, replies);
  }
  void ApplyAndCommit(const std::string& bytes) {
    ApplyTo(memory_, bytes);
    ApplyTo(*disk_, bytes);
    position_ = {1, position_.index + 1};
    ASSERT_TRUE(disk_->durable()->Commit(position_, {}).ok());
  }
  // Creates a key, a lease, and persistent and ephemeral znodes. One path is longer than a key of bbolt may be.
  void Fill() {
    etcdserverpb::PutRequest put;
    put.set_key("key");
    ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kPut, kStartMillis, put.SerializeAsString()));
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(7);
    grant.set_ttl(60);
    ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kLeaseGrant, kStartMillis, grant.SerializeAsString()));
    for (int i = 0; i < kNodes; ++i) {
      writer_.Create(absl::StrCat("/p", i), std::string(static_cast<size_t>(i) * 200, 'p'));
      writer_.Create(absl::StrCat("/p", i, "/e"), "e", znodes::CreateMode::kEphemeral);
    }
    ApplyAndCommit(writer_.Create("/" + std::string(40'000, 'x')).Command(kStartMillis));
    ASSERT_EQ(memory_.state()->znodes()->statistics().ephemerals, kNodes);
  }
  static std::string TextOf(runtime::SnapshotSource& source) {
    const absl::StatusOr<std::string> text = runtime::ReadToEnd(source);
    EXPECT_TRUE(text.ok()) << text.status();
    return text.value_or("");
  }
  static std::string ImageOf(KvMachine& machine) { return TextOf(*machine.Freeze()); }
  // Expects the two state machines to produce equal snapshots and equal backups. Both are checked because the disk
  // engine builds a snapshot from its stored rows, but a backup from the znode tree in memory.
  void ExpectSameState() {
    EXPECT_TRUE(ImageOf(*disk_) == ImageOf(memory_));
    EXPECT_TRUE(EtcdBackupOf(*disk_) == EtcdBackupOf(memory_));
  }
  static std::string EtcdBackupOf(KvMachine& machine) {
    EtcdBackup backup(machine.state());
    return TextOf(backup);
  }
  std::string StoredFormat() const {
    std::string format;
    disk_->state()->ScanRows("\1f", [&format](std::string_view, std::string_view value) { format = value; });
    return format;
  }
  // Restores `backup` as `lockstepd restore` does.
  static absl::Status RestoreBackup(runtime::SnapshotSource& backup, int64_t bump, KvMachine& machine) {
    RestoredImage image(backup, {{"new", {"http://new.example:1"}}});
    RaisedImage bumped(image, {.bump = bump}, {});
    absl::Status status = bump > 0 ? machine.Restore(bumped) : machine.Restore(image);
    machine.OnRestored();
    return status;
  }

  std::shared_ptr<rocksdb::Env> files_ = kvsm::MakeFilesInMemory();
  std::unique_ptr<KvMachine> disk_;
  KvMachine memory_;
  LogPosition position_;
  ZnodeWriter writer_;
};

TEST_F(ZnodeStorageTest, ARestartResumesFromTheLastCommit) {
  Fill();
  Restart();
  ExpectSameState();
  ApplyAndCommit(writer_.Set("/p1", "new").Delete("/p2/e").Delete("/p2").Command(kStartMillis + 1));
  ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kExpireLeases, kStartMillis + 3000, ""));
  ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kExpireLeases, 0, ""));
  Restart();
  ExpectSameState();
  kvsm::proto::ChangeMember change;
  change.mutable_member()->add_peerurls("http://one.example:1");
  ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kChangeMember, 0, change.SerializeAsString()));
  Restart();
  ExpectSameState();
  ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kExpireLeases, kStartMillis + 20'000, ""));
  Restart();
  ExpectSameState();
  EXPECT_EQ(ZnodeData(*disk_->state(), "/p1"), "new");
  EXPECT_EQ(disk_->state()->znodes()->statistics().ephemerals, 0);
}

TEST_F(ZnodeStorageTest, ACrashBeforeTheCommitUndoesAWholeCommand) {
  Fill();
  const std::string close = writer_.Close().Command(kStartMillis + 1);
  const std::vector<runtime::Command> commands = {{.index = 9, .term = 1, .bytes = close}};
  int slices = 1;
  for (bool is_done = false; !is_done; slices += 3) {
    std::vector<std::string> replies;
    for (int i = 0; i < slices && !is_done; ++i) is_done = disk_->ApplySome(commands, replies) == 1;
    Restart();
    ASSERT_TRUE(ImageOf(*disk_) == ImageOf(memory_)) << "after " << slices << " slices";
  }
  EXPECT_GT(slices, 10);
  ApplyAndCommit(close);
  Restart();
  ExpectSameState();
}

TEST_F(ZnodeStorageTest, TheFormatChangesWithTheFirstCommittedZnode) {
  ApplyAndCommit(kvsm::EncodeCommand(CommandKind::kExpireLeases, 0, ""));
  const std::string first = writer_.Create("/a").Command();
  ApplyTo(*disk_, first);
  Restart();
  EXPECT_EQ(StoredFormat(), "3");
  EXPECT_EQ(disk_->state()->znodes(), nullptr);
  ApplyAndCommit(first);
  Restart();
  EXPECT_EQ(StoredFormat(), "4");
}

TEST_F(ZnodeStorageTest, AnImageFromDiskIsFrozenAndIncludesUncommittedCommands) {
  Fill();
  const std::string uncommitted = writer_.Set("/p1", "new").Command();
  ApplyTo(*disk_, uncommitted);
  ApplyTo(memory_, uncommitted);
  const std::string expected = ImageOf(memory_);
  std::unique_ptr<runtime::SnapshotSource> frozen = disk_->Freeze();
  ApplyAndCommit(writer_.Set("/p1", "newer").Close().Command());
  EXPECT_TRUE(TextOf(*frozen) == expected);
  frozen = nullptr;
  Restart();
  ExpectSameState();
}

TEST_F(ZnodeStorageTest, ASnapshotMovesBetweenTheEngines) {
  Fill();
  KvMachine from_disk;
  ASSERT_TRUE(from_disk.Restore(*disk_->Freeze()).ok());
  EXPECT_TRUE(ImageOf(from_disk) == ImageOf(memory_));

  ApplyTo(*disk_, ZnodeWriter(2).Create("/replaced").Command());
  ApplyTo(memory_, writer_.Delete("/p3/e").Command());
  ASSERT_TRUE(disk_->durable()->Restore(position_, {}, *memory_.Freeze()).ok());
  disk_->OnRestored();
  ApplyAndCommit(writer_.Set("/p3", "new").Command());
  while (disk_->Collect()) {
  }
  Restart();
  ExpectSameState();
  EXPECT_EQ(StoredFormat(), "4");
}

TEST_F(ZnodeStorageTest, ACheckpointCarriesZnodesAndTheObserverSurvivesIt) {
  Fill();
  const auto copied = disk_->durable()->Copy()();
  ASSERT_TRUE(copied.ok()) << copied.status();
  files_ = kvsm::MakeFilesInMemory();
  Restart();
  ChangedPaths observer;
  disk_->SetZnodeObserver(&observer, [&observer] { observer.paths.emplace_back("replaced"); });
  std::vector<runtime::Note> notes;
  ASSERT_TRUE(disk_->durable()->RestoreFiles(copied->last, *copied->files, notes).ok());
  position_ = copied->last;
  ApplyAndCommit(writer_.Set("/p1", "new").Command());
  EXPECT_THAT(observer.paths, testing::ElementsAre("replaced", "/p1"));
  ExpectSameState();
  disk_ = nullptr;
}

TEST_F(ZnodeStorageTest, ABackupWithoutZnodesHasNoBucketForThem) {
  EXPECT_THAT(EtcdBackupOf(memory_), testing::Not(testing::HasSubstr("znodes")));
}

TEST_F(ZnodeStorageTest, BothFormsOfBackupRestoreTheSameState) {
  Fill();
  EtcdBackup backup(disk_->state());
  const std::unique_ptr<runtime::SnapshotSource> image = disk_->Freeze();
  const int64_t zxid = memory_.state()->znodes()->zxid();
  ApplyAndCommit(writer_.Set("/p1", "after the backup").Command());
  const auto database = EtcdState::Open(TextOf(backup));
  ASSERT_TRUE(database.ok()) << database.status();

  for (runtime::SnapshotSource* const source : {static_cast<runtime::SnapshotSource*>(database->get()), image.get()}) {
    KvMachine restored;
    const absl::Status status = RestoreBackup(*source, /*bump=*/1000, restored);
    ASSERT_TRUE(status.ok()) << status;
    const kvsm::Machine& state = *restored.state();
    EXPECT_EQ(state.cluster_version(), kvsm::kClusterVersionZnodes);
    EXPECT_EQ(state.znodes()->zxid(), zxid + 1000);
    EXPECT_EQ(ZnodeData(state, "/p1"), std::string(200, 'p'));
    EXPECT_EQ(state.znodes()->Find("/p1/e")->stat, memory_.state()->znodes()->Find("/p1/e")->stat);
    EXPECT_EQ(state.key_count(), 1);
    EXPECT_EQ(state.FindLease(7)->deadline_millis, state.log_millis() + 60'000);

    ApplyTo(restored, kvsm::EncodeCommand(CommandKind::kExpireLeases, 0, ""));
    const int64_t begun = state.log_millis();
    ApplyTo(restored, ZnodeWriter(2).Command(begun));
    EXPECT_THAT(ZnodeData(state, "/zookeeper/config"), testing::Optional(testing::HasSubstr("new.example")));
    EXPECT_FALSE(state.HasExpired(begun + ZnodeWriter::kTimeoutMillis - 1));
    ApplyTo(restored, kvsm::EncodeCommand(CommandKind::kExpireLeases, begun + 10'000, ""));
    EXPECT_EQ(state.znodes()->statistics().ephemerals, 0);
    // The stand-in for later sessions is left.
    EXPECT_EQ(state.znodes()->statistics().sessions, 1);
    ApplyTo(restored, kvsm::EncodeCommand(CommandKind::kExpireLeases, begun + 50'000, ""));
    EXPECT_EQ(state.znodes()->statistics().sessions, 0);
  }
}

TEST_F(ZnodeStorageTest, NoKeyOfABackupIsTooLongForEtcd) {
  Fill();
  const std::string backup = EtcdBackupOf(memory_);
  const auto file = BboltReader::Open(backup);
  ASSERT_TRUE(file.ok()) << file.status();
  int entries = 0;
  for (auto cursor = file->Bucket("lockstep.znodes"); cursor.Next(); ++entries) EXPECT_EQ(cursor.key().size(), 8u);
  EXPECT_GT(entries, 2 * kNodes);
}

TEST_F(ZnodeStorageTest, ARestoreRefusesDamagedZnodesAndAnOverflowingZxid) {
  Fill();
  KvMachine restored;
  std::string image = ImageOf(memory_);
  const absl::Status too_far = RestoreBackup(*memory_.Freeze(), Raise::kBumpedMax - 10, restored);
  EXPECT_THAT(std::string(too_far.message()), testing::HasSubstr("would raise zxid"));

  // Renaming one znode in the snapshot breaks the sort order of its rows.
  image[image.find("p17")] = '~';
  runtime::TextSource damaged(image);
  RestoredImage staged(damaged, {});
  EXPECT_TRUE(absl::IsDataLoss(runtime::ReadToEnd(staged).status()));
}

}  // namespace
}  // namespace lockstep::server
