// Tests how the znodes interact with the rest of the key-value state machine (Machine): cluster versions, log
// timestamps, alarms, members, snapshots and the state hash.
#include "kvsm/znode_host.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvsm/cluster_version.h"
#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/state_hasher.h"
#include "kvsm/testing/engines.h"
#include "kvsm/testing/znode_writer.h"

namespace lockstep::kvsm {
namespace {

using testing::HasSubstr;
using testing::Optional;
using testing::StartsWith;

class ZnodeHostTest : public testing::TestWithParam<EngineKind> {
 protected:
  static constexpr int64_t kSessionMillis = ZnodeWriter::kLeaseMillis + ZnodeWriter::kTimeoutMillis;

  static std::shared_ptr<Machine> NewMachine() {
    auto machine = std::make_shared<Machine>(MakeEngine(GetParam()));
    machine->work().SetSlice(3);
    return machine;
  }
  // Applies a command incrementally, in steps that each have a limited work budget (Slice).
  static Error ApplyTo(Machine& machine, const std::string& command) {
    std::string reply;
    while (machine.ApplySome(command, Slice(machine.work()), reply)) {
    }
    return DecodeReply(reply).value_or(Reply{Error::kEmptyKey}).error;
  }
  Error Apply(const std::string& command) { return ApplyTo(*machine_, command); }
  Error Apply(CommandKind kind, const google::protobuf::MessageLite& request) {
    return Apply(EncodeCommand(kind, 0, request.SerializeAsString()));
  }
  Error SetVersion(uint32_t version, bool is_downgraded) {
    proto::SetClusterVersion request;
    request.set_version(version);
    request.set_is_downgraded(is_downgraded);
    return Apply(CommandKind::kSetClusterVersion, request);
  }
  void SetAlarm(etcdserverpb::AlarmType type, bool is_active) {
    etcdserverpb::AlarmRequest request;
    request.set_action(is_active ? etcdserverpb::AlarmRequest::ACTIVATE : etcdserverpb::AlarmRequest::DEACTIVATE);
    request.set_alarm(type);
    ASSERT_EQ(Apply(CommandKind::kAlarm, request), Error::kNone);
  }
  void AddMember(const std::string& url, bool is_learner = false) {
    proto::ChangeMember change;
    change.mutable_member()->add_peerurls(url);
    change.mutable_member()->set_islearner(is_learner);
    ASSERT_EQ(Apply(CommandKind::kChangeMember, change), Error::kNone);
  }
  void Expire(int64_t log_millis) { Apply(EncodeCommand(CommandKind::kExpireLeases, log_millis, "")); }

  static std::string ReadAll(Image& image) {
    std::string bytes;
    for (std::string piece = image.Read(50); !piece.empty(); piece = image.Read(50)) bytes += piece;
    return bytes;
  }
  static std::string ImageOf(const std::shared_ptr<Machine>& machine) {
    Image image(machine);
    return ReadAll(image);
  }
  static absl::StatusOr<std::shared_ptr<Machine>> Load(std::string_view image) {
    ImageReader reader(MakeEngine(GetParam()));
    for (size_t at = 0; at < image.size(); at += 7) {
      if (absl::Status status = reader.Take(image.substr(at, 7)); !status.ok()) return status;
    }
    return reader.Finish();
  }
  static uint32_t Finish(StateHasher& hasher, const Machine& machine) {
    while (hasher.Step(Slice(machine.work()))) {
    }
    return hasher.hash();
  }
  static uint32_t HashOf(const std::shared_ptr<Machine>& machine) {
    StateHasher hasher(machine);
    return Finish(hasher, *machine);
  }
  std::optional<std::string> Data(std::string_view path) const { return ZnodeData(*machine_, path); }

