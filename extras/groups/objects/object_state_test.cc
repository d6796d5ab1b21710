#include "extras/groups/objects/object_state.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/objects/object_format.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime::objects {
namespace {

using absl::StatusCode;

// Applies commands to an ObjectState as the Raft driver does, and tracks the entries that it reports as referenced.
struct LoggedState {
  std::string Apply(const std::string& command) {
    const std::string logged = "header" + command;
    ObjectState::Changes changes;
    std::string reply =
        state.Apply({++index, 1, std::string_view(logged).substr(6), millis, 0, logged, Crc32c(logged)}, changes);
    for (const DataReference& entry : changes.added) EXPECT_TRUE(pinned.insert(entry.position.index).second);
    for (const DataReference& entry : changes.removed) EXPECT_EQ(pinned.erase(entry.position.index), 1U);
    return reply;
  }
  StatusCode Code(const std::string& command) { return DecodeStatusReply(Apply(command)).code(); }
  StatusCode Send(UploadId upload, uint64_t offset, std::string_view bytes) {
    return Code(EncodeChunk(upload, offset, Crc32c(bytes), bytes));
  }
  StatusCode Put(std::string_view key, std::string_view bytes) { return Code(EncodePut(key, Crc32c(bytes), bytes)); }
  ObjectPage List(std::string_view prefix, std::string_view after, uint64_t limit) const {
    const std::string query = EncodeList(prefix, after, limit);
    return DecodeListReply(EncodeListReply(state.List(DecodeRequest(query).value()))).value();
  }

