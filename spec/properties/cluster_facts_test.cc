#include "spec/properties/cluster_facts.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace lockstep::spec {
namespace {

constexpr NodeId N(uint32_t number) { return {number, 0}; }

// Returns the state of a node with one log entry for each of `terms` and the commit index `committed`.
State With(uint32_t node, Role role, Term term, std::initializer_list<Term> terms, Index committed) {
  State state;
  state.id = N(node);
  state.role = role;
  state.current_term = term;
  for (const Term each : terms) state.log.Append({each, 10, EntryKind::kCommand});
  state.commit_index = committed;
  return state;
}

std::string NameOf(const std::optional<Violation>& violation) {
  return violation.has_value() ? Name(violation->property) : "";
}

std::string Step(ClusterFacts& facts, const State& state, Index was_committed,
                 Event event = input::HeartbeatTimeout{}) {
  return NameOf(facts.Stepped(1, {std::move(event), {}}, state, was_committed));
}

TEST(ClusterFactsTest, ATermHasOneLeader) {
  ClusterFacts facts;
  EXPECT_EQ(Step(facts, With(1, Role::kLeader, 2, {1}, 0), 0), "");
  EXPECT_EQ(Step(facts, With(2, Role::kLeader, 3, {1}, 0), 0), "");
  EXPECT_EQ(Step(facts, With(3, Role::kLeader, 2, {1}, 0), 0), "ElectionSafety");
}

TEST(ClusterFactsTest, ANodeHasOneVote) {
  ClusterFacts facts;
  const auto grant = [](uint32_t to) { return input::Receive{{N(3), N(to), 5, RequestVoteReply{5, false, true}}}; };
  EXPECT_EQ(Step(facts, With(1, Role::kCandidate, 5, {}, 0), 0, grant(1)), "");
  EXPECT_EQ(Step(facts, With(1, Role::kCandidate, 5, {}, 0), 0, grant(1)), "");
  EXPECT_EQ(Step(facts, With(2, Role::kCandidate, 5, {}, 0), 0, grant(2)), "VoteOncePerTermInv");
}

TEST(ClusterFactsTest, OneEntryIsCommittedAtAnIndex) {
  ClusterFacts facts;
  EXPECT_EQ(Step(facts, With(1, Role::kFollower, 2, {1, 1, 2}, 3), 0), "");
  EXPECT_EQ(Step(facts, With(2, Role::kFollower, 2, {1, 1, 2}, 2), 0), "");
  State other = With(3, Role::kFollower, 2, {1, 1, 2}, 3);
  EXPECT_EQ(Step(facts, other, 2), "");
  other = With(3, Role::kFollower, 2, {1, 2, 2}, 3);
  EXPECT_EQ(Step(facts, other, 0), "StateMachineSafety");
  other.log = With(3, Role::kFollower, 2, {1, 1}, 0).log;
  other.log.Append({2, 11, EntryKind::kCommand});  // The entry has the same term but a different size.
  EXPECT_EQ(Step(facts, other, 0), "StateMachineSafety");
}

TEST(ClusterFactsTest, ChecksLeaderCompletenessInAnyInputOrder) {
  const State committing = With(1, Role::kLeader, 2, {1, 2}, 2);
  const State without = With(2, Role::kLeader, 3, {1, 1, 3}, 0);
  ClusterFacts facts;
  EXPECT_EQ(Step(facts, committing, 0), "");
  EXPECT_EQ(Step(facts, without, 0), "LeaderCompleteness");
  ClusterFacts later;
  EXPECT_EQ(Step(later, without, 0), "");
  EXPECT_EQ(Step(later, committing, 0), "LeaderCompleteness");
}

// A gap in the recordings is not a violation.
TEST(ClusterFactsTest, GapsAreNotViolations) {
  ClusterFacts facts;
  EXPECT_EQ(Step(facts, With(1, Role::kFollower, 2, {1, 1}, 2), 0), "");
  const State far = With(2, Role::kFollower, 9, {1, 1, 5, 5, 6, 9}, 6);
  EXPECT_EQ(Step(facts, far, 5), "");
  EXPECT_EQ(facts.committed_index(), 6u);
  EXPECT_EQ(Step(facts, With(3, Role::kFollower, 9, {1, 1, 4, 4, 6, 9}, 6), 0), "");
}

}  // namespace
}  // namespace lockstep::spec