  std::shared_ptr<Machine> machine_ = NewMachine();
  ZnodeWriter writer_;
};

TEST_P(ZnodeHostTest, ABatchAfterADowngradeHasNoEffect) {
  ASSERT_EQ(SetVersion(kClusterVersionChecks, /*is_downgraded=*/true), Error::kNone);
  const std::string before = ImageOf(machine_);
  const std::string command = writer_.Create("/a", "1").Command(500);
  EXPECT_EQ(Apply(command), Error::kClusterVersionUnavailable);
  EXPECT_EQ(machine_->znodes(), nullptr);
  EXPECT_EQ(ImageOf(machine_), before);
  EXPECT_THAT(before, StartsWith("lockstep.kv 1\n"));

  ASSERT_EQ(SetVersion(kClusterVersionZnodes, /*is_downgraded=*/false), Error::kNone);
  EXPECT_EQ(Apply(command), Error::kNone);
  EXPECT_EQ(Data("/a"), "1");
  EXPECT_EQ(machine_->log_millis(), 500);
}

TEST_P(ZnodeHostTest, ADowngradeAfterABatchHasNoEffect) {
  ASSERT_EQ(SetVersion(kClusterVersionZnodes, /*is_downgraded=*/false), Error::kNone);
  ASSERT_EQ(Apply(writer_.Command()), Error::kNone);
  EXPECT_EQ(SetVersion(kClusterVersionChecks, /*is_downgraded=*/true), Error::kInvalidDowngradeTargetVersion);
  EXPECT_EQ(machine_->cluster_version(), kClusterVersionZnodes);
  EXPECT_FALSE(machine_->is_downgraded());
  ASSERT_EQ(SetVersion(kClusterVersionSasl, /*is_downgraded=*/false), Error::kNone);
  EXPECT_EQ(SetVersion(kClusterVersionZnodes, /*is_downgraded=*/true), Error::kInvalidDowngradeTargetVersion);
}

TEST_P(ZnodeHostTest, AMemberThatHasForgottenTheClusterVersionDoesNotDiverge) {
  const std::shared_ptr<Machine> forgetful = NewMachine();
  ASSERT_EQ(SetVersion(kClusterVersionZnodes, /*is_downgraded=*/false), Error::kNone);
  for (const std::string& command : {EncodeCommand(CommandKind::kCheckState, 0, ""), writer_.Create("/a").Command()}) {
    ASSERT_EQ(Apply(command), Error::kNone);
    ASSERT_EQ(ApplyTo(*forgetful, command), Error::kNone);
  }
  EXPECT_EQ(ImageOf(forgetful), ImageOf(machine_));
}

TEST_P(ZnodeHostTest, AnUnknownRecordIsUnsupported) {
  const std::string command = writer_.Command();
  EXPECT_TRUE(CheckSupportedCommand(command).ok());
  const std::string unknown = command + std::string("\0\0\0\x63", 4);
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckSupportedCommand(unknown)));
  EXPECT_NE(Apply(unknown), Error::kNone);
  EXPECT_EQ(machine_->znodes(), nullptr);
}

TEST_P(ZnodeHostTest, ASessionExpiresByTheLogTime) {
  Apply(writer_.Create("/e", "", znodes::CreateMode::kEphemeral).Command(1000));
  EXPECT_FALSE(machine_->HasExpired(1000 + kSessionMillis - 1));
  Expire(1000 + kSessionMillis - 1);
  EXPECT_EQ(Data("/e"), "");
  EXPECT_TRUE(machine_->HasExpired(1000 + kSessionMillis + 1));
  Expire(1000 + kSessionMillis + 1);
  EXPECT_EQ(Data("/e"), std::nullopt);
  EXPECT_FALSE(machine_->HasExpired(machine_->log_millis()));
}

TEST_P(ZnodeHostTest, ANewLeaderGivesEverySessionAFullTimeout) {
  Apply(writer_.Create("/e", "", znodes::CreateMode::kEphemeral).Command(1000));
  const int64_t now = 1000 + kSessionMillis - 1;
  Expire(now);
  Expire(0);
  Expire(now + ZnodeWriter::kTimeoutMillis - 1);
  EXPECT_EQ(Data("/e"), "");
  Expire(now + 2 * kSessionMillis);
  EXPECT_EQ(Data("/e"), std::nullopt);
}

TEST_P(ZnodeHostTest, TheNoSpaceAlarmAllowsOnlyDeletions) {
  const int64_t empty = machine_->bytes();
  Apply(writer_.Create("/a", std::string(5000, 'a')).Create("/b", "old").Command());
  EXPECT_GT(machine_->bytes(), empty + 5000);
  SetAlarm(etcdserverpb::NOSPACE, /*is_active=*/true);
  Apply(writer_.Create("/c").Set("/b", "newer").Delete("/a").Command());
  EXPECT_EQ(Data("/a"), std::nullopt);
  EXPECT_EQ(Data("/b"), "old");
  EXPECT_EQ(Data("/c"), std::nullopt);
  EXPECT_LT(machine_->bytes(), empty + 5000);
  SetAlarm(etcdserverpb::NOSPACE, /*is_active=*/false);
  Apply(writer_.Create("/c").Command());
  EXPECT_EQ(Data("/c"), "");
}

