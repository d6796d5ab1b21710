#include "runtime/rocks/options_file_system.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <string>
#include <vector>

#include "runtime/rocks/rocksdb_versions.h"

namespace lockstep::runtime {
namespace {

// Opens a database that fails to open if it cannot write its OPTIONS file, as every database does in recent RocksDB.
template <typename Options = rocksdb::Options>
rocksdb::Status OpenInsistingOnOptionsFile(rocksdb::Env& disk, OptionsFile mode) {
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(MakeOptionsFileSystem(disk.GetFileSystem(), mode));
  Options options;
  options.env = env.get();
  options.create_if_missing = true;
  if constexpr (requires { options.fail_if_options_file_error; }) options.fail_if_options_file_error = true;
  std::unique_ptr<rocksdb::DB> db;
  return OpenOwned(db, [&](auto* opened) { return rocksdb::DB::Open(options, "/db", opened); });
}

TEST(OptionsFileSystemTest, ADatabaseThatNeedsTheFileOpensWithoutWritingItToTheDisk) {
  const std::unique_ptr<rocksdb::Env> disk(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  EXPECT_FALSE(OpenInsistingOnOptionsFile(*disk, OptionsFile::kRefused).ok());
  for (int start = 0; start < 2; ++start) {
    const rocksdb::Status status = OpenInsistingOnOptionsFile(*disk, OptionsFile::kInMemory);
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
  std::vector<std::string> names;
  ASSERT_TRUE(disk->GetChildren("/db", &names).ok());
  EXPECT_EQ(std::ranges::count(names, "CURRENT"), 1);
  for (const std::string& name : names) EXPECT_FALSE(name.starts_with("OPTIONS-")) << name;
}

}  // namespace
}  // namespace lockstep::runtime
