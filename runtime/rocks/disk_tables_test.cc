#include "runtime/rocks/disk_tables.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "runtime/snapshot_source.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kNames = 0;
constexpr size_t kNumbers = 1;
using Texts = std::vector<std::string>;

// This fixture holds the DiskTables of a test state machine. Its snapshots contain only the table of names.
class DiskTablesTest : public testing::Test {
 protected:
  void SetUp() override { Begin(/*is_killed=*/false); }

  // Closes the tables and opens them again, as a new process would. If `is_killed` is true, the newly opened
  // tables will skip their final flush when they are later closed, which simulates a crash.
  void Begin(bool is_killed) {
    tables_.reset();
    auto made = DiskTables::Make({.folder = "/tables",
                                  .cache_bytes = DiskTablesOptions::kCacheBytesMin,
                                  .tables = {{.name = "names", .has_filter = true}, {.name = "numbers"}},
                                  .load = [this](SnapshotSource& source) { return LoadNames(source); },
                                  .replaced = [this] { ++replaced_; },
                                  .memory = memory_,
                                  .is_killed = is_killed});
    ASSERT_TRUE(made.ok()) << made.status();
    tables_ = *std::move(made);
    notes_.clear();
    const auto last = tables_->Open(notes_);
    ASSERT_TRUE(last.ok()) << last.status();
    last_ = *last;
  }
  absl::Status LoadNames(SnapshotSource& source) {
    while (true) {
      const auto name = source.Read(1);
      if (!name.ok() || name->empty()) return name.status();
      tables_->Put(kNames, *name, "loaded");
    }
  }
  std::string Get(size_t table, const std::string& key) {
    std::string value;
    return tables_->Get(table, key, value) ? value : "none";
  }
  static Texts KeysOf(DiskRows rows) {
    Texts keys;
    for (; !rows.is_over(); rows.Next()) keys.emplace_back(rows.key());
    return keys;
  }

  int replaced_ = 0;
  std::shared_ptr<rocksdb::Env> memory_ = MakeFilesInMemory();
  std::unique_ptr<DiskTables> tables_;
  std::vector<Note> notes_;
  LogPosition last_;
};

TEST_F(DiskTablesTest, ChangesAreSeenAtOnceAndInOrder) {
  EXPECT_EQ(last_, LogPosition());
  tables_->Put(kNames, "b", "1");
  tables_->Put(kNames, "a", "2");
  tables_->Put(kNames, "ab", "3");
  tables_->Put(kNumbers, "a", "4");
  ASSERT_TRUE(tables_->Commit({1, 1}, {}).ok());
  EXPECT_EQ(Get(kNames, "a"), "2");
  tables_->Put(kNames, "a", "5");
  tables_->Delete(kNames, "b");
  tables_->Put(kNames, "c", "6");
  EXPECT_EQ(Get(kNames, "a"), "5");
  EXPECT_EQ(Get(kNames, "b"), "none");
  EXPECT_EQ(Get(kNumbers, "a"), "4");
  EXPECT_EQ(KeysOf(tables_->Rows(kNames)), (Texts{"a", "ab", "c"}));
  EXPECT_EQ(KeysOf(tables_->Rows(kNames, "a")), (Texts{"a", "ab"}));
  EXPECT_EQ(KeysOf(tables_->Rows(kNames, "\xff")), Texts());
}

TEST_F(DiskTablesTest, FrozenRowsStayAsTheyWere) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({1, 1}, {}).ok());
  tables_->Put(kNames, "b", "2");
  DiskRows frozen = tables_->FrozenRows(kNames);
  tables_->Delete(kNames, "a");
  tables_->Put(kNames, "c", "3");
  ASSERT_TRUE(tables_->Commit({2, 1}, {}).ok());
  TextSource source("x");
  ASSERT_TRUE(tables_->Restore({3, 1}, {}, source).ok());
  EXPECT_EQ(KeysOf(std::move(frozen)), (Texts{"a", "b"}));
  EXPECT_EQ(KeysOf(tables_->Rows(kNames)), Texts{"x"});
}

