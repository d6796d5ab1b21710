#include "runtime/storage/stamp/stamp.h"

#include <gtest/gtest.h>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

class StampTest : public testing::Test {
 protected:
  bool IsForeign(const Stamps& known) { return FindForeignStamp(ReadStamps(files_, "").value(), known) != nullptr; }

  MemoryDisk disk_;
  MemoryClock clock_;
  DiskFaults faults_;
  MemoryFiles files_{disk_, clock_, faults_};
};

TEST_F(StampTest, TheLogMustKnowTheWriterAndHaveGotAsFar) {
  EXPECT_FALSE(IsForeign({}));
  ASSERT_TRUE(SetStamp(files_, "", {7, 10}).ok());
  EXPECT_FALSE(IsForeign({{7, 10}}));
  EXPECT_FALSE(IsForeign({{8, 1}, {7, 11}}));
  EXPECT_TRUE(IsForeign({{7, 9}}));
  EXPECT_TRUE(IsForeign({{8, 10}}));
  ASSERT_TRUE(ReplaceFile(files_, "", "tie-7-10 (copy)", "").ok());
  EXPECT_TRUE(IsForeign({{7, 10}}));
}

TEST_F(StampTest, TheFilesOfEarlierReleasesCountAndAreReplaced) {
  for (const char* name : {"tie-00000000000000ab", "owner-00000000000000ab-1", "store", "store.pending"}) {
    ASSERT_TRUE(RemoveStamps(files_, "").ok());
    ASSERT_TRUE(ReplaceFile(files_, "", name, "lockstep store, format 1: 00000000000000ab\n").ok());
    EXPECT_TRUE(IsForeign({{0xac, 1}})) << name;
    EXPECT_FALSE(IsForeign({{0xab, 1}})) << name;
    ASSERT_TRUE(SetStamp(files_, "", {0xab, 2}).ok());
    EXPECT_EQ(disk_.Paths(), std::vector<std::string>{"tie-00000000000000ab-2"});
  }
}

TEST_F(StampTest, AnOperatorsFilesAreLeftAlone) {
  for (const char* name : {"owner-notes.txt", "store"}) ASSERT_TRUE(ReplaceFile(files_, "", name, "text").ok());
  EXPECT_FALSE(IsForeign({}));
  ASSERT_TRUE(RemoveStamps(files_, "").ok());
  EXPECT_EQ(disk_.Paths().size(), 2);
}

}  // namespace
}  // namespace lockstep::runtime
