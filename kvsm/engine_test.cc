// Many keys, so that whatever counts and finds them grows, splits and shrinks; what commands mean is checked by the
// model's test.
#include "kvsm/engine.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "kvsm/testing/engines.h"

namespace lockstep::kvsm {
namespace {

// Numbers that look drawn, the same in every run.
class Sequence {
 public:
  explicit Sequence(uint64_t seed) : state_(seed) {}
  uint64_t Next(uint64_t below) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return (state_ >> 33) % below;
  }

 private:
  uint64_t state_;
};

class EngineTest : public testing::TestWithParam<EngineKind> {
 protected:
  void Append(const VersionView& version) {
    engine.Append(version);
    twin.Append(version);
  }
  void Put(const std::string& key) {
    const auto at = keys.find(key);
    const int64_t version = at == keys.end() ? 1 : at->second + 1;
    Append({key, "v", 0, ++revision, version, 0, 0});
    keys[key] = version;
  }
  void Delete(const std::string& key) {
    Append({key, "", 0, ++revision, 0, 0, 0});
    keys.erase(key);
  }
  int64_t CountIn(const std::string& begin, const std::string& end) const {
    const auto from = keys.lower_bound(begin);
    const auto to = keys.lower_bound(end);
    return begin < end ? std::distance(from, to) : 0;
  }
  void CheckInSlices(const std::string& from) {
    const Work& work = engine.work();
    std::vector<std::string> seen;
    std::string next = from;
    for (bool more = true; more;) {
      const std::string begin = next;
      const uint64_t before = work.done();
      more = engine.ScanSome(
          KeyRange::From(begin), kNewest, Slice(work),
          [&](const VersionView& version) {
            seen.emplace_back(version.key);
            return true;
          },
          &next);
      EXPECT_LE(work.done() - before, work.slice());
    }
    auto expected = keys.lower_bound(from);
    for (const std::string& key : seen) {
      ASSERT_NE(expected, keys.end());
      EXPECT_EQ(key, expected++->first);
    }
    EXPECT_EQ(expected, keys.end());
  }
  void Check(Sequence& sequence, const std::string& some, const std::string& other) {
    EXPECT_EQ(engine.key_count(), static_cast<int64_t>(keys.size()));
    EXPECT_EQ(engine.Count(KeyRange::Between(some, other), kNewest), CountIn(some, other));
    EXPECT_EQ(engine.Count(KeyRange::From(some), kNewest), std::distance(keys.lower_bound(some), keys.end()));
    CheckInSlices(some);
    auto expected = keys.lower_bound(some);
    uint64_t left = sequence.Next(300);
    engine.Scan(KeyRange::From(some), kNewest, [&](const VersionView& version) {
      EXPECT_NE(expected, keys.end());
      if (expected == keys.end()) return false;
      EXPECT_EQ(version.key, expected->first);
      EXPECT_EQ(version.version, expected->second);
      ++expected;
      return left-- > 0;
    });
  }
  void Run(uint64_t seed, const std::function<std::string(uint64_t)>& name) {
    Sequence sequence(seed);
    // On disk they are found among fewer, since stretches are short there.
    const int round = GetParam() == EngineKind::kMemory ? 30'000 : 5000;
    for (int i = 0; i < 2 * round; ++i) {
      // It grows to thousands of keys, shrinks to nearly none, and grows again.
      const bool grows = i % round < round * 2 / 3;
      const std::string key = name(sequence.Next(5000));
      if (grows || !keys.contains(key)) {
        Put(key);
      } else {
        Delete(key);
      }
      if (!grows && !keys.empty()) {
        auto next = keys.lower_bound(key);
        Delete(next == keys.end() ? keys.begin()->first : next->first);
      }
      if (i % 97 == 0) Check(sequence, key, name(sequence.Next(5000)));
      if (i % 1000 == 999) {
        const Revision at = revision - static_cast<Revision>(sequence.Next(800));
        engine.Compact(at);
        twin.Compact(at);
        CollectAll();
        EXPECT_EQ(engine.bytes(), twin.bytes());
        EXPECT_EQ(engine.uncollected_bytes(), 0);
      }
    }
  }

