#include "server/sim/member/simulation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <numeric>
#include <string>
#include <vector>

#include "kvsm/znodes/request.h"
#include "server/member/join.h"
#include "server/member/member_file.h"
#include "server/sim/member/goals.h"
#include "server/sim/member/process.h"
#include "server/zookeeper/sim/goals.h"
#include "sim/rare_moments.h"
#include "sim/swarm.h"

namespace lockstep::sim::member {
namespace {

std::string Text(const RunResult& result) {
  return result.violation.has_value() ? result.violation->property + ": " + result.violation->evidence : "";
}

TEST(MemberSimulationTest, ARecordedRunReplaysExactly) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember});
    Choices choices = Choices::Seeded(seed);
    choices.Record();
    const RunResult first = Simulate(scenario, choices);
    EXPECT_EQ(Text(first), "") << seed;
    EXPECT_GT(first.counters.operations_ok, 0u) << seed;
    Choices recorded = Choices::Replay(choices.recorded());
    const RunResult second = Simulate(scenario, recorded);
    EXPECT_EQ(second.digest, first.digest) << seed;
    EXPECT_EQ(second.draws, first.draws) << seed;
  }
}

TEST(MemberSimulationTest, AForcedClusterSurvivesEachFaultWithinItsStart) {
  const std::vector<Fault> faults = {Fault::kForceNewCluster};
  std::vector<Scenario> repetitions;
  for (uint64_t seed = 1; seed <= 100 && repetitions.empty(); ++seed) {
    Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 1, .faults = faults});
    scenario.safety_micros = 1'500'000;
    Choices choices = Choices::Seeded(seed);
    repetitions = RepetitionsOf(scenario, Simulate(scenario, choices));
  }
  ASSERT_GT(repetitions.size(), 30U);
  constexpr Fault kInjected[] = {Fault::kCrashAtFile, Fault::kWriteFailure, Fault::kDiskFull};
  for (size_t i = 0; i < repetitions.size(); i += 2 * kRareFaults + 1) {
    const Scenario& scenario = repetitions[i];
    Choices choices = Choices::Seeded(scenario.seed);
    const RunResult result = Simulate(scenario, choices);
    ASSERT_EQ(Text(result), "") << "operation " << scenario.rare_operation << ", fault " << scenario.rare_fault;
    EXPECT_EQ(result.counters.faults[kInjected[scenario.rare_fault]], 1U);
  }
}

// When a single-member cluster adds a voter, the quorum immediately requires that voter. Until the voter has caught
// up, none of these may leave the cluster without a quorum: a restart of the first member, a switch of the second
// member's storage engine, or a full disk on which the first member cannot store the second member's address.
TEST(MemberSimulationTest, ASecondVoterJoinsDespiteRestarts) {
  const std::vector<Fault> faults = {Fault::kMembership, Fault::kCrash, Fault::kEngineSwitch, Fault::kDiskFull};
  uint64_t joins = 0;
  for (uint64_t seed = 1; seed <= 120; ++seed) {
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 1, .faults = faults});
    Choices choices = Choices::Seeded(seed);
    const RunResult result = Simulate(scenario, choices);
    EXPECT_EQ(Text(result), "") << seed;
    joins += result.counters.service[static_cast<size_t>(Goal::kJoined)];
  }
  EXPECT_GT(joins, 0u);
}

TEST(MemberSimulationTest, ObserversServeWhileVotersChange) {
  const std::vector<Fault> faults = {Fault::kMembership, Fault::kCrash, Fault::kWipe};
  uint64_t beside_others = 0;
  uint64_t watches = 0;
  for (uint64_t seed = 1; seed <= 200 && (beside_others < 3 || watches < 3); ++seed) {
    const Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 3, .faults = faults});
    Choices choices = Choices::Seeded(seed);
    const RunResult result = Simulate(scenario, choices);
    EXPECT_EQ(Text(result), "") << seed;
    beside_others += result.counters.service[static_cast<size_t>(Goal::kSeveralLearners)];
    watches += result.counters.service[static_cast<size_t>(Goal::kObserverServed)];
  }
  EXPECT_GE(beside_others, 3U);
  EXPECT_GE(watches, 3U);
}

// This is a regression test. A full disk kept a member from storing its `has_users` or `has_log` flag. After a
// restart, it then served the list of members without a login, or failed to notice that its log was missing.
TEST(MemberSimulationTest, FlagsAreRecordedOnAFullDisk) {
  const Scenario scenario = DrawScenario(1, {.stack = Stack::kMember});
  Choices zeros = Choices::Replay({});
  World world(scenario, zeros, nullptr, {});
  Context context(world);
  for (const auto flag : {&server::MemberRecord::has_users, &server::MemberRecord::has_log}) {
    Process process(context, 1, std::make_shared<runtime::MemoryDisk>());
    server::MemberRecord record{.cluster_id = 7, .self = {1, 0}, .name = "m1"};
    ASSERT_TRUE(server::WriteMemberFile(process, "data", record).ok());
    process.FillDiskUntil(1);
    record.*flag = true;
    ASSERT_TRUE(absl::IsResourceExhausted(server::WriteMemberFile(process, "data", record)));
    EXPECT_TRUE(server::MarkFlag(process, "data", flag).ok());
    EXPECT_TRUE(server::ReadMemberFile(process, "data").value() == record);
  }
}

