// Tests DiskTables on real files that are missing, truncated or cannot be written.
#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/rocks/disk_tables.h"
#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::runtime {
namespace {

namespace fs = std::filesystem;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// SmallDisk has room for `budget` more bytes. A write that does not fit stores part of its data, as write(2) does.
class SmallDisk final : public rocksdb::FileSystemWrapper {
 public:
  SmallDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "SmallDisk"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<AppendedFile>(*this, std::move(*file));
    return status;
  }
  IOStatus NewRandomRWFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* file, IODebugContext* debug) override {
    IOStatus status = target()->NewRandomRWFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<PositionedFile>(*this, std::move(*file));
    return status;
  }

  std::atomic<size_t> budget = SIZE_MAX;

 private:
  struct AppendedFile final : rocksdb::FSWritableFileOwnerWrapper {
    AppendedFile(SmallDisk& on, std::unique_ptr<FSWritableFile> base)
        : FSWritableFileOwnerWrapper(std::move(base)), disk(on) {}
    using FSWritableFileOwnerWrapper::Append;
    IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
      return disk.Spend(data, [&](const Slice& part) { return target()->Append(part, options, debug); });
    }
    SmallDisk& disk;
  };
  struct PositionedFile final : rocksdb::FSRandomRWFileOwnerWrapper {
    PositionedFile(SmallDisk& on, std::unique_ptr<FSRandomRWFile> base)
        : FSRandomRWFileOwnerWrapper(std::move(base)), disk(on) {}
    IOStatus Write(uint64_t offset, const Slice& data, const IOOptions& options, IODebugContext* debug) override {
      return disk.Spend(
          data, [&](const Slice& part) { return FSRandomRWFileOwnerWrapper::Write(offset, part, options, debug); });
    }
    SmallDisk& disk;
  };

  IOStatus Spend(const Slice& data, absl::FunctionRef<IOStatus(const Slice&)> write) {
    const size_t granted = std::min(data.size(), budget.load());
    budget -= granted;
    const IOStatus status = write({data.data(), granted});
    return granted == data.size() ? status : IOStatus::NoSpace();
  }
};

class StorageFaultsTest : public testing::Test {
 protected:
  void SetUp() override {
    fs::remove_all(folder_);
    ASSERT_TRUE(Open().ok());
  }

  // Opens the tables as a new process would.
  absl::Status Open() {
    tables_.reset();
    auto made = DiskTables::Make({.folder = folder_,
                                  .cache_bytes = DiskTablesOptions::kCacheBytesMin,
                                  .tables = {{.name = "rows"}},
                                  .load = [](SnapshotSource&) { return absl::OkStatus(); },
                                  .replaced = [] {},
                                  .memory = env_,
                                  .is_killed = true});
    if (!made.ok()) return made.status();
    tables_ = *std::move(made);
    std::vector<Note> notes;
    const auto last = tables_->Open(notes);
    last_ = last.value_or(LogPosition{}).index;
    return last.status();
  }
  // Commits one more row, and returns the result of syncing it.
  absl::Status AddRow() {
    tables_->Put(0, std::to_string(++last_), "value");
    EXPECT_TRUE(tables_->Commit({last_, 1}, {}).ok());
    return tables_->Sync()();
  }
  Index CountRows() {
    Index count = 0;
    for (DiskRows rows = tables_->Rows(0); !rows.is_over(); rows.Next()) ++count;
    return count;
  }
  std::map<fs::path, std::string> ReadFiles() const {
    std::map<fs::path, std::string> files;
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder_)) {
      if (!entry.is_regular_file() || entry.file_size() == 0) continue;
      std::ifstream file(entry.path(), std::ios::binary);
      files[entry.path()].assign(std::istreambuf_iterator<char>(file), {});
    }
    return files;
  }
  void DamageEveryFile() {
    const Index rows = last_;
    tables_.reset();
    for (const auto& [path, content] : ReadFiles()) {
      for (const int quarters : {-1, 0, 1, 2, 3}) {
        SCOPED_TRACE(path.string() + " keeps quarters: " + std::to_string(quarters));
        if (quarters < 0) {
          fs::remove(path);
        } else {
          fs::resize_file(path, content.size() * static_cast<size_t>(quarters) / 4);
        }
        const auto damaged = ReadFiles();
        // This test checks only that opening leaves the files unchanged, so it ignores the result. Open may even
        // succeed: a truncated MANIFEST can yield an older state, which only a Raft node's startup would reject.
        for (int start = 0; start < 2; ++start) Open().IgnoreError();
        tables_.reset();
        ASSERT_TRUE(ReadFiles() == damaged);
        std::ofstream(path, std::ios::binary) << content;
        ASSERT_TRUE(Open().ok());
        ASSERT_EQ(CountRows(), rows);
        tables_.reset();
      }
    }
  }

  const std::string folder_ = testing::TempDir() + "/tables";
  const std::shared_ptr<SmallDisk> disk_ = std::make_shared<SmallDisk>();
  const std::shared_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  std::unique_ptr<DiskTables> tables_;
  Index last_ = 0;
};