  // Forgets all that it can.
  void CollectAll() {
    do {
      EXPECT_TRUE(engine.EndTurn().ok());
    } while (engine.Collect(10'000));
  }

  const std::unique_ptr<Engine> owned = MakeEngine(GetParam());
  Engine& engine = *owned;
  MemoryEngine twin;  // All engines count alike.
  std::map<std::string, int64_t> keys;
  Revision revision = 1;
};

TEST_P(EngineTest, KeysWithALongCommonPrefix) {
  Run(1, [](uint64_t n) { return "/registry/pods/default/" + std::to_string(n); });
}

TEST_P(EngineTest, KeysOfZeroBytesThatDifferInLength) {
  Run(2, [](uint64_t n) { return std::string(n % 70, '\0') + static_cast<char>(n / 70); });
}

TEST_P(EngineTest, KeysOfManyBranches) {
  Run(3, [](uint64_t n) { return std::to_string(n * 2654435761u) + (n % 3 == 0 ? "/x" : ""); });
}

TEST_P(EngineTest, KeysThatComeInOrder) {
  for (int i = 0; i < 20'000; ++i) {
    Put(std::string(1, static_cast<char>('a' + i / 10'000)) + std::to_string(100'000 + i));
  }
  Sequence sequence(4);
  // Each check scans thousands of keys, which is slow on disk with the tiny thresholds of tests.
  const int checks = GetParam() == EngineKind::kMemory ? 200 : 20;
  for (int i = 0; i < checks; ++i) {
    Check(sequence, "a" + std::to_string(100'000 + sequence.Next(20'000)),
          "b" + std::to_string(100'000 + sequence.Next(20'000)));
  }
}

TEST_P(EngineTest, ABusyKeysPastIsFoundAndForgotten) {
  for (int i = 0; i < 10'000; ++i) Put("busy");
  VersionView found;
  for (Revision at = 2; at <= revision; at += 7) {
    ASSERT_TRUE(engine.Find("busy", at, found));
    EXPECT_EQ(found.mod_revision, at);
  }
  EXPECT_FALSE(engine.Find("busy", 1, found));
  engine.Compact(revision);
  EXPECT_EQ(engine.bytes(), BytesOf(found = {"busy", "v", 0, 0, 1, 0, 0}));
  // A pinned revision is seen until it is unpinned, though it is compacted.
  EXPECT_TRUE(engine.EndTurn().ok());
  EXPECT_TRUE(engine.Collect(5));
  engine.Pin(revision);
  CollectAll();
  EXPECT_FALSE(engine.Find("busy", revision - 1, found));
  EXPECT_TRUE(engine.Find("busy", revision, found));
}

TEST_P(EngineTest, WhatIsPinnedStaysThoughItIsCompacted) {
  Put("a");
  Put("b");
  engine.Pin(revision);
  const Revision pinned = revision;
  Put("a");
  Delete("b");
  engine.Compact(revision);
  CollectAll();
  VersionView found;
  EXPECT_TRUE(engine.Find("b", pinned, found));
  EXPECT_TRUE(engine.Find("a", pinned, found));
  EXPECT_EQ(found.version, 1);
  engine.Unpin(pinned);
  CollectAll();
  EXPECT_FALSE(engine.Find("a", pinned, found));
  EXPECT_EQ(engine.key_count(), 1);
}

// Clients that put and delete again leave many keys behind until a compaction, and few that are there.
TEST_P(EngineTest, CountingTakesNoLongerForKeysThatAreGone) {
  const auto name = [](int i) { return "key" + std::to_string(100'000 + i); };
  Put(name(0));
  Put(name(5000));
  for (int i = 1; i < 4000; ++i) {
    Put(name(i * 7919 % 4999 + 1));
    if (i % 10 != 0) Delete(name(i * 7919 % 4999 + 1));
    if (i % 3 == 0) Delete(name(0));
    if (i % 3 == 0) Put(name(0));
    if (i % 100 != 0) continue;
    const uint64_t before = engine.work().done();
    EXPECT_EQ(engine.Count(KeyRange::Between(name(i), name(4990)), kNewest), CountIn(name(i), name(4990)));
    EXPECT_LE(engine.work().done() - before, 100u) << "of stretches of 20 keys";
  }
  EXPECT_TRUE(engine.EndTurn().ok());
  engine.Compact(revision);
  twin.Compact(revision);
  CollectAll();
  EXPECT_EQ(engine.key_count(), static_cast<int64_t>(keys.size()));
}

INSTANTIATE_TEST_SUITE_P(Engines, EngineTest, testing::ValuesIn(kAllEngines), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm
