// These tests restart a group by force from a survivor whose log needs lost chunks.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/objects/testing/object_cluster.h"

namespace lockstep::runtime::objects {
namespace {

using Keys = std::vector<std::string>;

class LogSalvagerTest : public ObjectCluster {
 protected:
  // Leaves the object "old" in a snapshot, and the others in the log.
  void SetUp() override {
    Begin();
    ASSERT_EQ(Put("old", 1200), absl::OkStatus());
    Settle();
    objects_.reclaim_micros = 100 * kSecond;
    StartAll();
    AwaitLeader(kGroup);
    for (const char* key : {"small", "large", "later"}) {
      ASSERT_EQ(Put(key, key == std::string("large") ? 1700 : 100), absl::OkStatus());
    }
    clock_.Advance(kSecond);
  }

  absl::Status Force(uint32_t at) {
    return Await<absl::StatusOr<NodeId>>([&](const auto& done) { At(at).ForceRestart(kGroup, done); }).status();
  }
  void ForceSurvivor() {
    Start(1);
    clock_.Advance(kSecond);
    ASSERT_EQ(Force(1), absl::OkStatus());
    Settle();
  }
  void DamageHead(const std::string& key, size_t offset) {
    const auto [path, place] = Locate(disks_[1].data, model_.at(key).substr(offset, 16));
    disks_[1].data.Damage(path, place - 1, 1);
  }
  // Expects that exactly `lost` are reported and unreadable, and that the group can grow once they are deleted.
  void ExpectLost(const Keys& lost) {
    for (int start = 0; start < 2; ++start) {
      ASSERT_EQ(At(1).status(kGroup)->stopped(), absl::OkStatus());
      EXPECT_EQ(StatusAt(1).lost_keys, lost);
      Start(1);
      Settle();
    }
    for (const std::string& key : lost) {
      EXPECT_TRUE(absl::IsDataLoss(Get(1, key).status())) << key;
      ASSERT_EQ(Delete(key), absl::OkStatus());
    }
    EXPECT_EQ(At(1).status(kGroup)->health(), absl::OkStatus());
    ASSERT_EQ(Put("new", 700), absl::OkStatus());
    clock_.Advance(120 * kSecond);
    Start(4);
    Join(4, kGroup, "objects");
    ExpectModelAt(1);
    ExpectModelAt(4);
  }
  std::string FindLostWrites() {
    for (const std::string& key : StatusAt(1).lost_keys) {
      if (key.starts_with(kLostWritesPrefix)) return key;
    }
    return "none";
  }
};

TEST_F(LogSalvagerTest, DamagedDataCostsOnlyItsObject) {
  processes_.clear();
  ASSERT_TRUE(Damage(1, "small") && Damage(1, "large", 600));
  ForceSurvivor();
  EXPECT_EQ(Get(1, "large", 1000).value_or(""), model_["large"].substr(1000));
  ExpectLost({"large", "small"});
}

TEST_F(LogSalvagerTest, ACommitNamesTheObjectOfAChunkWithoutAHead) {
  processes_.clear();
  DamageHead("large", 500);
  DamageHead("large", 1500);
  ForceSurvivor();
  EXPECT_EQ(Get(1, "large", 1000, 500).value_or(""), model_["large"].substr(1000, 500));
  ExpectLost({"large", FindLostWrites()});
}

TEST_F(LogSalvagerTest, APutWithoutAHeadIsReportedWithoutItsKey) {
  processes_.clear();
  DamageHead("small", 0);
  ForceSurvivor();
  EXPECT_TRUE(absl::StrContains(At(1).status(kGroup)->health().message(), "may be missing or outdated"));
  model_.erase("small");
  ExpectLost({FindLostWrites()});
}

TEST_F(LogSalvagerTest, ASurvivorWithoutPacksReportsAllObjects) {
  processes_.clear();
  for (const std::string& path : disks_[1].data.Paths()) {
    if (path.ends_with(".pack")) disks_[1].data.Remove(path);
  }
  ForceSurvivor();
  model_.erase("small");
  model_.erase("later");
  ExpectLost({"large", FindLostWrites(), "old"});
}

TEST_F(LogSalvagerTest, AGroupWhoseReplicasHaveAllStoppedGoesOn) {
  for (uint32_t at = 1; at <= 3; ++at) ASSERT_TRUE(Damage(at, "small"));
  StartAll();
  Settle();
  ASSERT_TRUE(absl::IsDataLoss(At(1).status(kGroup)->stopped()));
  LosePower(2);
  LosePower(3);
  ASSERT_EQ(Force(1), absl::OkStatus());
  Settle();
  ExpectLost({"small"});
}

TEST_F(LogSalvagerTest, ASoleVoterGivesUpAChunkOnlyByForce) {
  processes_.clear();
  ForceSurvivor();
  ASSERT_TRUE(Damage(1, "small"));
  Start(1);
  Settle();
  ASSERT_TRUE(absl::IsDataLoss(At(1).status(kGroup)->stopped()));
  ASSERT_EQ(Force(1), absl::OkStatus());
  Settle();
  ExpectLost({"small"});
}

TEST_F(LogSalvagerTest, ALeaderThatCannotSendItsLogCanBeRestarted) {
  MakeLeader(kGroup, 1);
  LosePower(3);
  ASSERT_EQ(Put("missed", 100), absl::OkStatus());
  processes_.clear();
  ASSERT_TRUE(Damage(1, "missed"));
  Start(1);
  Start(3);
  Settle();
  ASSERT_EQ(RaftAt(1).role, Role::kLeader);
  ASSERT_EQ(Force(1), absl::OkStatus());
  Settle();
  ExpectLost({"missed"});
}

// The index of a full pack hides the damage from a start.
TEST_F(LogSalvagerTest, LostWritesAreReportedAfterACrashInTheForcedRestart) {
  ASSERT_EQ(Put("filler", 6000), absl::OkStatus());
  clock_.Advance(kSecond);
  processes_.clear();
  DamageHead("small", 0);
  Start(1);
  clock_.Advance(kSecond);
  ASSERT_EQ(Force(1), absl::OkStatus());
  LosePower(1);
  Start(1);
  Settle();
  EXPECT_NE(FindLostWrites(), "none");
}

TEST_F(LogSalvagerTest, ACrashAtAnyMomentLosesNothingMore) {
  processes_.clear();
  ASSERT_TRUE(Damage(1, "small"));
  const ProcessDisks before{disks_[1].log.Clone(), disks_[1].data.Clone()};
  bool has_ended = false;
  for (int64_t micros = 0; !has_ended; micros += 200) {
    disks_[1] = {before.log.Clone(), before.data.Clone()};
    Start(1);
    clock_.Advance(kSecond);
    At(1).ForceRestart(kGroup, [&has_ended](const auto&) { has_ended = true; });
    clock_.Advance(micros);
    LosePower(1);
    ForceSurvivor();
    ASSERT_TRUE(absl::IsDataLoss(Get(1, "small").status())) << micros;
    for (const char* key : {"old", "large", "later"}) ASSERT_EQ(Get(1, key).value_or(""), model_[key]) << micros;
    processes_.clear();
  }
}

}  // namespace
}  // namespace lockstep::runtime::objects
