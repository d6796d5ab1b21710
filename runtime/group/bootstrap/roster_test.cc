// Tests the roster's encoding, and searches the states of /spec/Identity.tla with the production functions.
#include "runtime/group/bootstrap/roster.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/ancestry.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime::roster {
namespace {

TEST(RosterTest, EveryDamagedByteIsNoticed) {
  const Roster roster{7,
                      true,
                      {{{1, 2}, {{UINT64_MAX, true}, {3, 4, 5}, {6, 7, 8}, {{9, 1, 2}, {3, 4, 5}}}}, {{2, 0}, {}}},
                      {{{1, 2, 3}, {4, 5}}},
                      {1, 2},
                      {7, 6}};
  const std::string text = Encode(roster);
  EXPECT_EQ(Decode(text).value_or(Roster()), roster);
  for (size_t at = 1; at < text.size(); ++at) {
    std::string damaged = text;
    damaged[at] ^= 1;
    EXPECT_FALSE(Decode(damaged).ok()) << at;
    EXPECT_FALSE(Decode(text.substr(0, at)).ok()) << at;
  }
}

TEST(RosterTest, ThePositionsOfAnEarlierReleaseAreKept) {
  EXPECT_EQ(Decode("testimony 2 0 3 9 8\n").value_or(Roster()).Find({2, 0}), (Entry{{}, {3, 9, 8}, {3, 9, 8}}));
  const auto two = Decode("testimony 2 0 3 9 7\ntestimony 3 4 18446744073709551615 1 0\n");
  EXPECT_EQ(two.value_or(Roster()).Find({3, 4}).heard, (AcknowledgedPosition{UINT64_MAX, 1, 0}));
  for (const char* bad : {"testimony", "testimony 1 0 1 1", "testimony 1 0 1 1 x", "testimony 4294967296 0 1 1 1",
                          "testimony 1 0 1 1 1\ntestimony 1 0 2 2 2"}) {
    EXPECT_FALSE(Decode(bad).ok()) << bad;
  }
}

TEST(RosterTest, ANodeThatLostItsDiskCannotStopAnother) {
  const Roster intact{7, false, {{{1, 0}, {{11}, {}, {}}}, {{2, 0}, {{12}, {}, {}}}}};
  const Roster emptied{8, false, {{{1, 0}, {{21}, {}, {}}}, {{2, 0}, {{22}, {}, {}}}}};
  EXPECT_TRUE(absl::IsFailedPrecondition(Compare({2, 0}, intact, {}, {}, {1, 0}, emptied)));
}

TEST(RosterTest, OldRunsAreDroppedWithoutStoppingTheirNode) {
  Roster mine;
  BeginRun(mine, 5, {1, 1});
  mine.runs.back().id.nonce = 5;
  const Roster theirs{.members = {{{1, 0}, {.sighting = {mine.runs.back().id, {1, 9, 9}}}}}};
  for (uint64_t nonce = 0; nonce < 2000; ++nonce) {
    BeginRun(mine, 5, {1, 9});
    mine.runs.back().id.nonce = nonce;
    ASSERT_EQ(Compare({1, 0}, mine, {1, 9}, {1, 9}, {2, 0}, theirs), absl::OkStatus());
  }
  EXPECT_EQ(mine.runs.size(), 1024U);
}

TEST(RosterTest, ANewSeriesOfRunsMustBeginWithAllThatAnotherHasShown) {
  const Roster theirs{.members = {{{1, 0}, {.sighting = {{/*series=*/4, 1, 4}, {1, 9, 9}}}}}};
  const auto verdict_after_start_with = [&theirs](Index last_index) {
    Roster mine;
    BeginRun(mine, 5, {1, last_index});
    mine.runs.back().id.nonce = 5;
    BeginRun(mine, 6, {2, 30});
    return Compare({1, 0}, mine, {2, 30}, {2, 30}, {2, 0}, theirs);
  };
  EXPECT_EQ(verdict_after_start_with(9), absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(verdict_after_start_with(8)));
}

TEST(RosterTest, TheSurvivorOfAnEarlierReleaseKnowsTheFormerMembersByTheirGroup) {
  constexpr uint64_t kFormer = 0x1234'5678'9abc'def0;
  const uint64_t forced = ForcedIdentityOf(kFormer, /*random=*/0);
  const uint64_t forced_again = ForcedIdentityOf(forced, /*random=*/0x77'0000'0077);
  const Roster mine{.group = forced_again, .members = {{{1, 0}, {{11}}}}, .is_survivor = true};
  const auto greet = [&mine](uint64_t group) {
    const Roster theirs{.group = group, .members = {{{2, 0}, {{22}}}}};
    return std::pair(Compare({1, 0}, mine, {}, {}, {2, 0}, theirs).ok(), IsFormerMember({1, 0}, mine, theirs));
  };
  EXPECT_EQ(greet(kFormer), std::pair(false, true));
  EXPECT_EQ(greet(forced), std::pair(false, true));
  EXPECT_EQ(greet(kFormer + 1), std::pair(false, false));
  EXPECT_EQ(greet(forced_again), std::pair(true, false));
  // Its other members know only the present identity.
  EXPECT_TRUE(Supersedes({forced}, kFormer));
  EXPECT_FALSE(Supersedes({forced}, forced_again));
  EXPECT_FALSE(Supersedes({kFormer}, forced));
  EXPECT_FALSE(Supersedes({kFormer | kChosenByLeader}, kFormer));
}

TEST(RosterTest, AnyMemberOfARestartedGroupStopsAFormerOneThatKnowsIt) {
  const Roster former{.group = 7, .members = {{{1, 0}, {{11}}}, {{2, 0}, {{22}}}}};
  const Roster member{.group = 9, .members = {{{1, 0}, {{11}}}}, .ancestry = {9, 8, 7}};
  EXPECT_TRUE(absl::IsAborted(Compare({2, 0}, former, {}, {}, {1, 0}, member)));
  EXPECT_TRUE(absl::IsFailedPrecondition(Compare({1, 0}, member, {}, {}, {2, 0}, former)));
  EXPECT_TRUE(IsFormerMember({1, 0}, member, former));
}

TEST(RosterTest, AMemberJoinsOnlyWithTheAncestryAndWithoutEarlierEntries) {
  const Roster member{.group = 8, .members = {{{1, 0}, {{11}}}}, .ancestry = {8, 7}};
  Roster joiner{.members = {{{2, 0}, {{22}}}}};
  EXPECT_TRUE(absl::IsUnavailable(Compare({1, 0}, member, {}, {}, {2, 0}, joiner)));
  EXPECT_TRUE(absl::IsUnavailable(Compare({2, 0}, joiner, {}, {}, {1, 0}, member)));
  EXPECT_TRUE(MayInherit(joiner, {}, member));
  EXPECT_TRUE(MayInherit(joiner, {FirstTermOfNextEpoch(3, 0), 5}, member));
  EXPECT_FALSE(MayInherit(joiner, {3, 5}, member));
  joiner.group = member.group;
  joiner.ancestry = member.ancestry;
  EXPECT_EQ(Compare({1, 0}, member, {}, {}, {2, 0}, joiner), absl::OkStatus());
  EXPECT_EQ(Compare({2, 0}, joiner, {}, {}, {1, 0}, member), absl::OkStatus());
}

constexpr uint64_t kModelRunsMax = 4;
constexpr uint32_t kServers = 3;
constexpr Index kPositionMax = 2;

struct ModelServer {
  Roster roster;
  Index position = 0;
  Index at_start = 0;
  uint32_t admitted = 0;  // Holds one bit for each server.
};

// Server 0 is the one that writes, restarts and forgets. The others hold the first position throughout, and
// server 1 may restart the group by force.
struct ModelState {
  std::array<ModelServer, kServers> servers;
  std::optional<ModelServer> copy;
  Index lost = 0;  // Holds the highest position of server 0 before it forgot, or 0.
  uint64_t runs = 1;
  std::set<uint32_t> knowing;  // These servers knew of the loss when it happened.
};

NodeId ModelId(uint32_t server) { return {server + 1, 0}; }

class RosterSearch : public testing::Test {
 protected:
  void Visit(const ModelState& state) {
    std::string key = absl::StrCat(state.lost, " ", state.runs);
    const auto add = [&key](const ModelServer& server) {
      absl::StrAppend(&key, Encode(server.roster), server.position, " ", server.at_start, " ", server.admitted);
    };
    for (const ModelServer& server : state.servers) add(server);
    if (state.copy.has_value()) add(*state.copy);
    for (const uint32_t server : state.knowing) absl::StrAppend(&key, " ", server);
    if (seen_.insert(std::hash<std::string>()(key)).second) waiting_.push_back(state);
  }

