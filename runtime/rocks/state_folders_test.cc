#include "runtime/rocks/state_folders.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "runtime/rocks/state_files.h"

namespace lockstep::runtime {
namespace {

TEST(StateFoldersTest, RemovingAReplacedDatabaseKeepsTheUsersFiles) {
  const std::filesystem::path root = ::testing::TempDir() + "/replaced";
  std::filesystem::create_directories(root / "state-1");
  std::filesystem::create_directories(root / "photos");
  for (const char* name : {"CURRENT", "IDENTITY", "LOCK", "MANIFEST-000005", "OPTIONS-000007", "000004.log",
                           "000009.sst", "notes.txt", "server.log", "2026"}) {
    std::ofstream(root / name) << "x";
  }
  ASSERT_TRUE(RemoveLeftovers(*rocksdb::Env::Default(), root, 1).ok());
  std::vector<std::string> left;
  for (const auto& entry : std::filesystem::directory_iterator(root)) left.push_back(entry.path().filename());
  EXPECT_THAT(left, ::testing::UnorderedElementsAre("state-1", "photos", "notes.txt", "server.log", "2026"));
}

TEST(StateFoldersTest, ADatabaseOpensAgainOnceAStrayCurrentFileIsGone) {
  const std::filesystem::path root = ::testing::TempDir() + "/stray";
  const auto open = [&root] {
    return StateFiles::Open({.folder = root, .cache_bytes = 1 << 20, .unwritten_bytes = 1 << 20}, {{.name = "rows"}})
        .status();
  };
  ASSERT_EQ(open(), absl::OkStatus());
  std::filesystem::create_directories(root / "state-1");
  std::ofstream(root / "state-1/CURRENT") << "MANIFEST-000060\n";
  EXPECT_FALSE(open().ok());
  std::filesystem::remove(root / "state-1/CURRENT");
  EXPECT_EQ(open(), absl::OkStatus());
}

}  // namespace
}  // namespace lockstep::runtime
