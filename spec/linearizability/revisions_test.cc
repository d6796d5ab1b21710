// Tests the linearizability checker for stores with revision numbers. Valid histories must pass, and each kind of
// violation must be reported with the two responses that contradict each other.
#include "spec/linearizability/revisions.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

namespace lockstep::linearizability {
namespace {

constexpr uint64_t kA = 11, kB = 22;

class RevisionsTest : public testing::Test {
 protected:
  // Returns a response to a request that ran from `begin` to `end`, in milliseconds.
  static RevisionedAnswer Answer(int64_t begin, int64_t end, int64_t revision, std::vector<KeyFact> facts,
                                 uint32_t server = 1) {
    RevisionedAnswer answer;
    answer.name = {server, 0, begin * 1000, end * 1000, revision};
    answer.facts = std::move(facts);
    for (const KeyFact& fact : answer.facts) answer.changes = answer.changes || fact.changed;
    return answer;
  }
  static KeyFact Put(uint64_t key, uint32_t value) { return {key, value, 1, true}; }
  static KeyFact Gone(uint64_t key) { return {key, 0, 0, true}; }
  static KeyFact Is(uint64_t key, uint32_t value, int64_t mod) { return {key, value, mod, false}; }
  static KeyFact IsNot(uint64_t key) { return {key, 0, 0, false}; }

  // Returns one line for each contradiction among the responses.
  std::string Check(const std::vector<RevisionedAnswer>& answers, const RevisionOptions& options = {}) {
    std::string text;
    RevisionCheck check(options, [&text](const Contradiction& found) {
      text += std::to_string(found.earlier.revision) + " | " + found.words + "\n";
    });
    for (const RevisionedAnswer& answer : answers) check.Add(answer);
    check.Finish();
    totals_ = check.totals();
    return text;
  }
  RevisionTotals totals_;
};

TEST_F(RevisionsTest, AKeyMissingFromARangeIsFound) {
  constexpr uint64_t kRange = 99;
  const auto range = [](int64_t at, int64_t revision, uint64_t count, std::vector<uint64_t> keys) {
    RevisionedAnswer answer = Answer(at, at + 1, revision, {});
    answer.ranges = {{kRange, count, std::move(keys)}};
    return answer;
  };
  const RevisionedAnswer a = Answer(1, 2, 2, {{kA, 5, 2, true, {kRange}}}), b = Answer(3, 4, 3, {Put(kB, 6)});
  const std::string missing = "was told of a range without a key";
  EXPECT_EQ(Check({a, b, range(5, 3, 2, {kA, kB})}), "");
  EXPECT_NE(Check({a, b, range(5, 3, 1, {kB})}).find(missing), std::string::npos);
  // A range response may omit key b, unless an earlier response has shown that b lies in the range.
  EXPECT_EQ(Check({a, b, range(5, 3, 1, {kA})}), "");
  EXPECT_NE(Check({a, b, range(5, 3, 2, {kA, kB}), range(7, 3, 1, {kA})}).find(missing), std::string::npos);
  EXPECT_NE(Check({a, b, range(5, 3, 2, {kA, kB}), range(7, 3, 1, {})}).find("had at least 2"), std::string::npos);
  // The range may be empty if key a was deleted, or if an unrecorded revision may have deleted it.
  EXPECT_EQ(Check({a, Answer(3, 4, 3, {Gone(kA)}), range(5, 3, 0, {})}), "");
  EXPECT_EQ(Check({a, range(5, 3, 0, {})}), "");
}

TEST_F(RevisionsTest, ValidHistoryPasses) {
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 2, {Is(kA, 5, 2), IsNot(kB)}),
                   Answer(3, 5, 3, {IsNot(kB), Put(kB, 6)}), Answer(6, 7, 4, {Gone(kA)}),
                   Answer(8, 9, 4, {IsNot(kA), Is(kB, 6, 3)})}),
            "");
  EXPECT_EQ(totals_.answers, 5u);
  EXPECT_EQ(totals_.changes, 3u);
  EXPECT_EQ(totals_.facts, 5u);
}

TEST_F(RevisionsTest, DetectsStaleRead) {
  EXPECT_EQ(Check({Answer(1, 2, 3, {Put(kA, 5)}), Answer(3, 4, 2, {})}),
            "3 | was told of revision 2, though revision 3 had been returned before the request began\n");
  // The second response may show an older revision, because the two requests were concurrent.
  EXPECT_EQ(Check({Answer(1, 4, 3, {Put(kA, 5)}), Answer(3, 5, 2, {})}), "");
  RevisionedAnswer old = Answer(3, 4, 2, {});
  old.may_be_old = true;
  EXPECT_EQ(Check({Answer(1, 2, 3, {Put(kA, 5)}), old}), "");
}

TEST_F(RevisionsTest, ToleratesClockSkew) {
  const auto answers = [](int64_t begin) {
    return std::vector{Answer(1, 2, 3, {Put(kA, 5)}, 1), Answer(begin, begin + 1, 2, {}, 2)};
  };
  EXPECT_EQ(Check(answers(50)), "");
  EXPECT_NE(Check(answers(103)), "");
  EXPECT_NE(Check(answers(50), {.clock_error_micros = 10'000}), "");
}

TEST_F(RevisionsTest, ARevisionIsMadeOnce) {
  EXPECT_EQ(Check({Answer(1, 9, 2, {Put(kA, 5)}), Answer(2, 10, 2, {Put(kB, 5)})}),
            "2 | made revision 2, which another request made\n");
  // A response that appears in two copies of a recording counts once.
  EXPECT_EQ(Check({Answer(1, 9, 2, {Put(kA, 5)}), Answer(1, 9, 2, {Put(kA, 5)})}), "");
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 2, {Put(kB, 5)})}),
            "2 | made revision 2, though revision 2 had been returned before the request began\n"
            "2 | made revision 2, which another request made\n");
}

TEST_F(RevisionsTest, DetectsLostWrite) {
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 3, {Put(kB, 5)}), Answer(5, 6, 3, {IsNot(kA)})}),
            "2 | was told that the key does not exist, though revision 2 wrote it and no later revision deleted it\n");
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 3, {Put(kA, 6)}), Answer(5, 6, 3, {Is(kA, 5, 2)})}),
            "3 | was told of the key's revision 2, though revision 3 had written it again\n");
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 2, {Is(kA, 6, 2)})}),
            "2 | was told of the key's revision 2, but with a different value than that revision wrote\n");
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 3, {Gone(kA)}), Answer(5, 6, 3, {Is(kA, 5, 2)})}),
            "3 | was told of the key's revision 2, though it did not exist at revision 3\n");
}

TEST_F(RevisionsTest, OnlyOneOfTwoCompareAndSwapsSucceeds) {
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 6, 3, {Is(kA, 0, 2), Put(kA, 6)}),
                   Answer(3, 7, 4, {Is(kA, 0, 2), Put(kA, 7)})}),
            "3 | was told of the key's revision 2, though revision 3 had written it again\n");
}

TEST_F(RevisionsTest, DetectsRevisionThatWroteOtherKeys) {
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 3, {Put(kA, 6)}), Answer(5, 6, 3, {Is(kB, 5, 3)})}),
            "3 | was told of the key's revision 3, but that revision was made by a request for other keys\n");
}

// Revision 3 was not recorded, so it may have changed anything.
TEST_F(RevisionsTest, UnrecordedRevisionMayChangeAnyKey) {
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 4, {Put(kB, 5)}), Answer(5, 6, 4, {IsNot(kA)})}), "");
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), Answer(3, 4, 4, {Put(kB, 5)}), Answer(5, 6, 4, {Is(kA, 9, 3)})}), "");
  RevisionedAnswer more = Answer(3, 4, 3, {Put(kB, 5)});
  more.changes_more = true;
  EXPECT_EQ(Check({Answer(1, 2, 2, {Put(kA, 5)}), more, Answer(5, 6, 3, {IsNot(kA)})}), "");
}

// Checks a million responses from several servers under tight memory limits, with and without one wrong response.
TEST_F(RevisionsTest, ManyAnswersInLittleMemory) {
  for (const bool is_wrong : {false, true}) {
    std::mt19937_64 draws(7);
    std::vector<std::pair<int64_t, uint32_t>> keys(1000);
    std::vector<RevisionedAnswer> answers;
    int64_t revision = 1;
    for (int64_t i = 0; i < 300'000; ++i) {
      const size_t key = draws() % keys.size();
      const int64_t begin = i - static_cast<int64_t>(draws() % 30);
      const auto server = static_cast<uint32_t>(1 + draws() % 3);
      if (draws() % 2 == 0) {
        keys[key] = {++revision, static_cast<uint32_t>(1 + draws() % 100)};
        answers.push_back(Answer(begin, i, revision, {Put(key, keys[key].second)}, server));
      } else {
        const bool lies = is_wrong && i > 200'000 && keys[key].first > 0 && keys[key].first < revision - 100;
        const auto& [mod, value] = keys[key];
        answers.push_back(Answer(begin, i, revision, {lies ? IsNot(key) : Is(key, value, mod)}, server));
      }
    }
    const std::string found = Check(answers, {.request_micros_max = 100'000, .keys_max = 600, .waiting_max = 1000});
    EXPECT_EQ(!found.empty(), is_wrong) << found.substr(0, 300);
    EXPECT_GT(totals_.forgotten, 0u);
    EXPECT_EQ(totals_.late, 0u);
  }
}

}  // namespace
}  // namespace lockstep::linearizability