  void Restart(ModelState state) {
    if (++state.runs > kModelRunsMax) return;
    state.servers[0].admitted = 0;
    state.servers[0].at_start = state.servers[0].position;
    BeginRun(state.servers[0].roster, state.runs, {0, state.servers[0].position});
    Visit(state);
  }

  void Forget(ModelState state, const ModelServer& disk, bool is_empty) {
    for (uint32_t other = 1; other < kServers; ++other) {
      const Entry entry = state.servers[other].roster.Find(ModelId(0));
      if (is_empty ? entry.identity.value != 0 : entry.seen.committed > disk.position) state.knowing.insert(other);
    }
    state.lost = state.servers[0].position;
    state.servers[0] = disk;
    state.copy.reset();
    Restart(state);
  }

  void Force(ModelState state) {
    state.servers[1] = {
        {.group = 8, .members = {{ModelId(1), {{2}}}}, .ancestry = {8, 7}, .is_survivor = true}, 1, 1, 0};
    state.knowing.erase(1);
    Visit(state);
  }

  void Greet(ModelState state, uint32_t from, uint32_t to) {
    const ModelServer& sender = state.servers[from];
    ModelServer& receiver = state.servers[to];
    Roster told = sender.roster;
    if ((sender.admitted >> to & 1) != 0) {
      Entry& own = told.members[ModelId(from)];
      own.seen = {0, 0, sender.position};
      if (from == 0) own.sighting = {told.runs.back().id, own.seen};
    }
    const Index before = (receiver.admitted >> from & 1) != 0 ? receiver.position : receiver.at_start;
    const absl::Status verdict =
        Compare(ModelId(to), receiver.roster, {0, before}, {0, receiver.position}, ModelId(from), told);
    if (to == 0 && state.knowing.contains(from)) {
      ++refusals_;
      EXPECT_TRUE(absl::IsDataLoss(verdict)) << "KnownLossStops";
    }
    if (absl::IsDataLoss(verdict)) {
      EXPECT_TRUE(to == 0 && state.lost != 0) << "OnlyTheForgetfulStop";
    }
    EXPECT_EQ(absl::IsAborted(verdict), receiver.roster.group == 7 && told.group == 8) << "FormerMembersStop";
    if (absl::IsUnavailable(verdict) && MayInherit(receiver.roster, {0, receiver.position}, told)) {
      ++heirs_;
      receiver.roster.group = told.group;
      receiver.roster.ancestry = told.ancestry;
      receiver.admitted = 0;
      state.knowing.clear();
      return Visit(state);
    }
    if (!verdict.ok()) return;
    EXPECT_EQ(receiver.roster.ancestry, told.ancestry) << "FormerMembersStop";
    if (to == 0) receiver.roster.runs.back().id.nonce = state.runs;
    receiver.admitted |= 1U << from;
    Absorb(ModelId(to), receiver.roster, ModelId(from), told);
    Visit(state);
  }

