#include "runtime/rocks/table_scrub.h"

#include <rocksdb/file_checksum.h>

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "runtime/rocks/rocksdb_versions.h"
#include "runtime/rocks/state_files.h"

namespace lockstep::runtime {
namespace {

// Returns the result of one pass.
rocksdb::Status ScrubOnce(const std::shared_ptr<StorageEnvironment>& environment, rocksdb::DB& db) {
  TableScrub scrub(environment, db, /*rest_micros=*/0);
  for (int poll = 0; poll < 100'000; ++poll) {
    if (rocksdb::Status status = scrub.Poll(); !status.ok() || scrub.passes() > 0) return status;
    environment->WaitUntil([] { return false; }, 1000);
  }
  return rocksdb::Status::TimedOut();
}

TEST(TableScrubTest, FindsABlockOfAnotherTable) {
  const auto environment = MakeSystemEnvironment(MakeFilesInMemory());
  rocksdb::Options options;
  options.env = &environment->env();
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  options.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(OpenOwned(db, [&](auto* opened) { return rocksdb::DB::Open(options, "/db", opened); }).ok());
  for (const char* value : {"old", "new"}) ASSERT_TRUE(db->Put({}, "key", value).ok() && db->Flush({}).ok());
  EXPECT_TRUE(ScrubOnce(environment, *db).ok());

  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(db->GetPropertiesOfAllTables(&tables).ok());
  ASSERT_EQ(tables.size(), 2);
  std::vector<std::string> contents;
  for (const auto& [path, properties] : tables)
    ASSERT_TRUE(rocksdb::ReadFileToString(options.env, path, &contents.emplace_back()).ok());
  const size_t block_bytes = tables.begin()->second->data_size;
  contents[0].replace(0, block_bytes, contents[1], 0, block_bytes);
  ASSERT_TRUE(rocksdb::WriteStringToFile(options.env, contents[0], tables.begin()->first, /*should_sync=*/false).ok());
  EXPECT_TRUE(ScrubOnce(environment, *db).IsCorruption());
}

}  // namespace
}  // namespace lockstep::runtime
