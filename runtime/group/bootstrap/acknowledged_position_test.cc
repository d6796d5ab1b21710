#include "runtime/group/bootstrap/acknowledged_position.h"

#include <gtest/gtest.h>

namespace lockstep::runtime {
namespace {

// Returns the state of a node in `term` whose log ends at `last`.
State Node(Term term, Index last) {
  State state;
  state.id = {2, 0};
  state.current_term = term;
  state.log = Log({last, term}, {});
  return state;
}

State Leader(Term term, Index term_start, Index match, Index commit) {
  State state = Node(term, match);
  state.id = {1, 0};
  state.role = Role::kLeader;
  state.leading.term_start_index = term_start;
  state.commit_index = commit;
  state.leading.peers.push_back({{2, 0}, {}});
  state.leading.peers[0].progress.match_index = match;
  return state;
}

TEST(AcknowledgedPositionTest, ALeaderKnowsWhatWasAcknowledged) {
  AcknowledgedPositions known;
  EXPECT_FALSE(Learn(Node(3, 9), known)) << "no leader";
  EXPECT_TRUE(Learn(Leader(3, 5, 9, 7), known));
  EXPECT_EQ(known.at({2, 0}), (AcknowledgedPosition{3, 9, 7}));
  EXPECT_FALSE(Learn(Leader(3, 5, 9, 7), known));
  // Here the follower has acknowledged no entry of the leader's current term. Its uncommitted entries may still be
  // overwritten, so only the committed ones are guaranteed to stay in its log.
  EXPECT_TRUE(Learn(Leader(4, 12, 10, 8), known));
  EXPECT_EQ(known.at({2, 0}), (AcknowledgedPosition{3, 9, 8}));
  EXPECT_TRUE(Learn(Leader(4, 12, 12, 8), known));
  EXPECT_EQ(known.at({2, 0}), (AcknowledgedPosition{4, 12, 8}));
}

TEST(AcknowledgedPositionTest, OnlyWhatIsCertainCounts) {
  const AcknowledgedPosition known{3, 9, 7};
  EXPECT_TRUE(Examine(Node(3, 9), {1, 0}, known).ok());
  EXPECT_TRUE(Examine(Node(4, 7), {1, 0}, known).ok()) << "a later leader may have taken 8 and 9 away";
  EXPECT_FALSE(Examine(Node(4, 6), {1, 0}, known).ok()) << "not what is committed";
  EXPECT_FALSE(Examine(Node(3, 8), {1, 0}, known).ok()) << "not within the term";
  EXPECT_FALSE(Examine(Node(2, 20), {1, 0}, known).ok()) << "a term does not fall";
  const absl::Status refused = Examine(Node(2, 3), {1, 0}, known);
  EXPECT_NE(refused.message().find("in term 2 and end at entry 3, but node 1 knows that they had entry 9 in term 3"),
            absl::string_view::npos)
      << refused;
}

}  // namespace
}  // namespace lockstep::runtime
