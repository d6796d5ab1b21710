// A key's value is stored in its change record (records.h) until garbage collection moves it to the version record.
// These tests check that reads return the same values throughout, even after a crash during the move.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>

#include "kvsm/disk/database.h"
#include "kvsm/disk/garbage.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {
namespace {

constexpr int kKeys = 40;

class ValuesTest : public testing::Test {
 protected:
  void SetUp() override {
    Open();
    engine = database->MakeEngine();
  }
  void Open() {
    auto opened = DiskDatabase::Open({.folder = "/keys",
                                      .cache_bytes = DiskOptions::kCacheBytesMin,
                                      .clock_micros = [this] { return now += clock_step_micros; },
                                      .memory = memory_,
                                      .is_killed = true,
                                      .counted_keys_max = 20});
    ASSERT_TRUE(opened.ok()) << opened.status();
    database = *std::move(opened);
  }
  // Simulates a crash that preserves everything that was written, including the writes of an uncommitted batch.
  void Crash() {
    ASSERT_TRUE(database->Sync()().ok());
    engine.reset();
    database.reset();
    Open();
    auto found = database->OpenEngine();
    ASSERT_TRUE(found.ok()) << found.status();
    engine = *std::move(found);
    ASSERT_NE(engine, nullptr);
  }
  void Put(int key) {
    const std::string name = Name(key);
    const std::string value = "value " + std::to_string(++revision) + padding;
    VersionView before;
    const bool is_there = engine->FindWithoutValue(name, before);
    engine->Append(
        {name, value, is_there ? before.create_revision : revision, revision, is_there ? before.version + 1 : 1, 0, 0});
    keys[name] = value;
  }
  void Delete(int key) {
    if (keys.erase(Name(key)) > 0) engine->Append({Name(key), {}, 0, ++revision, 0, 0, 0});
  }
  void Check() const {
    auto expected = keys.begin();
    engine->Scan(KeyRange::From(""), kNewest, [&](const VersionView& version) {
      EXPECT_TRUE(expected != keys.end() && version.key == expected->first && version.value == expected->second)
          << version.key << " " << version.value;
      return expected != keys.end() && ++expected != keys.end();
    });
    EXPECT_EQ(expected, keys.end());
    for (int key = 0; key < kKeys; ++key) {
      VersionView found;
      const auto at = keys.find(Name(key));
      ASSERT_EQ(engine->Find(Name(key), kNewest, found), at != keys.end()) << key;
      if (at != keys.end()) {
        EXPECT_EQ(found.value, at->second);
      }
    }
  }
  static std::string Name(int key) { return "key" + std::to_string(100 + key); }

  std::shared_ptr<DiskDatabase> database;
  std::unique_ptr<Engine> engine;
  std::map<std::string, std::string> keys;
  Revision revision = 1;
  std::string padding;  // Each new value ends with this text.
  int64_t now = 0;
  int64_t clock_step_micros = 0;  // The fake clock advances by this much each time it is read.

 private:
  const std::shared_ptr<rocksdb::Env> memory_ = MakeFilesInMemory();
};

TEST_F(ValuesTest, CollectionMovesValuesAndSurvivesACrashAtAnyStep) {
  for (int crash_after = 0; crash_after < 60; ++crash_after) {
    for (int i = 0; i < 50; ++i) {
      const int key = (i * 7 + crash_after) % kKeys;
      if (i % 5 == 4) {
        Delete(key);
      } else {
        Put(key);
      }
    }
    engine->Compact(revision - crash_after % 3);
    ASSERT_TRUE(engine->EndTurn().ok());
    for (int step = 0; step < crash_after && engine->Collect(1); ++step) Check();
    // Check() scans the keys, which writes the pending batch to the database without committing it.
    Check();
    Crash();
    Check();
    while (engine->Collect(3)) Check();
    Check();
  }
}

TEST_F(ValuesTest, CompactionFreesExactBytesAcrossBucketsAndRestarts) {
  const auto bytes_of = [](Revision at) { return BytesOf({Name(0), "value " + std::to_string(at)}); };
  constexpr Revision kBucketRevisions = Garbage::kRevisions;
  while (revision < 6 * kBucketRevisions) Put(static_cast<int>(revision % kKeys));
  for (const Revision at : {Revision{100}, kBucketRevisions - 2, kBucketRevisions - 1, kBucketRevisions,
                            4 * kBucketRevisions + 7, 6 * kBucketRevisions}) {
    engine->Compact(at);
    // Each key's version at the compaction revision remains, and so do all later versions.
    int64_t expected = 0;
    for (Revision kept = at - kKeys + 1; kept <= revision; ++kept) expected += bytes_of(kept);
    EXPECT_EQ(engine->bytes(), expected) << at;
    ASSERT_TRUE(engine->EndTurn().ok());
    Crash();
  }
}

// Most of the uncommitted key versions have already been written to the database at the time of the crash.
TEST_F(ValuesTest, LargeUncommittedBatchIsRolledBack) {
  for (int i = 0; i < kKeys; ++i) Put(i);
  ASSERT_TRUE(engine->EndTurn().ok());
  const auto before = keys;
  for (int i = 0; i < 2000; ++i) Put(i % kKeys);
  Crash();
  keys = before;
  Check();
}

// A compaction may start before the garbage of the previous one has been collected.
TEST_F(ValuesTest, TheNextCompactionMayComeBeforeTheLastIsCollected) {
  for (int i = 0; i < 30; ++i) Put(i);
  engine->Compact(revision);
  ASSERT_TRUE(engine->EndTurn().ok());
  ASSERT_TRUE(engine->Collect(1));
  for (int i = 0; i < 10; ++i) Put(3 * i);
  engine->Compact(revision);
  ASSERT_TRUE(engine->EndTurn().ok());
  while (engine->Collect(3)) {
  }
  ASSERT_TRUE(engine->EndTurn().ok());
  Crash();
  Check();
}

TEST_F(ValuesTest, LargeValuesAreCollectedOnceTheirGarbageExceedsTheState) {
  padding.assign(4000, 'v');
  for (int i = 0; i < kKeys; ++i) Put(i);
  // Each round replaces less than a third of the state.
  for (int round = 1; round <= 4; ++round) {
    for (int i = 0; i < 12; ++i) Put((12 * round + i) % kKeys);
    engine->Compact(revision);
    ASSERT_TRUE(engine->EndTurn().ok());
    EXPECT_EQ(engine->Collect(1), round == 4) << round;
    while (engine->Collect(3)) Check();
    Check();
  }
  engine->EndCollectionDelay();
  EXPECT_TRUE(engine->Collect(1));
  while (engine->Collect(3)) Check();
  Check();
}

TEST_F(ValuesTest, OnlyALoadedStateMayBeReplaying) {
  Put(0);
  ASSERT_TRUE(engine->EndTurn().ok());
  EXPECT_FALSE(engine->may_be_replaying());
  Crash();
  EXPECT_TRUE(engine->may_be_replaying());
  for (int64_t i = 0; i < DiskThresholds().unsynced_changes; ++i) Put(i % kKeys);
  ASSERT_TRUE(engine->EndTurn().ok());
  EXPECT_FALSE(engine->may_be_replaying());
}

TEST_F(ValuesTest, ARestartEndsTheDelayOfACollection) {
  padding.assign(4000, 'v');
  for (int i = 0; i < kKeys + 5; ++i) Put(i % kKeys);
  engine->Compact(revision);
  ASSERT_TRUE(engine->EndTurn().ok());
  EXPECT_FALSE(engine->Collect(1));
  Crash();
  EXPECT_TRUE(engine->Collect(1));
  while (engine->Collect(3)) Check();
}

// A delayed collection drops values that later compactions have made obsolete, but none that a reader can see.
TEST_F(ValuesTest, ADelayedCollectionKeepsWhatIsStillReadable) {
  padding.assign(4000, 'v');
  std::mt19937 random(1);
  std::map<Revision, std::map<std::string, std::string>> readable;
  for (int round = 0; round < 60; ++round) {
    for (int i = 0; i < 15; ++i) {
      const int key = static_cast<int>(random() % kKeys);
      if (random() % 8 == 0) {
        Delete(key);
      } else {
        Put(key);
      }
    }
    readable[revision] = keys;
    engine->Pin(revision);
    engine->Compact(revision);
    ASSERT_TRUE(engine->EndTurn().ok());
    for (const size_t pins = 1 + random() % 6; readable.size() > pins; readable.erase(readable.begin()))
      engine->Unpin(readable.begin()->first);
    for (auto steps = random() % 20; steps > 0 && engine->Collect(3);) --steps;
    for (const auto& [at, expected] : readable) {
      std::map<std::string, std::string> seen;
      engine->Scan(KeyRange::From(""), at,
                   [&seen](const VersionView& version) { return seen.emplace(version.key, version.value).second; });
      ASSERT_TRUE(seen == expected) << round << " " << at;
    }
    if (round % 20 == 19) {
      readable.clear();
      Crash();
    }
    Check();
  }
}

// A long operation makes progress in each time slice, however slow the file reads are.
TEST_F(ValuesTest, SlowFilesEndASliceEarly) {
  for (int i = 0; i < kKeys; ++i) Put(i);
  ASSERT_TRUE(engine->EndTurn().ok());
  const auto slices = [&](int64_t micros) {
    clock_step_micros = micros;
    KeyRange rest = KeyRange::From("");
    int seen = 0;
    int count = 1;
    const auto see = [&seen](const VersionView&) { return ++seen > 0; };
    std::string next;
    for (; engine->ScanSome(rest, kNewest, Slice(engine->work()), see, &next); ++count) rest.begin = next;
    EXPECT_EQ(seen, kKeys);
    return count;
  };
  EXPECT_EQ(slices(1), 1);
  EXPECT_EQ(slices(Work::kSliceMicros / 4), kKeys / 4);
  EXPECT_EQ(slices(1'000'000), kKeys);
}

TEST_F(ValuesTest, RefusesFormat1) {
  Put(1);
  ASSERT_TRUE(engine->EndTurn().ok());
  engine->SetRow("\1f", "");
  ASSERT_TRUE(engine->EndTurn().ok());
  ASSERT_TRUE(database->Sync()().ok());
  engine.reset();
  database.reset();
  Open();
  const auto found = database->OpenEngine();
  EXPECT_EQ(found.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(found.status().ToString().find("format 1"), std::string::npos) << found.status();
}

}  // namespace
}  // namespace lockstep::kvsm
