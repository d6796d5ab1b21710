// Tests the embedded store's commands and queries against the store itself.
#include "server/etcd/service/keys.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace lockstep::kv {
namespace {

class KeysTest : public testing::Test {
 protected:
  absl::StatusOr<Change> Do(const std::string& command) {
    std::vector<std::string> replies;
    const runtime::Command commands[] = {{++index_, term_, command}};
    store_->Apply(commands, replies);
    return ChangeOf(replies.at(0));
  }
  // Returns the keys that a query finds, each with its value.
  std::vector<std::string> Ask(const std::string& question) {
    const absl::StatusOr<Keys> keys = KeysOf(*store_->Lookup(question));
    std::vector<std::string> found;
    for (const KeyValue& pair : keys->found) found.push_back(pair.key + "=" + pair.value);
    return found;
  }

  // Returns the size of a snapshot.
  size_t ImageBytes() {
    const auto source = store_->Freeze();
    size_t bytes = 0;
    for (std::string piece; !(piece = *source->Read(1 << 20)).empty();) bytes += piece.size();
    return bytes;
  }

  std::unique_ptr<runtime::StateMachine> store_ = MakeStore();
  Index index_ = 0;
  Term term_ = 1;
};

TEST_F(KeysTest, WhatWasPutIsFoundUntilItIsDeleted) {
  const auto put = Do(Put("a", "1"));
  ASSERT_TRUE(put.ok()) << put.status();
  EXPECT_TRUE(put->done);
  EXPECT_EQ(put->revision, 2);
  EXPECT_THAT(Ask(Get("a")), testing::ElementsAre("a=1"));
  EXPECT_EQ(Do(Delete("a"))->deleted, 1);
  EXPECT_EQ(Do(Delete("a"))->deleted, 0);
  EXPECT_THAT(Ask(Get("a")), testing::IsEmpty());
}

// A recovery in the second 1,800,000,000 continues at these terms.
constexpr Term kRecoveredByEarlierRelease = 1'800'000'000'000'001;
constexpr Term kRecovered = 1'800'000'000'500'001;

TEST_F(KeysTest, ARecoveryIssuesNoRevisionAgain) {
  for (const std::string& command : {Put("a", "0"), Put("a", "1"), Put("b", "2"), Put("c", "3"), Delete("c")}) {
    ASSERT_TRUE(Do(command).ok());
  }
  const int64_t lost_revision = 7;
  term_ = kRecovered;
  EXPECT_EQ(Do(Put("b", "new"))->revision, 1'800'000'000'000'001);
  EXPECT_FALSE(Do(PutIfUnchanged("b", lost_revision, "wrong"))->done);
  EXPECT_THAT(Ask(GetPrefix("")), testing::ElementsAre("a=1", "b=new"));
  EXPECT_EQ(Do(PutIfUnchanged("a", 3, "2"))->revision, 1'800'000'000'000'002);
}

TEST_F(KeysTest, ARecoveryWithinABatchRaisesOnlyTheLaterCommands) {
  const std::string put = Put("a", "1");
  const runtime::Command commands[] = {{1, 1, put}, {3, kRecovered, put}};
  std::vector<std::string> replies;
  store_->Apply(commands, replies);
  EXPECT_EQ(ChangeOf(replies.at(0))->revision, 2);
  EXPECT_EQ(ChangeOf(replies.at(1))->revision, 1'800'000'000'000'001);
}

TEST_F(KeysTest, TheLogOfAnEarlierReleasesRecoveryKeepsItsRevisions) {
  term_ = kRecoveredByEarlierRelease;
  EXPECT_EQ(Do(Put("a", "1"))->revision, 2);
}

TEST_F(KeysTest, AKeyIsChangedOnlyAsItWasLastSeen) {
  EXPECT_TRUE(Do(PutIfUnchanged("a", 0, "1"))->done);
  EXPECT_FALSE(Do(PutIfUnchanged("a", 0, "2"))->done);
  const auto seen = KeysOf(*store_->Lookup(Get("a")));
  ASSERT_TRUE(seen.ok()) << seen.status();
  EXPECT_TRUE(Do(PutIfUnchanged("a", seen->found.at(0).modified, "3"))->done);
  EXPECT_THAT(Ask(Get("a")), testing::ElementsAre("a=3"));
}

TEST_F(KeysTest, APrefixMatchesOnlyKeysThatBeginWithIt) {
  const std::string last = "b\xff";
  for (const std::string& key : {std::string("a"), std::string("b"), last, last + "\xff", std::string("c")}) {
    ASSERT_TRUE(Do(Put(key, "")).ok());
  }
  EXPECT_THAT(Ask(GetPrefix("b")), testing::ElementsAre("b=", last + "=", last + "\xff="));
  EXPECT_THAT(Ask(GetPrefix(last)), testing::ElementsAre(last + "=", last + "\xff="));
  EXPECT_THAT(Ask(GetPrefix("\xff")), testing::IsEmpty());
  EXPECT_THAT(Ask(GetPrefix("", 2)), testing::ElementsAre("a=", "b="));
  EXPECT_EQ(KeysOf(*store_->Lookup(GetPrefix("", 2)))->count, 5);
  EXPECT_EQ(Do(DeletePrefix("b"))->deleted, 3);
  EXPECT_EQ(Do(DeletePrefix(""))->deleted, 2);
}

TEST_F(KeysTest, OverwritesOfOneKeyTakeBoundedSpace) {
  ASSERT_TRUE(Do(Put("old", "kept")).ok());
  const std::string value(100, 'v');
  for (int i = 0; i < 20'000; ++i) ASSERT_TRUE(Do(Put("a", value)).ok());
  EXPECT_LT(ImageBytes(), 1100 * 2 * value.size());
  EXPECT_THAT(Ask(GetPrefix("")), testing::ElementsAre("a=" + value, "old=kept"));
}

TEST_F(KeysTest, WithoutAHistoryLimitOnlyCompactFreesOldValues) {
  store_ = MakeStore({.history_revisions = 0});
  const std::string value(100, 'v');
  for (int i = 0; i < 3000; ++i) ASSERT_TRUE(Do(Put("a", value)).ok());
  EXPECT_GT(ImageBytes(), 3000 * value.size());
  EXPECT_TRUE(absl::IsOutOfRange(Do(Compact(3002)).status()));
  EXPECT_TRUE(Do(Compact(3001)).ok());
  EXPECT_LT(ImageBytes(), 10 * value.size());
  EXPECT_THAT(Ask(Get("a")), testing::ElementsAre("a=" + value));
}

TEST_F(KeysTest, AMalformedReplyIsRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(ChangeOf("").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(KeysOf("nonsense").status()));
}

}  // namespace
}  // namespace lockstep::kv