TEST(MemberSimulationTest, AnOlderMemberFileDoesNotHideUsers) {
  const Scenario scenario = DrawScenario(1, {.stack = Stack::kMember});
  Choices zeros = Choices::Replay({});
  World world(scenario, zeros, nullptr, {});
  Context context(world);
  Process process(context, 1, std::make_shared<runtime::MemoryDisk>());
  const server::MemberRecord older{.cluster_id = 7, .self = {1, 0}, .name = "m1"};
  server::MemberRecord newer = older;
  newer.has_users = true;
  ASSERT_TRUE(server::MarkFlag(process, "data", &server::MemberRecord::has_users).ok());
  ASSERT_TRUE(server::WriteMemberFile(process, "data", older).ok());
  EXPECT_TRUE(server::ReadMemberFile(process, "data").value() == newer);
}

TEST(MemberSimulationTest, AnotherMembersDirectoryIsRecognizedByASecondPeerUrl) {
  server::Settings settings{.name = "m1"};
  settings.listen_peers = {{.address = "1:1"}};
  settings.peer_urls = settings.initial_cluster["m1"] = {"http://1:1"};
  settings.names_peer_urls = true;
  server::MemberRecord record{.self = {2, 0}, .name = "m2", .addresses = {{{1, 0}, "1:10"}, {{2, 0}, "2:1"}}};
  ASSERT_TRUE(server::CheckOwnDirectory(settings, record).ok());
  record.other_addresses[{1, 0}] = {"1:1"};
  EXPECT_TRUE(absl::IsFailedPrecondition(server::CheckOwnDirectory(settings, record)));
}

// A run must terminate even if every random choice is 0, because the shrinker replaces choices by zeros.
TEST(MemberSimulationTest, ARunEndsIfEveryDrawIsZero) {
  Choices zeros = Choices::Replay({});
  EXPECT_EQ(Text(Simulate(DrawScenario(1, {.stack = Stack::kMember, .servers = 3}), zeros)), "");
}

TEST(MemberSimulationTest, EachOperationReachesItsGoals) {
  struct Case {
    std::vector<Fault> faults;
    std::vector<Goal> goals;
  };
  const Case cases[] = {
      {{Fault::kCarelessOperator},
       {Goal::kRemedyFollowed, Goal::kInspectedAndRepaired, Goal::kInspectedAndForced, Goal::kMixedCopiesRefused}},
      {{Fault::kEngineSwitch, Fault::kCrashAtStartup},
       {Goal::kSwitchedToDisk, Goal::kSwitchedToMemory, Goal::kSwitchInterrupted}},
      {{Fault::kLostFile, Fault::kTruncatedFile}, {Goal::kDamageRefused}},
      {{Fault::kDamagedBlock}, {Goal::kDamageRefused, Goal::kDamageTolerated}},
      {{Fault::kForeignCopy}, {Goal::kForeignCopyRefused}},
      {{Fault::kOlderCopy}, {Goal::kOlderCopyRefused, Goal::kOlderLogRefused, Goal::kOlderRosterDeleted}},
      {{Fault::kMembership, Fault::kWipe}, {Goal::kPromoted, Goal::kRemoved, Goal::kReplaced, Goal::kJoinRetried}},
      {{Fault::kRestore},
       {Goal::kRestoredTogether, Goal::kInheritedKeysRead, Goal::kEtcdImported, Goal::kDamagedBackupRefused,
        Goal::kDifferentRestoreKeptOut, Goal::kZooKeeperImported}},
      {{Fault::kForceNewCluster}, {Goal::kForced, Goal::kOldClusterServed}},
      {{Fault::kVersionChange}, {Goal::kVersionRaised}},
      {{Fault::kAuthChange, Fault::kCrash},
       {Goal::kAuthenticatedWrite, Goal::kProbeDuringReplay, Goal::kGeneratedRangeRepeated,
        Goal::kGeneratedCallDenied}},
      {{Fault::kStalledClient}, {Goal::kStalledClientPaused, Goal::kUnreadResponsesHeld, Goal::kStalledClientEvicted}},
      {{Fault::kCrash, Fault::kPartition},
       {Goal::kTypedLocalCall, Goal::kTypedRemoteCall, Goal::kTypedWriteRefused, Goal::kTypedWriteUnknown,
        Goal::kTypedEventsWatched, Goal::kTypedLockPassedOn, Goal::kTypedLockLost, Goal::kTypedLeaseKept,
        Goal::kTypedBackupSaved}},
      {{Fault::kCrash, Fault::kCrashAtStartup}, {Goal::kTakenPortFailedStart}},
      {{Fault::kDiskFull}, {Goal::kFullDiskReported, Goal::kFullDiskFailedStart}},
      {{Fault::kPartition},
       {Goal::kWebSocketResponse, Goal::kEventsWatched, Goal::kUnhealthyReported, Goal::kHashesCompared,
        Goal::kLeaseGranted, Goal::kLockRetried, Goal::kHolderReported, Goal::kServedUnderLoad,
        Goal::kBadRequestRefused, Goal::kLaggardCompletedMajority}},
  };
  for (const Case& each : cases) {
    std::vector<Goal> missing = each.goals;
    for (uint64_t seed = 1; seed <= 100 && !missing.empty(); ++seed) {
      Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 3, .faults = each.faults});
      for (const Fault fault : each.faults) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
      Choices choices = Choices::Seeded(seed);
      const RunResult result = Simulate(scenario, choices);
      ASSERT_EQ(Text(result), "") << ToString(each.faults.front()) << ", seed " << seed;
      std::erase_if(missing, [&result](Goal goal) { return result.counters.service[static_cast<size_t>(goal)] > 0; });
    }
    for (const Goal goal : missing) ADD_FAILURE() << "never reached: " << kGoalNames[static_cast<size_t>(goal)];
  }
}