TEST_F(DiskTablesTest, AStartFindsWhatWasCommittedWithItsPositionAndNotes) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({3, 7}, std::vector<Note>{{"x", "1"}, {"w", "2"}}).ok());
  ASSERT_TRUE(tables_->Commit({4, 7}, std::vector<Note>{{"x", ""}}).ok());
  tables_->Put(kNames, "a", "lost");
  tables_->Put(kNames, "b", "lost");
  Begin(/*is_killed=*/true);
  EXPECT_EQ(last_, (LogPosition{4, 7}));
  EXPECT_EQ(notes_, (std::vector<Note>{{"w", "2"}}));
  EXPECT_EQ(Get(kNames, "a"), "1");
  EXPECT_EQ(Get(kNames, "b"), "none");

  tables_->Put(kNames, "a", "2");
  ASSERT_TRUE(tables_->Commit({5, 7}, {}).ok());
  ASSERT_TRUE(tables_->Sync()().ok());
  tables_->Put(kNames, "a", "3");
  ASSERT_TRUE(tables_->Commit({6, 7}, {}).ok());
  Begin(/*is_killed=*/false);
  EXPECT_EQ(last_, (LogPosition{5, 7}));
  EXPECT_EQ(Get(kNames, "a"), "2");
}

TEST_F(DiskTablesTest, ARestoredStateTakesThePlaceOfTheOneBefore) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({9, 1}, std::vector<Note>{{"x", "1"}}).ok());
  EXPECT_EQ(Get(kNames, "a"), "1");
  TextSource source("bc");
  ASSERT_TRUE(tables_->Restore({5, 2}, std::vector<Note>{{"y", "2"}}, source).ok());
  for (int life = 0; life < 2; ++life) {
    EXPECT_EQ(Get(kNames, "a"), "none");
    EXPECT_EQ(KeysOf(tables_->Rows(kNames)), (Texts{"b", "c"}));
    Begin(/*is_killed=*/false);
    EXPECT_EQ(last_, (LogPosition{5, 2}));
    EXPECT_EQ(notes_, (std::vector<Note>{{"y", "2"}}));
  }
}

TEST_F(DiskTablesTest, RestoreAcceptsUnsortedAndDuplicateRows) {
  // Numbers is a snapshot with more rows than a restore sorts in one batch.
  class Numbers final : public SnapshotSource {
    absl::StatusOr<std::string> Read(size_t) override {
      if (count_ == 30'000) return std::string();
      return std::to_string(10'000 + count_++ * 7919 % 20'000);
    }
    int count_ = 0;
  } numbers;
  ASSERT_TRUE(tables_->Restore({5, 2}, {}, numbers).ok());
  const Texts keys = KeysOf(tables_->Rows(kNames));
  EXPECT_EQ(keys.size(), 20'000u);
  EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
  EXPECT_EQ(Get(kNames, "10000"), "loaded");
}

// After a crash during a restore, the process resumes from the previous state.
TEST_F(DiskTablesTest, AStateThatCannotBeRestoredLeavesTheOneBeforeOnDisk) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({9, 1}, {}).ok());
  class Broken final : public SnapshotSource {
    absl::StatusOr<std::string> Read(size_t) override {
      return count_++ == 0 ? absl::StatusOr<std::string>("b") : absl::DataLossError("damaged");
    }
    int count_ = 0;
  } broken;
  EXPECT_EQ(tables_->Restore({10, 1}, {}, broken).code(), absl::StatusCode::kDataLoss);
  Begin(/*is_killed=*/false);
  EXPECT_EQ(last_, (LogPosition{9, 1}));
  EXPECT_EQ(KeysOf(tables_->Rows(kNames)), Texts{"a"});
}

