#include "runtime/rocks/sorted_files.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::runtime {
namespace {

enum class ReadFault { kError, kFlippedBit, kShortRead };

// FlakyDisk is an in-memory disk that injects a fault into one read of a file that awaits ingestion.
class FlakyDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit FlakyDisk(std::shared_ptr<rocksdb::Env> memory)
      : FileSystemWrapper(memory->GetFileSystem()), memory_(std::move(memory)) {}
  const char* Name() const override { return "FlakyDisk"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok() && !path.ends_with(".sst")) *file = std::make_unique<FlakyFile>(*this, std::move(*file));
    return status;
  }

  ReadFault fault = ReadFault::kError;
  int reads_before_fault = -1;  // This many reads succeed before one fails. It is negative after the fault.

 private:
  struct FlakyFile final : rocksdb::FSRandomAccessFileOwnerWrapper {
    FlakyFile(FlakyDisk& on, std::unique_ptr<FSRandomAccessFile> base)
        : FSRandomAccessFileOwnerWrapper(std::move(base)), disk(on) {}
    rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                           char* scratch, rocksdb::IODebugContext* debug) const override {
      rocksdb::IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
      if (disk.reads_before_fault-- != 0) return status;
      if (disk.fault == ReadFault::kError) return rocksdb::IOStatus::IOError("the device failed");
      const size_t half = result->ToString().copy(scratch, size) / 2;
      if (disk.fault == ReadFault::kFlippedBit) scratch[half] ^= 1;
      *result = rocksdb::Slice(scratch, disk.fault == ReadFault::kShortRead ? half : result->size());
      return status;
    }
    // This file supports read-ahead, as one on a real disk does.
    rocksdb::IOStatus Prefetch(uint64_t, size_t, const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return rocksdb::IOStatus::OK();
    }
    FlakyDisk& disk;
  };

  const std::shared_ptr<rocksdb::Env> memory_;
};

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

  const std::shared_ptr<FlakyDisk> disk_ = std::make_shared<FlakyDisk>(MakeFilesInMemory());
  const std::shared_ptr<rocksdb::Env> memory_ = rocksdb::NewCompositeEnv(disk_);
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

// Repeats an ingestion many times, and fails a different read each time. The three table sizes give one block, a few
// blocks, and several index partitions.
TEST_F(SortedFilesTest, AFaultyReadFailsTheIngestionOrLosesNoRow) {
  for (const ReadFault fault : {ReadFault::kError, ReadFault::kFlippedBit, ReadFault::kShortRead}) {
    for (const int count : {1, 10, 300}) {
      int failures = 0;
      for (int reads = 0; disk_->reads_before_fault < 0; ++reads) {
        SCOPED_TRACE(testing::Message() << "fault " << static_cast<int>(fault) << ", rows " << count << ", read "
                                        << reads);
        const StateNumber state = files_->MakeState();
        const auto key = [](int row) { return std::string(100, 'k') + std::to_string(1000 + row); };
        const std::string value(4000, 'v');
        SortedFiles rows(*files_, 1);
        for (int row = 0; row < count; ++row) rows.Put(StatePrefix(state) + key(row), value);
        disk_->fault = fault;
        disk_->reads_before_fault = reads;
        const bool is_ingested = rows.Ingest().ok();
        ASSERT_TRUE(is_ingested || disk_->reads_before_fault < 0);
        failures += is_ingested ? 0 : 1;
        for (const int row : {0, count / 2, count - 1}) ASSERT_EQ(Get(state, key(row)) == value, is_ingested) << row;
      }
      disk_->reads_before_fault = -1;
      EXPECT_GT(failures, 0);
    }
  }
}

// Ingested rows are durable immediately, so they survive a crash that interrupts a bulk load. They must not appear in
// a state that is created after the restart.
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
