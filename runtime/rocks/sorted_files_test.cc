#include "runtime/rocks/sorted_files.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>

namespace lockstep::runtime {
namespace {

class SortedFilesTest : public testing::Test {
 protected:
  void SetUp() override { Begin(); }

  // Reopens the files as after a crash.
  void Begin() {
    files_.reset();
    auto opened = StateFiles::Open(
        {.folder = "/state", .cache_bytes = 1 << 20, .unwritten_bytes = 1 << 20, .memory = memory_, .is_killed = true},
        {{.name = "rows"}});
    ASSERT_TRUE(opened.ok()) << opened.status();
    files_ = *std::move(opened);
  }
  std::string Get(StateNumber state, const std::string& key) {
    std::string value;
    return files_->db().Get({}, files_->family(1), StatePrefix(state) + key, &value).ok() ? value : "none";
  }
  std::vector<std::string> Names() {
    std::vector<std::string> names;
    EXPECT_TRUE(memory_->GetChildren("/state", &names).ok());
    return names;
  }
  bool HasUnfinished() {
    const std::vector<std::string> names = Names();
    return std::any_of(names.begin(), names.end(), [](const std::string& name) { return name.starts_with("unfin"); });
  }

  const std::shared_ptr<rocksdb::Env> memory_ = MakeFilesInMemory();
  std::unique_ptr<StateFiles> files_;
};

TEST_F(SortedFilesTest, RowsCanBeReadOnceTheyAreIngestedAndLaterOnesHideThem) {
  const StateNumber state = files_->MakeState();
  SortedFiles rows(*files_, 1);
  ASSERT_TRUE(rows.Ingest().ok()) << "of nothing";
  rows.Put(StatePrefix(state) + "a", "1");
  rows.Put(StatePrefix(state) + "c", "2");
  EXPECT_EQ(Get(state, "a"), "none");
  ASSERT_TRUE(rows.Ingest().ok());
  EXPECT_EQ(Get(state, "a"), "1");
  rows.Put(StatePrefix(state) + "a", "3");
  rows.Put(StatePrefix(state) + "b", "4");
  ASSERT_TRUE(rows.Ingest().ok());
  EXPECT_EQ(Get(state, "a") + Get(state, "b") + Get(state, "c"), "342");
  EXPECT_FALSE(HasUnfinished());
}

TEST_F(SortedFilesTest, ARowOutOfItsOrderIsAnErrorAndLeavesNoFile) {
  {
    SortedFiles rows(*files_, 1);
    rows.Put("b", "1");
    rows.Put("a", "2");
    EXPECT_FALSE(rows.Ingest().ok());
    EXPECT_TRUE(HasUnfinished());
  }
  EXPECT_FALSE(HasUnfinished());
}

// Ingested rows are durable immediately, while the rest of their state is lost.
TEST_F(SortedFilesTest, RowsOfAnInterruptedLoadDoNotLeakIntoAnotherState) {
  const StateNumber state = files_->MakeState();
  {
    SortedFiles rows(*files_, 1);
    rows.Put(StatePrefix(state) + "a", "1");
    ASSERT_TRUE(rows.Ingest().ok());
  }
  ASSERT_TRUE(rocksdb::WriteStringToFile(memory_.get(), "half a file", files_->MakePath()).ok());
  EXPECT_TRUE(HasUnfinished());
  Begin();
  EXPECT_TRUE(HasUnfinished()) << "nothing is removed before the state is accepted";
  ASSERT_TRUE(files_->Sync().ok());
  EXPECT_FALSE(HasUnfinished());
  EXPECT_EQ(files_->kept_state(), 0u);
  EXPECT_EQ(Get(files_->MakeState(), "a"), "none");
}

}  // namespace
}  // namespace lockstep::runtime