TEST(DiskTablesOptionsTest, OptionsThatMakeNoSenseAreRefused) {
  const auto load = [](SnapshotSource&) { return absl::OkStatus(); };
  EXPECT_FALSE(DiskTables::Make({.folder = "/t", .cache_bytes = 1, .tables = {{"a"}}, .load = load}).ok());
  EXPECT_FALSE(DiskTables::Make({.folder = "/t", .load = load}).ok());
  EXPECT_FALSE(DiskTables::Make({.folder = "/t", .tables = {{"a"}}}).ok());
}

// One node's checkpoint atomically and durably replaces another node's rows, log position and metadata rows (notes).
TEST_F(DiskTablesTest, CheckpointReplacesTheLocalState) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({5, 2}, std::vector<Note>{{"x", "1"}}).ok());
  const std::function<absl::StatusOr<DurableMachine::Copied>()> copy = tables_->Copy();
  tables_->Put(kNames, "b", "2");
  ASSERT_TRUE(tables_->Commit({6, 2}, {}).ok());
  const auto copied = copy();
  ASSERT_TRUE(copied.ok()) << copied.status();
  EXPECT_EQ(copied->last, (LogPosition{6, 2})) << "it is made when the work is done";
  tables_->Put(kNames, "c", "3");
  ASSERT_TRUE(tables_->Commit({7, 2}, {}).ok());

  for (const bool is_killed : {false, true}) {
    memory_ = MakeFilesInMemory();
    Begin(is_killed);
    tables_->Put(kNames, "old", "0");
    ASSERT_TRUE(tables_->Commit({1, 1}, std::vector<Note>{{"y", "2"}}).ok());
    const DiskRows old = tables_->FrozenRows(kNames);
    std::vector<Note> notes;
    ASSERT_EQ(tables_->checkpoint_form(), copied->files->form());
    const absl::Status restored = tables_->RestoreFiles({6, 2}, *copied->files, notes);
    ASSERT_TRUE(restored.ok()) << restored;
    EXPECT_EQ(replaced_, is_killed ? 2 : 1);
    EXPECT_EQ(notes, (std::vector<Note>{{"x", "1"}}));
    EXPECT_EQ(KeysOf(tables_->Rows(kNames)), (Texts{"a", "b"}));
    EXPECT_EQ(old.key(), "old") << "whoever reads the old state reads on";
    EXPECT_EQ(Get(kNames, "old"), "none");
    tables_->Put(kNames, "d", "4");
    ASSERT_TRUE(tables_->Commit({7, 2}, {}).ok());
    ASSERT_TRUE(tables_->Sync()().ok());
    Begin(/*is_killed=*/false);
    EXPECT_EQ(last_, (LogPosition{7, 2}));
    EXPECT_EQ(KeysOf(tables_->Rows(kNames)), (Texts{"a", "b", "d"}));
  }
}

TEST_F(DiskTablesTest, FilesOfAnotherStateAreRefused) {
  tables_->Put(kNames, "a", "1");
  ASSERT_TRUE(tables_->Commit({5, 2}, {}).ok());
  const auto copied = tables_->Copy()();
  ASSERT_TRUE(copied.ok()) << copied.status();
  std::vector<Note> notes;
  EXPECT_EQ(tables_->RestoreFiles({6, 2}, *copied->files, notes).code(), absl::StatusCode::kDataLoss);
}

TEST(DiskTablesFolderTest, MissingParentDirectoriesAreCreated) {
  const std::string root = testing::TempDir() + "/missing_parents";
  std::filesystem::remove_all(root);
  const auto tables = DiskTables::Make({.folder = root + "/node/state/tables/",
                                        .cache_bytes = DiskTablesOptions::kCacheBytesMin,
                                        .tables = {{.name = "names"}},
                                        .load = [](SnapshotSource&) { return absl::OkStatus(); }});
  EXPECT_EQ(tables.status(), absl::OkStatus());
  EXPECT_TRUE(std::filesystem::exists(root + "/node/state/tables/CURRENT"));
}

}  // namespace
}  // namespace lockstep::runtime
