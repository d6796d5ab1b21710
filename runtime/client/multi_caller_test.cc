// Tests a client of many groups against real client ports on an in-memory network.
#include "runtime/client/multi_caller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/group/clients/testing/fake_groups.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::client {
namespace {

using Kind = runtime::ClientCallKind;

// GroupsAndClient runs five server processes, and a client that is given only the first server's address.
class GroupsAndClient final : private runtime::LinkFaults {
 public:
  explicit GroupsAndClient(const MultiCallerOptions& options = {}, uint64_t seed = 1) : entropy(seed) {
    for (uint32_t process = 1; process <= 5; ++process) groups.Start(process, servers, AddressOf(process));
    caller.emplace(host(), std::vector{AddressOf(1)}, options);
  }

  static std::string AddressOf(uint32_t process) { return absl::StrCat("p", process, ":1"); }
  Caller::Host host() { return {clock, clock, entropy, clients}; }

  Answer Await(uint64_t group, Kind kind, std::string bytes) {
    std::optional<Answer> answer;
    caller->Call(group, kind, std::move(bytes), [&answer](Answer given) { answer = std::move(given); });
    EXPECT_TRUE(clock.RunUntil([&answer] { return answer.has_value(); }));
    return answer.value_or(Answer{});
  }

  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy;
  runtime::MemoryNetwork network{*this};
  runtime::MemoryHost servers{network, clock, "servers"};
  runtime::MemoryHost clients{network, clock, "clients"};
  runtime::FakeGroups groups{clock};
  std::optional<MultiCaller> caller;
  uint64_t cut_ppm = 0;
  int64_t micros_per_byte = 0;  // Each host sends at this rate.

