#include "spec/properties/monitor.h"

#include <gtest/gtest.h>

#include "spec/properties/testing/scene.h"

namespace lockstep::spec {
namespace {

TEST(MonitorTest, TheFirstViolationStays) {
  Scene scene;
  scene.Elect(1, 2);
  EXPECT_FALSE(scene.monitor().Fail(Property::kLiveness, kNoNode, 7, "no leader"));
  EXPECT_FALSE(scene.monitor().Fail(Property::kDeterminism, kNoNode, 8, "differs"));
  EXPECT_EQ(scene.failed(), "Liveness");
  EXPECT_EQ(scene.monitor().violation()->step, 7u);
  EXPECT_FALSE(scene.Take(1, input::HeartbeatTimeout{}));
  EXPECT_FALSE(scene.monitor().Sent(9, {{1, 0}, {2, 0}, 1, Heartbeat{}}));
}

// A branch of a run knows what happened before it, and nothing of the other branch.
TEST(MonitorTest, IsAValue) {
  Scene scene;
  scene.Elect(1, 2);
  Scene branch = scene;
  branch.Append(1, 5);
  branch.Replicate(1, 2);
  EXPECT_EQ(branch.monitor().committed_index(), 2u);
  EXPECT_EQ(scene.monitor().committed_index(), 0u);
  scene.Replicate(1, 2);
  EXPECT_EQ(scene.monitor().committed_index(), 1u);
  EXPECT_TRUE(scene.holds()) << scene.evidence();
  EXPECT_TRUE(branch.holds()) << branch.evidence();
}

TEST(MonitorTest, AHaltedNodeStillAnswersRequests) {
  Scene scene;
  scene.Elect(1, 2);
  scene.monitor().DiskLost(0, {3, 0});
  scene.Take(3, input::HeartbeatTimeout{}, [](State& state, EffectSink& effects) {
    state.halted = true;
    effects.Add(effect::Halt{});
  });
  EXPECT_EQ(scene.monitor().goals()[Goal::kHalted], 1u);
  scene.Take(3, input::Read{4, {}}, [](State&, EffectSink& effects) {
    effects.Add(effect::Outcome{4, effect::OutcomeKind::kRejected, effect::Reason::kHalted, {}, 0, 0, 0});
  });
  EXPECT_TRUE(scene.holds()) << scene.evidence();
  EXPECT_EQ(scene.monitor().open_requests({3, 0}), 0u);
}

// The survivor of a forced restart starts like this.
TEST(MonitorTest, AFirstStartAdoptsTheConfigurationsBetweenTheLogsBaseAndTheSnapshot) {
  Scene scene;
  scene.Elect(1, 2);
  scene.Replicate(1, 2);
  Configuration members = scene.At(1).configuration();
  members.learners.insert({4, 0});
  scene.AppendConfiguration(1, members);
  State state = scene.Disk(1);
  state.snapshot = {{2, state.current_term}, state.log.configuration(), 100};
  state.commit_index = state.apply_index = state.applied_index = state.storage.durable_index = 2;
  Monitor monitor;
  ASSERT_TRUE(monitor.Started(1, {state.current_term, state.voted_for, state.snapshot, state.log}, state, {}));
  EXPECT_EQ(monitor.committed_configuration_index(), 2u);
}

TEST(MonitorTest, AFirstStartAdoptsTheTermsBetweenTheLogsBaseAndTheSnapshot) {
  Scene scene;
  scene.Elect(1, 2);
  scene.Replicate(1, 2);
  scene.Elect(2, 3);
  Monitor monitor;
  for (const uint32_t node : {2, 1}) {
    State state = scene.Disk(node);
    const Index last = state.log.last_index();
    state.snapshot = {{last, state.log.last_term()}, state.log.configuration(), 100};
    state.commit_index = state.apply_index = state.applied_index = state.storage.durable_index = last;
    EXPECT_TRUE(monitor.Started(node, {state.current_term, state.voted_for, state.snapshot, state.log}, state, {}));
  }
  EXPECT_EQ(monitor.committed_index(), 2u);
}

TEST(MonitorTest, TwoLivesOfADiskDoNotRunTogether) {
  Scene scene;
  State other;
  other.id = {2, 1};
  EXPECT_FALSE(scene.monitor().Started(9, {0, kNoNode, other.snapshot, other.log}, other, {}));
  EXPECT_EQ(scene.failed(), "NoIdentityReuseProp");
}

// It acknowledged that before its restart, in this term; its leader has begun anew with it since.
TEST(MonitorTest, ANodeThatWasRemovedAndIsBackMayHearOfWhatItHasFromALateHeartbeat) {
  for (const bool has_it : {true, false}) {
    Scene scene;
    scene.Elect(1, 2);
    scene.Append(1);
    scene.Replicate(1, 2);
    if (has_it) scene.Replicate(1, 3);
    const State disk = scene.Disk(3);
    scene.Crash(3);
    scene.Restart(3, disk);
    scene.AppendConfiguration(1, {.voters = {{1, 0}, {2, 0}}});
    scene.Replicate(1, 2);
    scene.AppendConfiguration(1, {.voters = {{1, 0}, {2, 0}}, .learners = {{3, 0}}});
    ASSERT_TRUE(scene.holds()) << scene.evidence();
    scene.Receive(3, 1, scene.At(1).current_term, Heartbeat{.commit_index = 2}, [](State& state, EffectSink&) {
      Scene::Follower(state, state.current_term, {1, 0});
      state.commit_index = 2;
    });
    EXPECT_EQ(scene.holds(), has_it) << scene.evidence();
  }
}

TEST(MonitorTest, ARestartOfAMajorityIsCountedWhenSomethingWasCommittedBetween) {
  Scene scene;
  scene.Elect(1, 2);
  scene.Crash(3);
  scene.Restart(3, scene.Disk(3));
  scene.Replicate(1, 2);
  scene.Crash(2);
  scene.Restart(2, scene.Disk(2));
  EXPECT_TRUE(scene.holds()) << scene.evidence();
  EXPECT_EQ(scene.monitor().goals()[Goal::kMajorityRestarts], 1u);
}

}  // namespace
}  // namespace lockstep::spec