  void Expand(const ModelState& state) {
    for (uint32_t from = 0; from < kServers; ++from) {
      for (uint32_t to = 0; to < kServers; ++to) {
        if (from != to) Greet(state, from, to);
      }
    }
    Restart(state);
    if (state.servers[1].roster.ancestry.empty()) Force(state);
    if (ModelState next = state; state.runs == 1 && !state.copy.has_value()) {
      next.servers[0].roster.runs.clear();  // Server 0 loses only its roster.
      Restart(next);
    }
    if (ModelState next = state; ++next.servers[0].position <= kPositionMax) Visit(next);
    if (state.lost != 0) return;
    if (state.copy.has_value()) return Forget(state, *state.copy, /*is_empty=*/false);
    Forget(state, {{0, false, {{ModelId(0), {{99}, {}, {}}}}}}, /*is_empty=*/true);
  }

  std::set<size_t> seen_;
  std::deque<ModelState> waiting_;
  int refusals_ = 0;
  int heirs_ = 0;
};

TEST_F(RosterSearch, AKnownLossStopsItsServerAndNoOtherServerStops) {
  ModelState first;
  for (uint32_t server = 0; server < kServers; ++server) {
    first.servers[server] = {{7, false, {{ModelId(server), {{server + 1}, {}, {}}}}}, 1, 1, 0};
  }
  BeginRun(first.servers[0].roster, first.runs, {0, 1});
  Visit(first);
  first.copy = first.servers[0];
  Visit(first);
  first.copy->roster.runs.clear();  // This copy was made before the first run was stored.
  Visit(first);
  for (; !waiting_.empty() && !HasFailure(); waiting_.pop_front()) Expand(waiting_.front());
  EXPECT_GT(refusals_, 0);
  EXPECT_GT(heirs_, 0);
  RecordProperty("states", static_cast<int>(seen_.size()));
}

TEST(AdoptTest, AnotherMembersRosterStopsNoHealthyPeer) {
  constexpr NodeId kOwner{1, 0}, kCopier{2, 0}, kHealthy{3, 0};
  Roster stored;
  Adopt(stored, kOwner, {11});
  BeginRun(stored, /*series=*/7, {});
  Record(stored, kCopier, {22}, {1, 10, 10});
  Record(stored, kHealthy, {33}, {1, 20, 20});
  Roster own = stored;
  Adopt(own, kOwner, {11});
  EXPECT_EQ(own, stored);

  Adopt(stored, kCopier, {22});
  const Roster healthy{.members = {{kHealthy, {{33}}}}};
  EXPECT_EQ(Compare(kHealthy, healthy, /*before=*/{1, 10}, /*now=*/{1, 20}, kCopier, stored), absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(Compare(kHealthy, healthy, {1, 10}, {1, 15}, kCopier, stored)));
}

TEST(AdoptTest, TheRunsOfAMemberThatKnewNoPositionOfTheCopierAreDropped) {
  Roster stored{.members = {{{2, 0}, {{22}}}}};
  Adopt(stored, {1, 0}, {11});
  BeginRun(stored, /*series=*/7, {});
  Adopt(stored, {2, 0}, {22});
  EXPECT_TRUE(stored.runs.empty());
}

}  // namespace
}  // namespace lockstep::runtime::roster