TEST_P(ZnodeHostTest, TheCorruptAlarmRefusesBatches) {
  Apply(writer_.Command());
  SetAlarm(etcdserverpb::CORRUPT, /*is_active=*/true);
  EXPECT_EQ(Apply(writer_.Create("/a").Command()), Error::kCorrupt);
  EXPECT_EQ(Data("/a"), std::nullopt);
}

TEST_P(ZnodeHostTest, TheConfigurationFollowsTheMembers) {
  AddMember("http://one.example:2380");
  Apply(writer_.Command());
  EXPECT_THAT(Data("/zookeeper/config"), Optional(StartsWith("server.1=one.example:2380:0:participant\nversion=")));
  AddMember("https://[::1]:7001", /*is_learner=*/true);
  AddMember("http://a;b\nserver.9=c:1");
  EXPECT_THAT(Data("/zookeeper/config"), Optional(StartsWith("server.1=one.example:2380:0:participant\n"
                                                             "server.2=[::1]:7001:0:observer\n"
                                                             "server.3=localhost:2380:0:participant\nversion=")));
}

TEST_P(ZnodeHostTest, AnImageIsFrozenAndRestoresTheSameState) {
  AddMember("http://one.example:2380");
  etcdserverpb::PutRequest put;
  put.set_key("key");
  Apply(CommandKind::kPut, put);
  for (int i = 0; i < 30; ++i) writer_.Create(absl::StrCat("/n", i), "old");
  Apply(writer_.Create("/e", "", znodes::CreateMode::kEphemeral).Command(1000));
  const std::string expected = ImageOf(machine_);
  EXPECT_THAT(expected, StartsWith("lockstep.kv 2\n"));

  Image image(machine_);
  std::string bytes = image.Read(1);
  bytes += image.Read(1);
  ASSERT_LT(bytes.size(), expected.size() / 2);
  for (int i = 0; i < 30; i += 2) writer_.Delete(absl::StrCat("/n", i)).Set(absl::StrCat("/n", i + 1), "new");
  const std::string later = writer_.Create("/z").Close().Command(2000);
  Apply(later);
  EXPECT_EQ(bytes + ReadAll(image), expected);

  const auto restored = Load(expected);
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(ImageOf(*restored), expected);
  ApplyTo(**restored, later);
  EXPECT_EQ(ImageOf(*restored), ImageOf(machine_));
  EXPECT_EQ((*restored)->bytes(), machine_->bytes());
  while ((*restored)->Dismantle(Slice((*restored)->work()))) {
  }
}

TEST_P(ZnodeHostTest, AnInconsistentImageIsRefused) {
  proto::SnapshotHead head;
  head.set_revision(1);
  const auto error_of = [&head](char version, bool has_row) {
    std::string image;
    AppendImageHead(image, head);
    image[image.find('\n') - 1] = version;
    if (has_row) AppendImageZnodeRow(image, "\xff", "no row");
    AppendImageEnd(image);
    return Load(image).status();
  };
  EXPECT_TRUE(error_of('1', /*has_row=*/false).ok());
  EXPECT_TRUE(absl::IsDataLoss(error_of('1', /*has_row=*/true)));
  EXPECT_TRUE(absl::IsDataLoss(error_of('2', /*has_row=*/false)));
  head.set_has_znodes(true);
  EXPECT_TRUE(absl::IsDataLoss(error_of('1', /*has_row=*/false)));
  EXPECT_TRUE(absl::IsDataLoss(error_of('2', /*has_row=*/false)));
  EXPECT_TRUE(absl::IsDataLoss(error_of('2', /*has_row=*/true)));
  head.set_cluster_version(kClusterVersionMax + 1);
  EXPECT_THAT(std::string(error_of('2', /*has_row=*/true).message()), HasSubstr("newer Lockstep"));
}

TEST_P(ZnodeHostTest, TheHashCoversZnodesAsOfItsStart) {
  const std::shared_ptr<Machine> same = NewMachine();
  const std::shared_ptr<Machine> different = NewMachine();
  const std::string command = writer_.Create("/a", "x").Command();
  Apply(command);
  ApplyTo(*same, command);
  ApplyTo(*different, ZnodeWriter().Create("/a", "y").Command());
  EXPECT_NE(HashOf(machine_), HashOf(different));

  StateHasher hasher(machine_);
  Apply(writer_.Set("/a", "z").Command());
  EXPECT_EQ(Finish(hasher, *machine_), HashOf(same));
  EXPECT_NE(StateHasher(machine_).summary(), StateHasher(same).summary());
}

INSTANTIATE_TEST_SUITE_P(Engines, ZnodeHostTest, testing::Values(EngineKind::kMemory, EngineKind::kDisk), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm
