// Tests that StateFiles and DiskTables avoid the faults of RocksDB 7.8: flushes that split a batch, and scans that lose
// a read error.
#include "runtime/rocks/state_files.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/slice_transform.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/rocks/disk_tables.h"
#include "runtime/rocks/sorted_files.h"
#include "runtime/rocks/storage_environment.h"

namespace lockstep::runtime {
namespace {

// WatchedDisk reports each table file that is created, and can fail the next sync of one.
class WatchedDisk final : public rocksdb::FileSystemWrapper {
 public:
  WatchedDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "WatchedDisk"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(".sst")) return status;
    if (on_table) on_table();
    if (fails_sync.exchange(false)) *file = std::make_unique<FullAtSync>(std::move(*file));
    return status;
  }

  std::function<void()> on_table;
  std::atomic<bool> fails_sync = false;

 private:
  struct FullAtSync final : rocksdb::FSWritableFileOwnerWrapper {
    using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;
    rocksdb::IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return rocksdb::IOStatus::NoSpace();
    }
  };
};

// RocksDB calls a family's transform while it inserts a row, which lets a test act in the middle of a batch.
class Interruption final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "Interruption"; }
  bool InDomain(const rocksdb::Slice&) const override { return true; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    if (is_armed.exchange(false)) action();
    return key;
  }

  std::function<void()> action;
  mutable std::atomic<bool> is_armed = false;
};

class StateFilesTest : public testing::Test {
 protected:
  static constexpr size_t kFamilies = 3;
  static constexpr int kRows = 300;

  void SetUp() override { std::filesystem::remove_all(folder_); }

  static void Exit(const absl::Status& why) { throw std::runtime_error(why.ToString()); }
  void Open() {
    files_.reset();
    auto opened =
        StateFiles::Open({.folder = folder_,
                          .cache_bytes = 16 << 20,
                          .unwritten_bytes = 8 << 20,
                          .failed = Exit,
                          .is_killed = true,
                          .environment = MakeSystemEnvironment(rocksdb::NewCompositeEnv(disk_)),
                          .thresholds = {.table_file_bytes = 1024, .block_bytes = 256}},
                         {{.name = "first", .has_filter = true, .filtered_part = interruption_}, {.name = "last"}});
    ASSERT_TRUE(opened.ok()) << opened.status();
    files_ = *std::move(opened);
  }
  void WriteToEachFamily() {
    rocksdb::WriteBatch batch;
    for (size_t i = 0; i < kFamilies; ++i) ASSERT_TRUE(batch.Put(files_->family(i), key_, "value").ok());
    ASSERT_TRUE(files_->Write(batch, /*may_refuse=*/false).ok());
  }
  bool IsFlushed(size_t family) const {
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kPersistedTier;
    std::string value;
    return files_->db().Get(options, files_->family(family), key_, &value).ok();
  }
  static absl::Status Await(const StateFiles::Poll& poll) {
    for (int i = 0; i < 50'000; ++i) {
      if (const auto result = poll()) return *result;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return absl::DeadlineExceededError("the defragmentation does not end");
  }

  // Fills the family "last" with adjacent table files, and damages the first block of one in the middle.
  void WriteDamagedRows() {
    Open();
    const StateNumber state = files_->MakeState();
    {
      SortedFiles rows(*files_, 2);
      for (int i = 0; i < kRows; ++i) rows.Put(StatePrefix(state) + std::to_string(1000 + i), std::to_string(i * 7919));
      ASSERT_TRUE(rows.Ingest().ok());
    }
    rocksdb::WriteBatch batch;
    files_->SetServing(state, batch);
    ASSERT_TRUE(files_->Write(batch, /*may_refuse=*/false).ok() && files_->Sync().ok());
    rocksdb::ColumnFamilyMetaData family;
    files_->db().GetColumnFamilyMetaData(files_->family(2), &family);
    files_.reset();
    const std::vector<rocksdb::SstFileMetaData>& tables = family.levels.back().files;
    ASSERT_GE(tables.size(), 3U);
    std::fstream(folder_ + tables[1].name, std::ios::in | std::ios::out | std::ios::binary) << "damage";
  }

  const std::string folder_ = testing::TempDir() + "/state_files";
  const std::string key_ = StatePrefix(1) + "key";
  const std::shared_ptr<WatchedDisk> disk_ = std::make_shared<WatchedDisk>();
  const std::shared_ptr<Interruption> interruption_ = std::make_shared<Interruption>();
  std::unique_ptr<StateFiles> files_;
};

TEST_F(StateFilesTest, ADefragmentationThatBeginsWithinABatchFlushesAllOfIt) {
  Open();
  disk_->on_table = [this] {
    const bool has_first_row = IsFlushed(0);
    EXPECT_TRUE(!has_first_row || IsFlushed(2)) << "a crash would keep a part of the batch";
  };
  const StateFiles::Poll poll = files_->Defragment();
  interruption_->action = [&poll] {
    EXPECT_EQ(poll(), std::nullopt);
    // The defragmentation gets time to run until it has to wait for this batch.
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  };
  interruption_->is_armed = true;
  WriteToEachFamily();
  ASSERT_FALSE(interruption_->is_armed);
  EXPECT_EQ(Await(poll), absl::OkStatus());
  for (size_t i = 0; i < kFamilies; ++i) EXPECT_TRUE(IsFlushed(i));
}

// A flush that ends just before RocksDB chooses the families for the next one must not hide any of them.
TEST_F(StateFilesTest, NoFlushEmptiesAFamilyDuringADefragmentation) {
  Open();
  WriteToEachFamily();
  std::atomic<size_t> tables = 0;
  disk_->on_table = [&] {
    ++tables;
    for (size_t i = 0; i < kFamilies; ++i) {
      uint64_t rows = 0;
      files_->db().GetIntProperty(files_->family(i), rocksdb::DB::Properties::kNumEntriesActiveMemTable, &rows);
      EXPECT_GT(rows, 0U) << "family " << i;
    }
  };
  EXPECT_EQ(Await(files_->Defragment()), absl::OkStatus());
  EXPECT_GE(tables, kFamilies);
  files_.reset();
}

TEST_F(StateFilesTest, RocksDbDoesNotRecoverFromAFailedFlushByItself) {
  Open();
  WriteToEachFamily();
  disk_->fails_sync = true;
  for (int i = 0; i < 2; ++i) EXPECT_THROW(files_->Sync().IgnoreError(), std::runtime_error);
  Open();
  for (size_t i = 0; i < kFamilies; ++i) EXPECT_FALSE(IsFlushed(i));
}

TEST_F(StateFilesTest, AScanEndsWithTheErrorOfADamagedTable) {
  ASSERT_NO_FATAL_FAILURE(WriteDamagedRows());
  Open();
  const std::unique_ptr<rocksdb::Iterator> rows = files_->Iterate(files_->family(2), /*is_point=*/false, nullptr);
  for (rows->Seek(StatePrefix(1)); rows->Valid();) rows->Next();
  EXPECT_TRUE(rows->status().IsCorruption()) << rows->status().ToString();
}

TEST_F(StateFilesTest, AScanOfDiskTablesEndsTheProcessAtADamagedTable) {
  ASSERT_NO_FATAL_FAILURE(WriteDamagedRows());
  const auto tables = DiskTables::Make({.folder = folder_,
                                        .tables = {{.name = "first"}, {.name = "last"}},
                                        .load = [](SnapshotSource&) { return absl::OkStatus(); },
                                        .failed = Exit});
  ASSERT_TRUE(tables.ok()) << tables.status();
  const auto scan = [](DiskRows rows) {
    while (!rows.is_over()) rows.Next();
  };
  EXPECT_THROW(scan((*tables)->Rows(1)), std::runtime_error);
  EXPECT_THROW(scan((*tables)->FrozenRows(1)), std::runtime_error);
}

}  // namespace
}  // namespace lockstep::runtime
