#include "extras/adapters/record_disk.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace lockstep::sim::adapter {
namespace {

class RecordDiskTest : public ::testing::Test {
 protected:
  // Carries out lines that begin with `write` or `put`.
  void Store(const std::string& lines) {
    AdapterOutput output;
    const std::string text = lines + "state 0 follower 0 0\n";
    ASSERT_TRUE(ParseOutput(text, output).ok());
    for (const AdapterEffect& effect : output.effects) {
      if (effect.kind == AdapterEffect::Kind::kPut) disk_.Put(effect.record);
      if (effect.kind == AdapterEffect::Kind::kWrite) disk_.Write(effect.record);
    }
  }

  std::string problems_;
  RecordDisk disk_{{}, [this](const StoredRecord&, const std::string& problem) { problems_ += problem; }};
};

TEST_F(RecordDiskTest, OnlySyncedRecordsSurvive) {
  Store("write entry 1 1 noop\nwrite term 1 2\nwrite entry 2 1 command 5\n");
  EXPECT_EQ(disk_.Lines(), "");
  disk_.SyncTo(2);
  disk_.DropUnsynced();
  disk_.SyncTo(disk_.end());
  EXPECT_EQ(disk_.Lines(), "term 1 2\nentry 1 1 noop\n");
}

TEST_F(RecordDiskTest, APutOvertakesOnlyOtherFiles) {
  Store("write entry 1 1 noop\nwrite key a x\nput term 1 0\nput key b y\n");
  EXPECT_EQ(disk_.Lines(), "term 1 0\nkey b y\n");
  Store("put entry 2 1 noop\n");
  EXPECT_EQ(disk_.Lines(), "term 1 0\nkey b y\nentry 1 1 noop\nentry 2 1 noop\n");
}

TEST_F(RecordDiskTest, AnEntryReplacesTheRestOfTheLog) {
  Store("put entry 1 1 noop\nput entry 2 1 noop\nput entry 3 1 noop\nput entry 2 2 noop z\n");
  EXPECT_EQ(disk_.Lines(), "entry 1 1 noop\nentry 2 2 noop z\n");
  Store("put truncate 2\n");
  EXPECT_EQ(disk_.Lines(), "entry 1 1 noop\n");
}

TEST_F(RecordDiskTest, ASnapshotKeepsOnlyALogThatHasItsLastEntry) {
  Store("put entry 1 1 noop\nput entry 2 1 noop\nput entry 3 1 noop\nput snapshot 2 1 1\nput compact 1\n");
  EXPECT_EQ(disk_.Lines(), "snapshot 2 1 1\nentry 2 1 noop\nentry 3 1 noop\n");
  Store("put snapshot 3 2 1\nput entry 4 2 noop\n");
  EXPECT_EQ(disk_.Lines(), "snapshot 3 2 1\nentry 4 2 noop\n");
  EXPECT_EQ(problems_, "");
}

TEST_F(RecordDiskTest, GapsAreReported) {
  Store("put entry 2 1 noop\nput entry 1 1 noop\nput compact 1\n");
  EXPECT_THAT(problems_, ::testing::HasSubstr("stores an entry at index 2, but its stored log ends at 0"));
  EXPECT_THAT(problems_, ::testing::HasSubstr("compacts its log up to index 1, but its snapshot ends at 0"));
  EXPECT_EQ(disk_.Lines(), "entry 1 1 noop\n");
}

}  // namespace
}  // namespace lockstep::sim::adapter