TEST_F(StorageFaultsTest, OpeningDamagedFilesChangesNothing) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(AddRow().ok());
  DamageEveryFile();
}

TEST_F(StorageFaultsTest, ATornManifestOpensWithThePreviousState) {
  ASSERT_TRUE(AddRow().ok());
  const auto before = ReadFiles();
  // The MANIFEST names each table's last key, so this record spans two blocks.
  tables_->Put(0, std::string(34'000, 'z'), "value");
  ASSERT_TRUE(AddRow().ok());
  tables_.reset();
  int gaps = 0;
  for (const auto& [path, content] : ReadFiles()) {
    if (!path.filename().string().starts_with("MANIFEST-")) continue;
    for (size_t at = before.at(path).size(); at < content.size(); at += 512 - at % 512, ++gaps) {
      const size_t lost = std::min(512 - at % 512, content.size() - at);
      std::ofstream(path, std::ios::binary) << std::string(content).replace(at, lost, lost, '\0');
      ASSERT_EQ(Open(), absl::OkStatus()) << at;
      EXPECT_EQ(CountRows(), 1U) << at;
    }
    std::ofstream(path, std::ios::binary) << std::string(content).replace(content.find("zzzz"), 1, "y");
    EXPECT_FALSE(Open().ok()) << "other damage is refused";
  }
  EXPECT_GT(gaps, 64);
}

TEST_F(StorageFaultsTest, DamagedTablePropertiesAreRefused) {
  ASSERT_TRUE(AddRow().ok());
  tables_.reset();
  const std::string block_end("\0\0\0\0\1\0\0\0\0", 9);
  int tables = 0;
  for (const auto& [path, content] : ReadFiles()) {
    if (path.extension() != ".sst") continue;
    ++tables;
    const size_t end = content.find(block_end, content.find("value.size"));
    ASSERT_NE(end, std::string::npos);
    for (size_t bit = 0; bit < 8 * block_end.size(); ++bit) {
      std::string damaged = content;
      damaged[end + bit / 8] = static_cast<char>(damaged[end + bit / 8] ^ (1 << bit % 8));
      std::ofstream(path, std::ios::binary) << damaged;
      EXPECT_FALSE(Open().ok()) << path << ", bit " << bit;
    }
    std::ofstream(path, std::ios::binary) << content;
  }
  EXPECT_GT(tables, 0);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(CountRows(), 1U);
}

// Before format 6, a footer has no checksum, so a flipped bit can name another block as the index.
TEST_F(StorageFaultsTest, AFooterThatNamesAnotherIntactBlockIsRefused) {
  if (kTableFormat >= 6) GTEST_SKIP() << "the footer has a checksum";
  ASSERT_TRUE(AddRow().ok());
  tables_.reset();
  int tables = 0;
  for (const auto& [path, content] : ReadFiles()) {
    if (path.extension() != ".sst") continue;
    ++tables;
    rocksdb::SstFileReader intact({});
    ASSERT_TRUE(intact.Open(path).ok());
    const uint64_t first_block_bytes = intact.GetTableProperties()->data_size - 5;
    ASSERT_LT(first_block_bytes, 128U);
    size_t index_handle = content.size() - 52;
    for (int varints = 0; varints < 2;) varints += (content[index_handle++] & 0x80) == 0 ? 1 : 0;
    const std::string first_block = {0, static_cast<char>(first_block_bytes), 0, 0};
    std::ofstream(path, std::ios::binary) << std::string(content).replace(index_handle, 4, first_block);
    const absl::Status status = Open();
    EXPECT_NE(status.message().find("footer"), std::string::npos) << status;
    std::ofstream(path, std::ios::binary) << content;
  }
  EXPECT_GT(tables, 0);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(CountRows(), 1U);
}

// Before format 6, the simulator does not inject this fault, because RocksDB's checksums accept it.
TEST_F(StorageFaultsTest, ABlockOfAnotherTableIsDetectedSinceFormat6) {
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(AddRow().ok());
  tables_.reset();
  std::vector<std::pair<fs::path, std::string>> rows;
  for (const auto& [path, content] : ReadFiles()) {
    if (path.extension() == ".sst" && content.find("rows") != std::string::npos) rows.emplace_back(path, content);
  }
  ASSERT_EQ(rows.size(), 2U);
  auto& [path, content] = rows.back();
  rocksdb::SstFileReader intact({});
  ASSERT_TRUE(intact.Open(path).ok());
  const size_t block_bytes = intact.GetTableProperties()->data_size;
  const std::string other = rows.front().second.substr(0, block_bytes);
  ASSERT_FALSE(content.starts_with(other));
  std::ofstream(path, std::ios::binary) << content.replace(0, block_bytes, other);
  rocksdb::SstFileReader damaged({});
  ASSERT_TRUE(damaged.Open(path).ok());
  EXPECT_EQ(damaged.VerifyChecksum().IsCorruption(), kTableFormat >= 6);
}

TEST_F(StorageFaultsTest, OpeningDamagedFilesOfACheckpointChangesNothing) {
  ASSERT_TRUE(AddRow().ok());
  {
    const auto copied = tables_->Copy()();
    ASSERT_TRUE(copied.ok()) << copied.status();
    std::vector<Note> notes;
    ASSERT_TRUE(tables_->RestoreFiles(copied->last, *copied->files, notes).ok());
  }
  ASSERT_TRUE(AddRow().ok());
  DamageEveryFile();
}

// The test tries many amounts of free space, so that the disk fills up partway through the write of each table
// file, and partway through the write of the MANIFEST.
TEST_F(StorageFaultsTest, ASyncThatMeetsAFullDiskCanBeRepeatedOrLost) {
  int refused = 0;
  for (size_t budget = 0; budget < 4000; budget += 130) {
    SCOPED_TRACE(budget);
    for (const bool crashes : {false, true}) {
      const Index synced = last_;
      disk_->budget = budget;
      const absl::Status status = AddRow();
      ASSERT_TRUE(status.ok() || absl::IsResourceExhausted(status)) << status;
      refused += status.ok() ? 0 : 1;
      EXPECT_EQ(CountRows(), synced + 1);
      if (crashes) tables_.reset();
      disk_->budget = SIZE_MAX;
      if (!crashes) {
        ASSERT_EQ(tables_->Sync()(), absl::OkStatus());
      }
      ASSERT_EQ(Open(), absl::OkStatus());
      EXPECT_EQ(last_, status.ok() || !crashes ? synced + 1 : synced);
      EXPECT_EQ(CountRows(), last_);
      ASSERT_EQ(tables_->Sync()(), absl::OkStatus());
    }
  }
  EXPECT_GT(refused, 20);
  EXPECT_LT(refused, 60) << "some budget is large enough";
}

TEST_F(StorageFaultsTest, TablesOpenOnAFullDisk) {
  ASSERT_TRUE(AddRow().ok());
  disk_->budget = 0;
  for (int start = 0; start < 2; ++start) {
    ASSERT_EQ(Open(), absl::OkStatus());
    EXPECT_EQ(tables_->Sync()(), absl::OkStatus()) << "a node syncs the state that it has found";
    EXPECT_EQ(AddRow().code(), absl::StatusCode::kResourceExhausted);
    EXPECT_EQ(CountRows(), 2u);
  }
  disk_->budget = SIZE_MAX;
  ASSERT_EQ(tables_->Sync()(), absl::OkStatus());
  ASSERT_EQ(Open(), absl::OkStatus());
  EXPECT_EQ(CountRows(), 2u);
}

}  // namespace
}  // namespace lockstep::runtime
