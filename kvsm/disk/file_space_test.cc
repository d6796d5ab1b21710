// Tests that the files of collected changes are removed, but only when nothing can need them.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <memory>
#include <random>
#include <string>
#include <thread>

#include "kvsm/disk/database.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {
namespace {

class FileSpaceTest : public testing::Test {
 protected:
  static constexpr int kObjects = 200;
  static constexpr uint64_t kValueBytes = 4000;
  static constexpr int kUpdatesPerRound = 50;

  void SetUp() override {
    std::filesystem::remove_all(folder_);
    auto opened = DiskDatabase::Open({.folder = folder_, .cache_bytes = DiskOptions::kCacheBytesMin});
    ASSERT_TRUE(opened.ok()) << opened.status();
    database = *std::move(opened);
    engine = database->MakeEngine();
    for (int object = 0; object < kObjects; ++object) Put(object);
  }
  void TearDown() override {
    engine.reset();
    database.reset();
    std::filesystem::remove_all(folder_);
  }

  // Updates a quarter of the objects, compacts, and syncs.
  void PlayRound() {
    for (int i = 0; i < kUpdatesPerRound; ++i) Put(static_cast<int>(random_() % kObjects));
    engine->Compact(revision_);
    Commit();
    while (engine->Collect(1000)) {
    }
    Commit();
    ASSERT_TRUE(database->Sync()().ok());
    // Only files that have left level 0 can be dropped.
    for (int wait = 0; wait < 10'000 && database->figures().debt_bytes > 0; ++wait)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  static int CountWholeValues(const Engine& state) {
    int count = 0;
    state.Scan(KeyRange::From(""), kNewest, [&count](const VersionView& version) {
      count += version.value.size() == kValueBytes ? 1 : 0;
      return true;
    });
    return count;
  }

  std::shared_ptr<DiskDatabase> database;
  std::unique_ptr<Engine> engine;

 private:
  void Put(int object) {
    std::string value(kValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random_());
    engine->Append({"object" + std::to_string(object), value, 2, ++revision_, ++versions_[object], 0, 0});
  }
  void Commit() { ASSERT_TRUE(engine->EndTurn().ok()); }

  const std::string folder_ = testing::TempDir() + "/file_space";
  std::mt19937 random_{1};
  Revision revision_ = 1;
  std::array<int64_t, kObjects> versions_{};
};

TEST_F(FileSpaceTest, TheFilesDoNotGrowWithTheUpdates) {
  for (int round = 0; round < 60; ++round) PlayRound();
  // The updates have written 15 times the data.
  EXPECT_LT(database->figures().file_bytes, 5 * kObjects * kValueBytes);
  EXPECT_EQ(CountWholeValues(*engine), kObjects);
}

TEST_F(FileSpaceTest, AFrozenViewKeepsItsValues) {
  PlayRound();
  const std::unique_ptr<Engine> frozen = engine->Freeze();
  for (int round = 0; round < 12; ++round) PlayRound();
  EXPECT_EQ(CountWholeValues(*frozen), kObjects);
}

}  // namespace
}  // namespace lockstep::kvsm