TEST(MemberSimulationTest, EachOpcodeOfTheServerIsAGoal) {
  for (int32_t opcode = -256; opcode < 256; ++opcode) {
    znodes::Request request;
    const auto error = znodes::DecodeRequest(static_cast<znodes::OpCode>(opcode), "", request);
    EXPECT_EQ(std::ranges::count(zk::kRequestGoals, opcode, &zk::RequestGoal::opcode) == 0,
              error == znodes::Error::kUnimplemented)
        << opcode;
  }
}

TEST(MemberSimulationTest, ClientsMakeEveryKindOfCall) {
  std::vector<size_t> missing(zk::kRequestGoals.size() + kTypedCalls.size());
  std::iota(missing.begin(), missing.end(), kGoalNames.size() - missing.size());
  const std::vector<Fault> faults = {Fault::kAuthChange, Fault::kCrash};
  for (uint64_t seed = 1; seed <= 200 && !missing.empty(); ++seed) {
    Choices choices = Choices::Seeded(seed);
    const RunResult result = Simulate(DrawScenario(seed, {.stack = Stack::kMember, .faults = faults}), choices);
    ASSERT_EQ(Text(result), "") << seed;
    std::erase_if(missing, [&result](size_t goal) { return result.counters.service[goal] > 0; });
  }
  for (const size_t goal : missing) ADD_FAILURE() << "never reached: " << kGoalNames[goal];
}

TEST(MemberSimulationTest, ZooKeeperClientsReachTheirGoals) {
  using enum zk::Goal;
  struct Case {
    std::vector<Fault> faults;
    std::vector<zk::Goal> goals;
  };
  const Case cases[] = {
      {{Fault::kCrashLeader, Fault::kPartition},
       {kSessionMoved,      kSessionExpiredByOwner, kSessionExpiredByLog,  kElectionSurvived, kWriteSkipped,
        kReadBetweenWrites, kMultiApplied,          kEphemeralExpired,     kIdleNodeDeleted,  kOneShotEvent,
        kRecursiveEvent,    kEventWithheld,         kWatchCaughtUp,        kLockAwaited,      kWrongPasswordRefused,
        kBadFrameRefused,   kWordAnswered,          kReloadedFromMemory,   kReloadedFromDisk, kSnapshotInstalled,
        kSaslLogin,         kKerberosLogin,         kFailedLoginTolerated, kRecovered}},
      {{Fault::kRestore, Fault::kForceNewCluster},
       {kZnodesInherited, kInheritedSessionRefused, kLockAfterRecovery, kEphemeralExported, kImportRehearsed,
        kIncompleteImport}},
      {{Fault::kVersionChange, Fault::kStalledClient}, {kOldReleaseWaitedFor}},
      {{Fault::kStalledClient}, {kStalledClientStopped}},
  };
  for (const Case& each : cases) {
    std::vector<zk::Goal> missing = each.goals;
    for (uint64_t seed = 1; seed <= 200 && !missing.empty(); ++seed) {
      Scenario scenario = DrawScenario(seed, {.stack = Stack::kMember, .servers = 3, .faults = each.faults});
      if (each.faults.size() == 1) scenario.fault_ppm[each.faults.front()] = RowOf(each.faults.front()).rate_max;
      Choices choices = Choices::Seeded(seed);
      const RunResult result = Simulate(scenario, choices);
      ASSERT_EQ(Text(result), "") << ToString(each.faults.front()) << ", seed " << seed;
      std::erase_if(missing, [&result](zk::Goal goal) {
        return result.counters.service[kOwnGoalNames.size() + static_cast<size_t>(goal)] > 0;
      });
    }
    for (const zk::Goal goal : missing) ADD_FAILURE() << "never reached: " << zk::kGoalNames[static_cast<size_t>(goal)];
  }
}

}  // namespace
}  // namespace lockstep::sim::member