  ObjectState state;
  Index index = 0;
  int64_t millis = 0;
  std::set<Index> pinned;
};

std::string Encoded(ObjectState& state) { return ReadToEnd(*state.Freeze()).value(); }

absl::StatusOr<ObjectState> Decoded(const std::string& bytes) {
  TextSource source(bytes);
  return ObjectState::Restore(source);
}

TEST(ObjectFormatTest, CombinedChecksumsEqualThoseOfTheConcatenation) {
  std::string text;
  for (int i = 0; text.size() < 70'000; ++i) absl::StrAppend(&text, i * 7919);
  for (const size_t cut : {size_t{0}, size_t{1}, size_t{4096}, size_t{65'537}, text.size()}) {
    EXPECT_EQ(CombineCrc32c(Crc32c(text.substr(0, cut)), Crc32c(text.substr(cut)), text.size() - cut), Crc32c(text));
  }
}

TEST(ObjectFormatTest, ShiftingAChecksumTwiceEqualsShiftingItByTheSum) {
  for (uint64_t bytes = 1; bytes < uint64_t{1} << 62; bytes = bytes * 3 + 1) {
    EXPECT_EQ(CombineCrc32c(CombineCrc32c(12345, 0, bytes), 0, 2 * bytes), CombineCrc32c(12345, 0, 3 * bytes)) << bytes;
  }
}

// The keys share prefixes of many lengths, and contain the lowest and highest byte values. The test erases ranges
// of consecutive keys, so that whole pages are removed.
TEST(ObjectTableTest, BehavesLikeAnOrderedSet) {
  std::mt19937_64 random(1);
  const auto draw_key = [&random] {
    std::string key(random() % 4 * 7, 'p');
    for (uint64_t left = 1 + random() % 12; left > 0; --left) key += "\0p\xff"[random() % 3];
    return key;
  };
  ObjectTable table;
  std::set<std::string> model;
  for (int step = 1; step <= 60'000; ++step) {
    const std::string key = draw_key();
    ASSERT_EQ(table.Find(key) != nullptr, model.contains(key));
    std::string next;
    table.Scan(key, [&next](const Object& object) { return next = object.key(), false; });
    auto expected = model.lower_bound(key);
    ASSERT_EQ(next, expected != model.end() ? *expected : "");
    if (step % 1500 == 0) {
      if (step % 6000 == 0) expected = model.begin();
      for (int i = 0; i < 500 && expected != model.end(); ++i, expected = model.erase(expected)) {
        ASSERT_NE(table.Erase(*expected), nullptr);
      }
      table.Freeze();
    } else if (step % 8 == 0) {
      ASSERT_EQ(table.Erase(key) != nullptr, model.erase(key) == 1);
    } else {
      ASSERT_EQ(table.Put(Object({key}, {})) == nullptr, model.insert(key).second);
    }
  }
  EXPECT_GT(model.size(), 2000U);
  EXPECT_EQ(table.size(), model.size());
  for (const std::string& key : model) ASSERT_NE(table.Find(key), nullptr);
}

TEST(ObjectFormatTest, TheEncodingIsStable) {
  EXPECT_EQ(EncodeCommit(5, "key", 300, 0x04030201), std::string("ob\1\2\5\0\xac\2\1\2\3\4\3key", 16));
}

TEST(ObjectFormatTest, RequestsPastALimitAreRefused) {
  const std::string key(kKeyBytesMax, 'k');
  const std::string data(kChunkBytesMax, 'd');
  for (const std::string& request : {EncodePut(key, 0, data), EncodeChunk(1, 0, 0, data), EncodeList(key, key, 1000),
                                     EncodeRead(key, 0, UINT64_MAX, kReadBytesMax)}) {
    EXPECT_TRUE(DecodeRequest(request).ok());
  }
  for (const std::string& request :
       {EncodePut(key + "k", 0, ""), EncodePut("", 0, ""), EncodePut("k", 0, data + "d"), EncodeChunk(1, 0, 0, ""),
        EncodeChunk(1, UINT64_MAX, 0, "d"), EncodeChunk(1, 0, 0, data + "d"), EncodeList("", "", 0),
        EncodeList("", "", kListObjectsMax + 1), EncodeRead("k", 0, 0, kReadBytesMax + 1), EncodeDelete("k") + "x",
        std::string("ob\2\1"), std::string("ob\1\77\0\0\0\0\0\0\0\0", 12)}) {
    EXPECT_EQ(DecodeRequest(request).status().code(), StatusCode::kInvalidArgument);
  }
  const std::string commit = EncodeCommit(1, "key", 2, 3);
  for (size_t size = 0; size < commit.size(); ++size) EXPECT_FALSE(DecodeRequest(commit.substr(0, size)).ok());
}

TEST(ObjectFormatTest, AReadReplyIsVerified) {
  const std::string header = EncodeReadReplyHeader({"key", 7, 4, 1}, Crc32c("data"));
  EXPECT_EQ(DecodeReadReply(header + "data")->object, (ObjectInfo{"key", 7, 4, 1}));
  EXPECT_EQ(DecodeReadReply(header + "dat4").status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(DecodeReadReply("").status().code(), StatusCode::kDataLoss);
}

TEST(ObjectStateTest, AnUploadIsCommittedOnlyWholeAndWithItsChecksum) {
  LoggedState log;
  const std::string commit = EncodeCommit(9, "key", 6, Crc32c("abcdef"));
  EXPECT_EQ(log.Code(commit), StatusCode::kNotFound);
  EXPECT_EQ(log.Send(9, 4, "ef"), StatusCode::kOk);
  EXPECT_EQ(log.Send(9, 0, "ab"), StatusCode::kOk);
  EXPECT_EQ(log.Code(commit), StatusCode::kFailedPrecondition);
  EXPECT_EQ(log.Send(9, 2, "cde"), StatusCode::kInvalidArgument);
  EXPECT_EQ(log.Send(9, 1, "bc"), StatusCode::kInvalidArgument);
  EXPECT_EQ(log.Send(9, 0, "AB"), StatusCode::kInvalidArgument);
  EXPECT_EQ(log.Send(9, 0, "ab"), StatusCode::kOk);
  EXPECT_EQ(log.Send(9, 2, "cd"), StatusCode::kOk);
  EXPECT_EQ(log.pinned.size(), 3U);
  EXPECT_EQ(log.Code(EncodeCommit(9, "key", 7, Crc32c("abcdef"))), StatusCode::kFailedPrecondition);
  EXPECT_EQ(log.Code(EncodeCommit(9, "key", 6, Crc32c("cdabef"))), StatusCode::kDataLoss);
  EXPECT_EQ(log.state.objects().Find("key"), nullptr);
  const ObjectInfo info = DecodeInfoReply(log.Apply(commit)).value();
  EXPECT_EQ(info, (ObjectInfo{"key", log.index, 6, Crc32c("abcdef")}));
  EXPECT_EQ(log.state.upload_count(), 0U);
}

TEST(ObjectStateTest, DataThatLacksTheClientsChecksumIsRefused) {
  LoggedState log;
  EXPECT_EQ(log.Code(EncodeChunk(1, 0, Crc32c("data"), "dat4")), StatusCode::kDataLoss);
  EXPECT_EQ(log.Code(EncodePut("key", Crc32c("data"), "dat4")), StatusCode::kDataLoss);
  EXPECT_EQ(log.Code(EncodePut("key", 1, "")), StatusCode::kDataLoss);
  EXPECT_EQ(log.state.upload_count() + log.state.objects().size() + log.pinned.size(), 0U);
}

TEST(ObjectStateTest, OnlyIdleUploadsExpireAndTheirNumberIsBounded) {
  LoggedState log;
  for (UploadId id = 0; id < kUploadsMax; ++id) ASSERT_EQ(log.Send(id, 0, "a"), StatusCode::kOk);
  EXPECT_EQ(log.Send(kUploadsMax, 0, "a"), StatusCode::kResourceExhausted);
  log.millis = 1;
  EXPECT_EQ(log.Send(7, 1, "b"), StatusCode::kOk);
  log.millis = 100;
  log.Apply(EncodeExpire(100));
  EXPECT_EQ(log.state.upload_count(), 1U);
  EXPECT_EQ(log.Code(EncodeCommit(7, "key", 2, Crc32c("ab"))), StatusCode::kOk);
  EXPECT_EQ(log.pinned.size(), 2U);
}

TEST(ObjectStateTest, FollowsAModelAndAFrozenStateNeverChanges) {
  MemoryEntropy entropy(1);
  LoggedState log;
  std::map<std::string, uint64_t> model;
  for (int round = 0; round < 12; ++round) {
    const std::string before = Encoded(log.state);
    const std::unique_ptr<SnapshotSource> frozen = log.state.Freeze();
    for (int step = 0; step < 1500; ++step) {
      const std::string key = absl::StrCat(entropy.DrawBetween(0, 2000));
      const std::string data(entropy.Draw() % 4, 'x');
      // Deletes become more likely with each round, so the set of objects first grows and then shrinks.
      if (entropy.DrawBetween(0, 9) < round) {
        EXPECT_EQ(log.Code(EncodeDelete(key)), model.erase(key) == 1 ? StatusCode::kOk : StatusCode::kNotFound);
      } else if (step % 50 == 0) {
        const UploadId upload = entropy.Draw() % 8;
        data.empty() ? log.Code(EncodeAbort(upload)) : log.Send(upload, log.index * 4, data);
      } else {
        ASSERT_EQ(log.Put(key, data), StatusCode::kOk);
        model[key] = data.size();
      }
    }
    ASSERT_EQ(ReadToEnd(*frozen).value(), before);
    log.state = Decoded(Encoded(log.state)).value();
    std::set<Index> listed;
    for (const DataReference& entry : log.state.ListEntries()) listed.insert(entry.position.index);
    ASSERT_EQ(listed, log.pinned);

    const std::string prefix = round % 2 == 0 ? "" : "1";
    std::map<std::string, uint64_t> found;
    for (ObjectPage page{{}, true}; page.has_more;) {
      page = log.List(prefix, found.empty() ? "" : found.rbegin()->first, 97);
      for (const ObjectInfo& object : page.objects) ASSERT_TRUE(found.emplace(object.key, object.length).second);
    }
    auto expected = model;
    std::erase_if(expected, [&](const auto& object) { return !object.first.starts_with(prefix); });
    ASSERT_EQ(found, expected);
  }
}

TEST(ObjectStateTest, ASnapshotThatIsCutOrExtendedIsRefused) {
  LoggedState log;
  log.Put("key", "data");
  log.Send(1, 0, "chunk");
  const std::string bytes = Encoded(log.state);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(Decoded(bytes.substr(0, size)).ok()) << size;
  EXPECT_FALSE(Decoded(bytes + "x").ok());
  EXPECT_EQ(Decoded(bytes)->object_bytes(), 4U);
}

}  // namespace
}  // namespace lockstep::runtime::objects
