// Tests the disk engine's record encoding. RocksDB compares raw bytes, so the encoding must preserve the order of keys
// and revisions.
#include "kvsm/disk/records.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/disk/key_counts.h"

namespace lockstep::kvsm {
namespace {

using namespace std::string_literals;

TEST(RecordsTest, VersionsSortByKeyThenNewestFirst) {
  const std::vector<std::string> keys = {""s,      "\0"s,   "\0\0"s,  "\0\x01"s, "\0\xff"s, "\x01"s, "a"s,       "a\0"s,
                                         "a\0\0"s, "a\0b"s, "a\x01"s, "ab"s,     "b"s,      "\xff"s, "\xff\xff"s};
  std::string last;
  for (const StateNumber state : {1, 2, 256}) {
    for (const std::string& key : keys) {
      const std::string prefix = KeyPrefix(state, key);
      std::string space;
      EXPECT_EQ(KeyIn(prefix, space), key);
      for (const ChangePosition position : {ChangePosition{kNewest, UINT32_MAX}, ChangePosition{300, 1},
                                            ChangePosition{300, 0}, ChangePosition{2, 7}}) {
        const std::string place = VersionPlace(prefix, position.revision, position.sub);
        EXPECT_LT(last, place);
        EXPECT_TRUE(place.starts_with(prefix));
        EXPECT_EQ(PositionOfVersion(place).revision, position.revision);
        EXPECT_EQ(PositionOfVersion(place).sub, position.sub);
        last = place;
      }
    }
    EXPECT_LT(last, EndOfState(state));
  }
}

TEST(RecordsTest, ChangesAreInTheOrderInWhichTheyHappened) {
  std::string last;
  for (const ChangePosition position : {ChangePosition{0, 0}, {1, 0}, {1, 1}, {1, 256}, {2, 0}, {256, 0}}) {
    const std::string place = ChangePlace(7, position);
    EXPECT_LT(last, place);
    EXPECT_EQ(PositionOfChange(place).revision, position.revision);
    EXPECT_EQ(PositionOfChange(place).sub, position.sub);
    last = place;
  }
}

TEST(RecordsTest, ChangesRoundTripAndTruncationIsRejected) {
  const VersionView version{"key", "value", 5, 300, 4, 77, 2};
  const Predecessor before{true, {299, 1}, 1000};
  std::string record;
  AppendChange(version, before, record);
  VersionView read;
  read.mod_revision = version.mod_revision;
  read.sub = version.sub;
  Predecessor read_before;
  ASSERT_TRUE(ReadChange(record, read, read_before));
  EXPECT_EQ(read, version);
  EXPECT_EQ(read_before.position.revision, 299);
  EXPECT_EQ(read_before.position.sub, 1u);
  EXPECT_EQ(read_before.bytes, 1000);
  for (size_t size = 0; size < record.size() - version.value.size(); ++size) {
    EXPECT_FALSE(ReadChange(std::string_view(record).substr(0, size), read, read_before)) << size;
  }
}

TEST(RecordsTest, AVersionHasItsValueOrItsSize) {
  const VersionView version{"key", "value", 5, 300, 4, 77, 2};
  for (const bool with_value : {true, false}) {
    std::string record;
    AppendVersion(version, with_value, record);
    VersionView read{"key", {}, 0, 300, 0, 0, 2};
    ValueInfo value;
    ASSERT_TRUE(ReadVersion(record, read, value));
    EXPECT_EQ(value.is_elsewhere, !with_value);
    EXPECT_EQ(value.bytes, 5);
    EXPECT_EQ(read.value, with_value ? "value" : "");
    read.value = version.value;
    EXPECT_EQ(read, version);
    for (size_t size = 0; size < record.size(); ++size) {
      EXPECT_FALSE(ReadVersion(std::string_view(record).substr(0, size), read, value)) << size;
    }
  }
}

TEST(KeyCountsTest, SplitsMergesAndSumsBuckets) {
  KeyCounts counts(4);
  constexpr int kKeys = 10'000;
  const auto name = [](int i) { return std::to_string(100'000 + i); };
  for (int i = 0; i < kKeys; ++i) {
    if (counts.Add(name(i))) counts.Split(name(i - 1), 2, 0);
  }
  EXPECT_EQ(counts.total(), kKeys);
  for (int i = 0; i < kKeys; i += 37) {
    const KeyCounts::Place place = counts.Find(name(i));
    const KeyCounts::Bucket& bucket = counts[place];
    EXPECT_LE(bucket.first, name(i));
    const int first = bucket.first.empty() ? 0 : std::stoi(bucket.first) - 100'000;
    EXPECT_EQ(counts.Before(place), first);
    EXPECT_GT(first + bucket.count, i);
  }
  for (int i = 0; i < kKeys; ++i) {
    if (i % 100 != 0) counts.Remove(name(i), i);
  }
  counts.Join(kKeys);
  EXPECT_EQ(counts.total(), kKeys / 100);
  int64_t sum = 0;
  int buckets = 0;
  KeyCounts::Place place;
  do {
    EXPECT_EQ(counts.Before(place), sum);
    EXPECT_EQ(counts.Find(counts[place].first).at, place.at);
    sum += counts[place].count;
    ++buckets;
  } while (counts.Next(place));
  EXPECT_EQ(sum, kKeys / 100);
  EXPECT_LE(buckets, kKeys / 100);
}

}  // namespace
}  // namespace lockstep::kvsm
