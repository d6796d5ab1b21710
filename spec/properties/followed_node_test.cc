#include "spec/properties/followed_node.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "spec/properties/testing/scene.h"

namespace lockstep::spec {
namespace {

// In this three-node cluster, node 1 is the leader of term 1 and has committed its no-op entry, and node 2 is a
// follower. Each test makes one of them take one step.
class FollowedNodeTest : public ::testing::Test {
 protected:
  FollowedNodeTest() {
    scene_.Elect(1, 2);
    scene_.Replicate(1, 2);
  }

  // Takes a step and returns the name of the violated property, or an empty string.
  std::string Take(uint32_t node, Event event, const Scene::Change& change) {
    FollowedNode followed(scene_.At(node));
    State after = scene_.At(node);
    EffectSink effects;
    change(after, effects);
    const auto violation = followed.Stepped(1, {std::move(event), {}}, effects, after);
    return violation.has_value() ? Name(violation->property) : "";
  }

  // Returns the state in which node 2 would restart from its current disk.
  State Started() const {
    const State& before = const_cast<Scene&>(scene_).At(2);
    State started;
    started.id = before.id;
    started.current_term = before.current_term;
    started.voted_for = before.voted_for;
    started.log = before.log;
    started.snapshot = before.snapshot;
    started.storage.durable_term = before.current_term;
    started.storage.durable_vote = before.voted_for;
    started.storage.durable_index = started.storage.issued_index = before.log.last_index();
    return started;
  }
  std::string Restart(const State& started, bool is_whole) {
    State before = scene_.At(2);
    before.commit_index = before.log.last_index();
    const auto violation = FollowedNode(before).Restarted(started, is_whole);
    return violation.has_value() ? Name(violation->property) : "";
  }

  Scene scene_;
};

TEST_F(FollowedNodeTest, ReportsTheViolatedProperty) {
  EXPECT_EQ(Take(1, input::HeartbeatTimeout{}, [](State&, EffectSink&) {}), "");
  EXPECT_EQ(Take(2, input::ElectionTimeout{}, [](State& state, EffectSink&) { state.current_term = 0; }),
            "TermMonotonicProp");
  EXPECT_EQ(Take(1, input::HeartbeatTimeout{}, [](State& state, EffectSink&) { state.log.TruncateAfter(0); }),
            "LeaderAppendOnly");
  EXPECT_EQ(Take(2, input::HeartbeatTimeout{}, [](State& state, EffectSink&) { state.commit_index = 9; }),
            "CommitWithinLogInv");
  EXPECT_EQ(Take(2, input::HeartbeatTimeout{},
                 [](State&, EffectSink& effects) {
                   effects.Add(effect::Outcome{5, effect::OutcomeKind::kRejected, effect::Reason::kNotLeader});
                 }),
            "RequestEndsOnce");
}

TEST_F(FollowedNodeTest, DurableStateMustSurviveARestart) {
  const State started = Started();
  for (const bool is_whole : {true, false}) {
    EXPECT_EQ(Restart(started, is_whole), "");
    State emptied = started;
    emptied.log.TruncateAfter(0);
    emptied.storage.durable_index = emptied.storage.issued_index = 0;
    EXPECT_EQ(Restart(emptied, is_whole), "DiskMatchesState");
  }
  State older = started;
  older.current_term = 0;
  older.voted_for = kNoNode;
  EXPECT_EQ(Restart(older, false), "VoteOncePerTermInv");
}

// The disk may also hold writes from after the last recorded step.
TEST_F(FollowedNodeTest, AllowsUnrecordedWritesAfterARestart) {
  State more = Started();
  more.current_term = more.storage.durable_term = 7;
  more.voted_for = kNoNode;
  more.log.Append({7, 3, EntryKind::kCommand});
  more.storage.durable_index = more.storage.issued_index = more.log.last_index();
  EXPECT_EQ(Restart(more, false), "");
  EXPECT_EQ(Restart(more, true), "DiskMatchesState");
}

}  // namespace
}  // namespace lockstep::spec