 private:
  std::optional<int64_t> DelayMicros(const std::string&, const std::string&) override {
    if (cut_ppm > 0 && entropy.Draw() % 1'000'000 < cut_ppm) return std::nullopt;
    return 300;
  }
  int64_t BreakMicros(const std::string&) override { return 30'000; }
  int64_t TransferMicros(const std::string& from, const std::string&, size_t bytes) override {
    int64_t& end = busy_until_[from];
    end = std::max(end, clock.now_micros()) + micros_per_byte * static_cast<int64_t>(bytes);
    return end - clock.now_micros();
  }

  std::map<std::string, int64_t> busy_until_;
};

testing::AssertionResult IsRefusal(const Answer& answer, absl::StatusCode code, const std::string& text) {
  if (answer.outcome == Outcome::kRefused && answer.why.code() == code &&
      absl::StrContains(answer.why.message(), text)) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << answer.why;
}

TEST(MultiCallerTest, FindsGroupsOnProcessesThatItWasNotGiven) {
  GroupsAndClient test;
  test.groups.Place(7, {4, 2, 3});
  test.groups.Place(UINT64_MAX, {5});
  EXPECT_EQ(test.Await(7, Kind::kPropose, "a").reply, "1");
  EXPECT_EQ(test.Await(UINT64_MAX, Kind::kPropose, "b").reply, "1");
  EXPECT_EQ(test.Await(7, Kind::kPropose, "c").reply, "2");
  EXPECT_EQ(test.Await(7, Kind::kReadLinearizable, "").reply, "2");
  EXPECT_EQ(test.Await(UINT64_MAX, Kind::kReadStale, "").reply, "1");
  EXPECT_EQ(test.groups.words(7), (std::vector<std::string>{"a", "c"}));
}

TEST(MultiCallerTest, FollowsAGroupThatMovesToANewProcess) {
  GroupsAndClient test;
  test.groups.Place(7, {1, 2, 3});
  ASSERT_TRUE(test.Await(7, Kind::kPropose, "a").ok());
  test.groups.Start(6, test.servers, "p6:1");
  test.groups.Place(7, {6});
  const int64_t start = test.clock.now_micros();
  EXPECT_EQ(test.Await(7, Kind::kPropose, "b").reply, "2");
  EXPECT_EQ(test.Await(7, Kind::kReadStale, "").reply, "2");
  EXPECT_LT(test.clock.now_micros() - start, 50'000);
  EXPECT_EQ(test.groups.session_count(7), 1U);
}

TEST(MultiCallerTest, OnASlowLinkOnlyAStuckTransferTimesOut) {
  constexpr int64_t kTimeoutMicros = 2'000'000;
  GroupsAndClient test;
  test.groups.Place(7, {1});
  test.groups.Place(8, {1});
  test.groups.Place(9, {1}, /*has_leader=*/false);
  ASSERT_TRUE(test.Await(7, Kind::kPropose, "a").ok());
  test.micros_per_byte = 10;
  // Group 7 keeps five seconds of data on the link.
  std::function<void()> send = [&] {
    const auto done = [&](const Answer& answer) {
      if (answer.ok()) return send();
      EXPECT_TRUE(absl::IsCancelled(answer.why)) << answer.why;
    };
    test.caller->Transfer(7, Kind::kPropose, std::string(10'000, 'x'), done, kTimeoutMicros);
  };
  for (int i = 0; i < 50; ++i) send();
  test.clock.Advance(kTimeoutMicros);
  std::map<uint64_t, absl::Status> results;
  for (const uint64_t group : {8, 9}) {
    test.caller->Transfer(
        group, Kind::kPropose, "b", [&, group](const Answer& answer) { results[group] = answer.why; }, kTimeoutMicros);
  }
  EXPECT_TRUE(test.clock.RunUntil([&] { return results.size() == 2; }));
  EXPECT_EQ(results[8], absl::OkStatus());
  EXPECT_TRUE(absl::IsDeadlineExceeded(results[9])) << results[9];
  test.caller.reset();
}

TEST(MultiCallerTest, StaleReadsRotateOverTheReplicas) {
  GroupsAndClient test;
  test.groups.Place(7, {2, 3, 5});
  ASSERT_TRUE(test.Await(7, Kind::kPropose, "a").ok());
  std::set<uint32_t> asked;
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(test.Await(7, Kind::kReadStale, "").ok());
    asked.insert(test.groups.last_process);
    test.caller->RotateStaleMember(7);
  }
  EXPECT_EQ(asked, (std::set<uint32_t>{2, 3, 5}));
}

TEST(MultiCallerTest, RefusesAnUnknownGroupBeforeTheTimeout) {
  GroupsAndClient test;
  const int64_t start = test.clock.now_micros();
  EXPECT_TRUE(IsRefusal(test.Await(9, Kind::kPropose, "a"), absl::StatusCode::kNotFound,
                        "none of the 5 known processes hosts group 9"));
  EXPECT_LT(test.clock.now_micros() - start, 2 * MultiCallerOptions().unknown_group_micros);
  EXPECT_TRUE(IsRefusal(test.Await(0, Kind::kPropose, "a"), absl::StatusCode::kInvalidArgument, "start at 1"));
  test.groups.errors[8] = absl::FailedPreconditionError("group 8 was destroyed");
  EXPECT_TRUE(IsRefusal(test.Await(8, Kind::kReadStale, ""), absl::StatusCode::kFailedPrecondition, "destroyed"));

  test.clock.RunAfter(500'000, [&test] { test.groups.Place(9, {2}); });
  EXPECT_TRUE(test.Await(9, Kind::kPropose, "a").ok()) << "it is created while the request waits";
}

TEST(MultiCallerTest, GroupIsNotUnknownWhileAProcessIsUnreachable) {
  GroupsAndClient test;
  test.groups.Place(7, {3});
  test.groups.Stop(3);
  EXPECT_TRUE(IsRefusal(test.Await(7, Kind::kPropose, "a"), absl::StatusCode::kDeadlineExceeded,
                        "no reachable process serves the group; p3:1: "));
  test.groups.Retire(3);
  test.clock.Advance(100'000'000);
  EXPECT_TRUE(IsRefusal(test.Await(7, Kind::kPropose, "a"), absl::StatusCode::kNotFound, "none of the 4 known"));
}

TEST(MultiCallerTest, GroupWithoutALeaderDelaysNoOther) {
  GroupsAndClient test;
  test.groups.Place(1, {1, 2, 3}, /*has_leader=*/false);
  test.groups.Place(2, {1, 2, 3});
  std::vector<Answer> answers;
  for (int i = 0; i < 1000; ++i) {
    test.caller->Call(1, Kind::kPropose, "a", [&answers](Answer answer) { answers.push_back(std::move(answer)); });
  }
  EXPECT_TRUE(test.Await(2, Kind::kPropose, "b").ok());
  EXPECT_TRUE(answers.empty());
  ASSERT_TRUE(test.clock.RunUntil([&answers] { return answers.size() == 1000; }));
  EXPECT_TRUE(IsRefusal(answers[0], absl::StatusCode::kDeadlineExceeded, "no reachable process leads the group"));
}

TEST(MultiCallerTest, PipelinesLargeCommands) {
  GroupsAndClient test;
  test.groups.Place(7, {1});
  ASSERT_TRUE(test.Await(7, Kind::kPropose, "first").ok());
  const int64_t start = test.clock.now_micros();
  int done = 0;
  for (char letter = 'a'; letter < 'i'; ++letter) {
    test.caller->Call(7, Kind::kPropose, std::string(1 << 20, letter),
                      [&done](const Answer& answer) { done += answer.ok() ? 1 : 0; });
  }
  ASSERT_TRUE(test.clock.RunUntil([&done] { return done == 8; }));
  EXPECT_LT(test.clock.now_micros() - start, 2 * runtime::FakeGroups::kCommitMicros);
  EXPECT_TRUE(test.groups.words(7).back() == std::string(1 << 20, 'h'));
  EXPECT_TRUE(IsRefusal(test.Await(7, Kind::kPropose, std::string(4 << 20, 'x')), absl::StatusCode::kInvalidArgument,
                        "at most 4194304"));
}

TEST(MultiCallerTest, LateReplyDoesNotReachAGroupThatWasForgotten) {
  GroupsAndClient test({.groups_max = 0});
  test.groups.Place(7, {1});
  test.clock.Advance(100'000);
  // The read times out while the server is still working on it, and the client evicts the group. The group's new
  // Caller then restarts its call ids from the beginning.
  std::optional<Answer> read;
  test.caller->Call(
      7, Kind::kReadLinearizable, "", [&read](Answer answer) { read = std::move(answer); }, 700);
  ASSERT_TRUE(test.clock.RunUntil([&read] { return read.has_value(); }));
  ASSERT_FALSE(read->ok());
  test.clock.Advance(1);
  const int64_t start = test.clock.now_micros();
  EXPECT_TRUE(test.Await(7, Kind::kReadLinearizable, "").ok());
  EXPECT_GT(test.clock.now_micros() - start, 2 * runtime::FakeGroups::kCommitMicros) << "it took the older reply";
}

TEST(MultiCallerTest, CloseEndsAllSessionsAndAnswersPendingRequests) {
  GroupsAndClient test;
  for (uint64_t group = 1; group <= 3; ++group) {
    test.groups.Place(group, {1, 2});
    ASSERT_TRUE(test.Await(group, Kind::kPropose, "a").ok());
    ASSERT_EQ(test.groups.session_count(group), 1U);
  }
  absl::Status pending;
  test.caller->Call(4, Kind::kPropose, "a", [&pending](const Answer& answer) { pending = answer.why; });
  bool closed = false;
  test.caller->Close(1'000'000, [&closed] { closed = true; });
  EXPECT_TRUE(absl::IsCancelled(pending));
  ASSERT_TRUE(test.clock.RunUntil([&closed] { return closed; }, 100'000));
  for (uint64_t group = 1; group <= 3; ++group) EXPECT_EQ(test.groups.session_count(group), 0U);
}

TEST(MultiCallerTest, ClientOfTheOtherKindIsToldWhatToDo) {
  GroupsAndClient test;
  std::optional<Answer> answer;
  Caller single(test.host(), std::vector{GroupsAndClient::AddressOf(1)}, {});
  single.Call(Kind::kPropose, "a", [&answer](Answer given) { answer = std::move(given); });
  ASSERT_TRUE(test.clock.RunUntil([&answer] { return answer.has_value(); }));
  EXPECT_TRUE(IsRefusal(*answer, absl::StatusCode::kDeadlineExceeded, "this process hosts many groups"));

  const State state;
  runtime::ClientPort port(test.clock, test.servers,
                           runtime::ClientPort::Member{.state = [&state]() -> const State& { return state; }},
                           {.listen_address = "node:1"});
  ASSERT_TRUE(port.Listen().ok());
  test.caller.emplace(test.host(), std::vector<std::string>{"node:1"}, MultiCallerOptions{});
  EXPECT_TRUE(IsRefusal(test.Await(7, Kind::kPropose, "a"), absl::StatusCode::kDeadlineExceeded,
                        "this member hosts a single group"));
}

TEST(MultiCallerTest, CommandsTakeEffectOnceInTheirOwnGroupWhileGroupsMove) {
  constexpr uint64_t kGroups = 6;
  std::map<Outcome, int> outcomes;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    // Maps each proposed command (a word) to the group that it was sent to and the answer.
    std::map<std::string, std::pair<uint64_t, Answer>> answers;
    GroupsAndClient test({.caller = {.default_timeout_micros = 150'000, .window = 4}, .groups_max = 4}, seed);
    test.cut_ppm = 10'000;
    for (int step = 0; step < 600; ++step) {
      const uint64_t group = 1 + test.entropy.Draw() % kGroups;
      if (test.entropy.Draw() % 4 == 0) {
        const auto leader = static_cast<uint32_t>(1 + test.entropy.Draw() % 5);
        test.groups.Place(group, {leader, leader % 5 + 1}, test.entropy.Draw() % 8 != 0);
      }
      const std::string word = absl::StrCat(step);
      test.caller->Call(group, Kind::kPropose, word, [&answers, word, group](Answer answer) {
        EXPECT_TRUE(answers.try_emplace(word, group, std::move(answer)).second);
      });
      test.clock.Advance(static_cast<int64_t>(test.entropy.Draw() % 4000));
    }
    test.clock.Advance(1'000'000);
    ASSERT_EQ(answers.size(), 600U) << "seed " << seed;
    for (const auto& [word, result] : answers) {
      const auto& [group, answer] = result;
      const std::vector<std::string>& words = test.groups.words(group);
      ASSERT_LE(std::ranges::count(words, word), answer.outcome == Outcome::kRefused ? 0 : 1) << "seed " << seed;
      if (answer.ok()) {
        ASSERT_EQ(words.at(std::stoul(answer.reply) - 1), word) << "seed " << seed;
      }
      ++outcomes[answer.outcome];
    }
    for (uint64_t group = 1; group <= kGroups; ++group) {
      for (const std::string& word : test.groups.words(group)) ASSERT_EQ(answers.at(word).first, group);
    }
  }
  EXPECT_GT(outcomes[Outcome::kOk], 6000);
  EXPECT_GT(outcomes[Outcome::kRefused], 0);
  EXPECT_GT(outcomes[Outcome::kUnknown], 0);
}

}  // namespace
}  // namespace lockstep::client
