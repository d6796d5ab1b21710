// These tests check what is concluded from given reports. admin_caller_test.cc runs the plans against processes.
#include "extras/groups/client/admin/survey.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "extras/groups/client/admin/plans.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime {
namespace {

using client::PlanForceRestart;
using client::PlanMove;

TEST(SurveyTest, OnlyTheOperatorChoosesBetweenAGroupAndOneThatWasFoundedAgain) {
  const NodeId founder{1, 0};
  const NodeId successor{4, 0};
  ReplicaReport again{.id = founder,
                      .is_working = true,
                      .term = 6,
                      .last_term = 6,
                      .last_index = 6,
                      .voters = {founder},
                      .identity = 1};
  const ReplicaReport full{.id = successor,
                           .is_working = true,
                           .term = 2,
                           .last_term = 2,
                           .last_index = 49,
                           .configuration_index = 40,
                           .voters = {successor, {5, 0}},
                           .identity = 2};
  const auto decide = [&](const client::Plan& plan) {
    return plan(client::Survey{{{.id = founder, .replicas = {again}}, {.id = successor, .replicas = {full}}}});
  };
  const auto discarded = [&](const client::Plan& plan) {
    const Remedy remedy = RemedyOf(decide(plan).result.value_or(absl::OkStatus()));
    return remedy.action == Remedy::Action::kRemoveReplica ? remedy.process : 0;
  };
  EXPECT_EQ(discarded(PlanForceRestart(0)), founder.number);
  again.leads = again.is_confirmed = true;
  EXPECT_EQ(discarded(PlanMove(0, successor.number, 0)), founder.number);
  // A restore, which begins an epoch, is the operator's choice.
  while (EpochOf(again.term) == 0) again.last_term = again.term *= 2;
  EXPECT_EQ(discarded(PlanMove(0, successor.number, 0)), successor.number);
  // A forced restart keeps the low half of the identity, and stops the former members by itself.
  again.identity = full.identity | uint64_t{1} << 63;
  EXPECT_EQ(discarded(PlanMove(0, successor.number, 0)), 0);
}

TEST(SurveyTest, AGroupWhoseQuorumWaitsForLostObjectsMayBeForced) {
  const std::vector<NodeId> voters = {{1, 0}, {2, 0}, {3, 0}};
  client::Survey survey;
  for (const auto& [id, index] : {std::pair(voters[0], Index{20}), std::pair(voters[1], Index{5})}) {
    survey.processes.push_back({.id = id,
                                .replicas = {{.id = id,
                                              .is_working = true,
                                              .term = 2,
                                              .last_term = 1,
                                              .last_index = index,
                                              .applied_index = index,
                                              .voters = voters}}});
  }
  EXPECT_FALSE(PlanForceRestart(0)(survey).step.has_value());
  survey.processes[0].replicas[0].lost_keys = {"key"};
  EXPECT_EQ(PlanMove(0, 1, 0)(survey).remedy.action, Remedy::Action::kForceRestart);
  EXPECT_TRUE(PlanForceRestart(0)(survey).step.has_value());
  EXPECT_FALSE(PlanForceRestart(2)(survey).step.has_value());
  survey.processes[0].replicas[0].lost_keys = {};
  survey.processes[0].replicas[0].metrics = {{"unreadable_entries", 1}};
  EXPECT_EQ(PlanMove(0, 1, 0)(survey).remedy.action, Remedy::Action::kForceRestart);
  EXPECT_TRUE(PlanForceRestart(0)(survey).step.has_value());
  survey.processes[1].replicas[0].last_index = 20;
  EXPECT_EQ(PlanMove(0, 1, 0)(survey).remedy.action, Remedy::Action::kRepeat);
  EXPECT_FALSE(PlanForceRestart(0)(survey).step.has_value());
}

TEST(SurveyTest, AnEmptyFounderDoesNotCountOnceTheGroupHasEntries) {
  const std::vector<NodeId> voters = {{1, 0}, {2, 0}, {3, 0}};
  client::Survey survey;
  for (const NodeId id : {voters[0], voters[1]})
    survey.processes.push_back({.id = id, .replicas = {{.id = id, .is_working = true, .voters = voters}}});
  auto& view = survey.processes[0].replicas[0];
  EXPECT_TRUE(survey.HasMajority(view));
  view.term = view.last_term = 1;
  EXPECT_FALSE(survey.HasMajority(view));
  survey.processes[1].replicas[0].term = 1;
  EXPECT_TRUE(survey.HasMajority(view));
}

TEST(MovePlanTest, ACopyThatLacksLostObjectsShowsNoProgressAndNamesTheRemedy) {
  ReplicaReport leader{
      .id = {1, 0}, .is_working = true, .leads = true, .is_confirmed = true, .term = 1, .voters = {{1, 0}}};
  const auto decide = [&leader](uint64_t copied_bytes) {
    const ReplicaReport target{.id = {2, 0}, .is_working = true, .copied_bytes = copied_bytes};
    client::Survey survey;
    survey.processes = {{.id = {1, 0}, .replicas = {leader}}, {.id = {2, 0}, .replicas = {target}}};
    return PlanMove(0, 2, 0)(survey);
  };
  EXPECT_NE(decide(1).activity, decide(2).activity);
  leader.lost_keys = {"key"};
  EXPECT_EQ(decide(1).activity, decide(2).activity);
  EXPECT_EQ(decide(1).remedy.action, Remedy::Action::kDeleteObjects);
}

}  // namespace
}  // namespace lockstep::runtime
