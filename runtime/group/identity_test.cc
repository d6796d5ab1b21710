// Tests that a member that has forgotten its promises never votes (bootstrap/roster.h).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {
namespace {

class IdentityTest : public GroupFixture {
 protected:
  void LosePower(uint32_t number) {
    processes_.erase(number);
    disks_[number].Crash([] { return false; });
  }
  void ExpectStopped(uint32_t number, const std::string& why) {
    EXPECT_THAT(std::string(ProcessOf(number).stopped.message()), testing::HasSubstr(why));
  }
  // Starts node 4 as the only founder of a cluster, or as it is on its disk.
  void StartSoleFounder() {
    options_.founding.emplace().voters.insert(Id(4));
    Start(4);
    options_.founding.reset();
  }
  void Join(uint32_t leader, uint32_t number) {
    Start(number);
    ASSERT_EQ(Add(leader, number, AddressOf(number)), absl::OkStatus());
    clock_.Advance(kSecond);
    ASSERT_EQ(Await([&](const AnswerDone& done) { At(leader).Promote(Id(number), done); }), absl::OkStatus());
    clock_.Advance(2 * kSecond);
  }
};

TEST_F(IdentityTest, AFollowerStopsAnOlderCopyOfItsLeader) {
  Bootstrap();
  const MemoryDisk older = disks_[1].Durable();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  LosePower(3);
  ASSERT_EQ(Propose(1, "paid=yes").status, absl::OkStatus());
  LosePower(1);
  LosePower(2);
  disks_[1] = older.Clone();
  Start(3);
  Start(1);
  clock_.Advance(5 * kSecond);
  ExpectStopped(1, "older copy");
  Start(2);
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(Read(2, "paid").reply, "yes");
}

TEST_F(IdentityTest, CopiesOfDifferentAgesElectNobody) {
  Bootstrap();
  std::map<uint32_t, MemoryDisk> copies;
  for (const uint32_t number : {3, 2, 1}) {
    ASSERT_EQ(Put(1), absl::OkStatus());
    clock_.Advance(2 * kSecond);
    copies[number] = disks_[number].Durable();
  }
  for (const uint32_t number : {1, 2, 3}) LosePower(number);
  disks_ = std::move(copies);
  for (const uint32_t number : {3, 2, 1}) Start(number);
  clock_.Advance(10 * kSecond);
  for (const uint32_t number : {2, 3}) ExpectStopped(number, "older copy");
  EXPECT_EQ(At(1).state().leader, kNoNode);
}

TEST_F(IdentityTest, AFollowerStopsAnOlderCopyOfAnotherFollowerBeforeItVotes) {
  Bootstrap();
  const MemoryDisk older = disks_[2].Durable();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  const Term term = At(3).state().current_term;
  LosePower(1);
  LosePower(2);
  clock_.Advance(5 * kSecond);
  disks_[2] = older.Clone();
  Start(2);
  clock_.Advance(5 * kSecond);
  ExpectStopped(2, "older copy");
  EXPECT_EQ(At(3).state().current_term, term);
}

TEST_F(IdentityTest, AMemberPassesOnWhatItHasSeen) {
  Bootstrap();
  LosePower(3);
  const MemoryDisk older = disks_[2].Durable();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(kSecond);
  LosePower(2);
  Start(3);
  clock_.Advance(5 * kSecond);
  LosePower(1);
  disks_[2] = older.Clone();
  Start(2);
  clock_.Advance(kSecond / 2);
  ExpectStopped(2, "older copy");
}

TEST_F(IdentityTest, ASoleFounderThatLostItsDiskStopsWhenTheOthersReachIt) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Join(4, 5);
  Join(4, 6);
  ASSERT_EQ(Put(4), absl::OkStatus());
  processes_.erase(4);
  disks_.erase(4);
  StartSoleFounder();
  clock_.Advance(5 * kSecond);
  ExpectStopped(4, "knows this node with a different disk");
  EXPECT_EQ(Read(5, "k").reply, "v");
  EXPECT_TRUE(absl::IsDataLoss(TryStart(4)));
}

TEST_F(IdentityTest, AFounderAndAJoinerRefuseTheSnapshotsOfAClusterWithTheSameIds) {
  const auto run_cluster = [this] {
    StartSoleFounder();
    clock_.Advance(3 * kSecond);
    Join(4, 5);
    EXPECT_EQ(Put(4), absl::OkStatus());
    clock_.Advance(kSecond);
    for (const uint32_t number : {4, 5}) At(number).TakeSnapshot();
    clock_.Advance(2 * kSecond);
    processes_.clear();
  };
  run_cluster();
  DiskFaults no_faults;
  const auto twins = std::exchange(disks_, {});
  run_cluster();
  for (const uint32_t number : {4, 5}) {
    const std::string path = "snapshots/" + MemoryFiles(disks_[number], clock_, no_faults).List("snapshots")->back();
    const std::string own = disks_[number].Content(path);
    disks_[number].SetContent(path, twins.at(number).Content(path));
    EXPECT_THAT(std::string(TryStart(number).message()), testing::HasSubstr("another cluster or group with the same"));
    disks_[number].SetContent(path, own);
    Start(number);
  }
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(Read(5, "k").reply, "v");
}

TEST_F(IdentityTest, NewWritesDoNotHideThatACopyOfASoleVoterIsOlder) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  Join(4, 5);
  // Without its roster, a copy has no record of its runs, and only its log at the start shows that it is older.
  for (const bool has_roster : {true, false}) {
    LosePower(4);
    LosePower(5);
    disks_[4] = older.Clone();
    if (!has_roster) disks_[4].SetContent("testimonies", "damaged");
    Start(4);
    clock_.Advance(3 * kSecond);
    for (int i = 0; i < 20; ++i) ASSERT_EQ(Put(4), absl::OkStatus());
    Start(5);
    clock_.Advance(kSecond);
    ExpectStopped(4, "older copy");
    EXPECT_EQ(ProcessOf(5).stopped, absl::OkStatus());
  }
}

TEST_F(IdentityTest, ACopyOfARemovedSoleVoterStopsAlthoughItsSuccessorHasNotStoredItsPosition) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Start(5);
  ASSERT_EQ(Add(4, 5, AddressOf(5)), absl::OkStatus());
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  const std::string roster(disks_[5].Content("testimonies"));
  ASSERT_EQ(Await([&](const AnswerDone& done) { At(4).Promote(Id(5), done); }), absl::OkStatus());
  ASSERT_EQ(Await([&](const AnswerDone& done) { At(4).Remove(Id(4), done); }), absl::OkStatus());
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(Propose(5, "paid=yes").status, absl::OkStatus());
  // After twenty writes the copy has the longer log.
  for (const int lonely_writes : {0, 20}) {
    LosePower(4);
    LosePower(5);
    disks_[4] = older.Clone();
    disks_[5].SetContent("testimonies", roster);
    if (lonely_writes != 0) {
      Start(4);
      clock_.Advance(3 * kSecond);
      for (int i = 0; i < lonely_writes; ++i) ASSERT_EQ(Put(4), absl::OkStatus());
      LosePower(4);
    }
    Start(5);
    clock_.Advance(3 * kSecond);
    const Term term = At(5).state().current_term;
    Start(4);
    clock_.Advance(10 * kSecond);
    ExpectStopped(4, "older copy of a removed member");
    ASSERT_EQ(ProcessOf(5).stopped, absl::OkStatus());
    EXPECT_EQ(At(5).state().current_term, term);
    EXPECT_EQ(Read(5, "paid").reply, "yes");
  }
}

// The parameter says whether an operator promotes the learner in the copy's history.
class ForkedLearnerTest : public IdentityTest, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Promotion, ForkedLearnerTest, testing::Bool());

TEST_P(ForkedLearnerTest, ALearnerThatHasFollowedACopyOfARemovedSoleVoterDoesNotStopItsSuccessor) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Start(6);
  ASSERT_EQ(Add(4, 6, AddressOf(6)), absl::OkStatus());
  clock_.Advance(3 * kSecond);
  LosePower(6);
  const MemoryDisk older = disks_[4].Durable();
  Join(4, 5);
  ASSERT_EQ(Await([&](const AnswerDone& done) { At(4).Remove(Id(4), done); }), absl::OkStatus());
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(Propose(5, "paid=yes").status, absl::OkStatus());
  LosePower(4);
  LosePower(5);
  disks_[4] = older.Clone();
  Start(4);
  Start(6);
  clock_.Advance(3 * kSecond);
  for (int i = 0; i < 20; ++i) ASSERT_EQ(Put(4), absl::OkStatus());
  clock_.Advance(kSecond);
  if (GetParam()) {
    ASSERT_EQ(Await([&](const AnswerDone& done) { At(4).Promote(Id(6), done); }), absl::OkStatus());
  }
  LosePower(4);
  // The second handshake finds the learner with whatever it has kept of the first.
  Start(5);
  clock_.Advance(kSecond / 10);
  ASSERT_EQ(ProcessOf(5).stopped, absl::OkStatus());
  LosePower(5);
  Start(5);
  clock_.Advance(10 * kSecond);
  ASSERT_EQ(ProcessOf(5).stopped, absl::OkStatus());
  EXPECT_EQ(ProcessOf(5).removal_notices, 0);
  EXPECT_EQ(Read(5, "paid").reply, "yes");
}

// The parameter says whether another node has run under the real voter's id in the copy's history.
class ReusedIdTest : public IdentityTest, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Twin, ReusedIdTest, testing::Bool());

TEST_P(ReusedIdTest, ACopyOfARemovedSoleVoterThatAddsItsSuccessorsIdDoesNotDisturbIt) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  Join(4, 5);
  ASSERT_EQ(Await([&](const AnswerDone& done) { At(4).Remove(Id(4), done); }), absl::OkStatus());
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(Propose(5, "paid=yes").status, absl::OkStatus());
  const Term term = At(5).state().current_term;
  LosePower(4);
  LosePower(5);
  const MemoryDisk real = std::exchange(disks_[5], MemoryDisk());
  disks_[4] = older.Clone();
  // The copy overtakes the real history in its term, its log and its configuration.
  for (int starts = 0; starts < 5; ++starts) {
    Start(4);
    clock_.Advance(3 * kSecond);
    for (int i = 0; i < 5; ++i) ASSERT_EQ(Put(4), absl::OkStatus());
  }
  if (GetParam()) {
    Start(5);
    ASSERT_EQ(Add(4, 5, AddressOf(5)), absl::OkStatus());
  } else {
    const ConfigurationChange change{{{ChangeKind::kAddLearner, Id(5)}}, Transition::kAuto, {{Id(5), AddressOf(5)}}};
    ASSERT_TRUE(At(4).ChangeConfiguration(change, [](const Answer&) {}).ok());
  }
  clock_.Advance(3 * kSecond);
  LosePower(5);
  disks_[5] = real.Clone();
  Start(5);
  clock_.Advance(10 * kSecond);
  ASSERT_EQ(ProcessOf(5).stopped, absl::OkStatus());
  EXPECT_EQ(At(5).state().current_term, term + 1);
  EXPECT_EQ(Read(5, "paid").reply, "yes");
  EXPECT_EQ(Put(5), absl::OkStatus());
}

TEST_F(IdentityTest, ARemovalThatWasNeverCommittedDoesNotStopASoleVoter) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  LosePower(2);
  LosePower(3);
  const auto ignore = [](const Answer&) {};
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(At(1).Propose(SharedBytes("lost=yes"), ignore).ok());
  clock_.Advance(kSecond / 10);
  ASSERT_TRUE(At(1).ChangeConfiguration({{{ChangeKind::kRemove, Id(3)}}, Transition::kAuto, {}}, ignore).ok());
  clock_.Advance(kSecond / 10);
  const ConfigurationEntry uncommitted = At(1).state().log.configuration();
  ASSERT_FALSE(uncommitted.configuration.IsMember(Id(3)));
  LosePower(1);
  Start(2);
  Start(3);
  clock_.Advance(5 * kSecond);
  const ConfigurationChange demotion{
      {{ChangeKind::kAddLearner, Id(1)}, {ChangeKind::kAddLearner, Id(2)}}, Transition::kAuto, {}};
  ASSERT_TRUE(At(At(3).state().leader.number).ChangeConfiguration(demotion, ignore).ok());
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(At(3).state().configuration().voters.size(), 1U);
  ASSERT_LT(At(3).state().log.configuration().index, uncommitted.index);
  Start(1);
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(ProcessOf(3).stopped, absl::OkStatus());
  EXPECT_EQ(At(1).state().configuration(), At(3).state().configuration());
}

TEST_F(IdentityTest, ACopyOfASoleVoterDoesNotLeadBeforeADistantLearnerHasAnswered) {
  options_.driver.election_timeout_micros = kSecond;
  options_.driver.first_election_micros = kSecond / 4;
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Start(5);
  ASSERT_EQ(Add(4, 5, AddressOf(5)), absl::OkStatus());
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  ASSERT_EQ(Put(4), absl::OkStatus());
  clock_.Advance(3 * kSecond);
  LosePower(4);
  disks_[4] = older.Clone();
  links_.delay_micros = 300'000;
  Start(4);
  const Term term = At(4).state().current_term;
  clock_.Advance(5 * kSecond);
  ExpectStopped(4, "older copy");
  EXPECT_EQ(At(4).state().current_term, term);
}

TEST_F(IdentityTest, ASoleVoterWaitsOnlyForALearnerThatMayStillAnswer) {
  options_.driver.election_timeout_micros = kSecond;
  options_.driver.first_election_micros = kSecond / 4;
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Start(5);
  ASSERT_EQ(Add(4, 5, AddressOf(5)), absl::OkStatus());
  const auto leads_within = [this](int64_t micros) {
    LosePower(4);
    Start(4);
    clock_.Advance(micros);
    return At(4).state().role == Role::kLeader;
  };
  EXPECT_TRUE(leads_within(kSecond * 6 / 10));
  links_.delay_micros = 100 * kSecond;
  EXPECT_TRUE(leads_within(kSecond * 23 / 10));
  links_.delay_micros = 100;
  LosePower(5);
  EXPECT_TRUE(leads_within(kSecond * 6 / 10));
}

TEST_F(IdentityTest, ASoleVoterNoticesAnOlderLogBesideItsNewestRoster) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Start(5);
  ASSERT_EQ(Add(4, 5, AddressOf(5)), absl::OkStatus());
  // The learner is down, so no report of its position causes a save.
  LosePower(5);
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  ASSERT_EQ(Put(4), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  LosePower(4);
  const std::string roster(disks_[4].Content("testimonies"));
  disks_[4] = older.Clone();
  disks_[4].SetContent("testimonies", roster);
  Start(4);
  clock_.Advance(kSecond);
  ExpectStopped(4, "the log ends at entry");
  for (const char* name : {"testimonies", "refused"}) ASSERT_EQ(ProcessOf(4).files.Remove(name), absl::OkStatus());
  processes_.erase(4);
  Start(4);
  clock_.Advance(3 * kSecond);
  EXPECT_EQ(Put(4), absl::OkStatus());
}

TEST_F(IdentityTest, RestartsDoNotHideAnOlderCopyAndTheNewestFilesStillStart) {
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  const MemoryDisk older = disks_[4].Durable();
  Join(4, 5);
  ASSERT_EQ(Propose(4, "paid=yes").status, absl::OkStatus());
  // In the second round, node 5 has seen a run that began after the copy was made.
  for (int round = 0; round < 2; ++round) {
    LosePower(4);
    LosePower(5);
    const MemoryDisk newest = std::exchange(disks_[4], older.Clone());
    for (int run = 0; run < 20; ++run) {
      Start(4);
      clock_.Advance(3 * kSecond);
      for (int i = 0; i < 20; ++i) ASSERT_EQ(Put(4), absl::OkStatus());
    }
    Start(5);
    clock_.Advance(kSecond);
    ExpectStopped(4, "older copy");
    LosePower(4);
    disks_[4] = newest.Clone();
    Start(4);
    clock_.Advance(5 * kSecond);
    EXPECT_EQ(Read(4, "paid").reply, "yes");
  }
}

TEST_F(IdentityTest, RestartsBesideAnUninformedPeerDoNotHideAnOlderCopy) {
  Bootstrap();
  LosePower(3);
  const MemoryDisk older = disks_[2].Durable();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  LosePower(1);
  LosePower(2);
  disks_[2] = older.Clone();
  Start(3);
  for (int run = 0; run < 30; ++run) {
    Start(2);
    clock_.Advance(10 * kSecond);
    ASSERT_EQ(Put(At(2).state().role == Role::kLeader ? 2 : 3), absl::OkStatus());
  }
  Start(1);
  clock_.Advance(kSecond);
  ExpectStopped(2, "older copy");
}

TEST_F(IdentityTest, TheOthersCompareTheirStatesWhenAnOlderCopyStops) {
  options_.state_check_micros = 3600 * kSecond;
  Bootstrap();
  const MemoryDisk older = disks_[2].Durable();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(30 * kSecond);
  const uint64_t passed = At(1).status().state_checks_passed;
  LosePower(2);
  disks_[2] = older.Clone();
  Start(2);
  clock_.Advance(30 * kSecond);
  ExpectStopped(2, "older copy");
  EXPECT_GT(At(1).status().state_checks_passed, passed);
}

TEST_F(IdentityTest, AnEmptiedSoleFounderStopsBeforeItLeadsHoweverLongItWasDown) {
  options_.driver.election_timeout_micros = kSecond / 4;
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  Join(4, 5);
  for (int round = 0; round < 20; ++round) {
    processes_.erase(4);
    disks_.erase(4);
    clock_.Advance(round * kSecond / 3);
    // A node that checks certificates against addresses knows no address after the loss of its disk.
    options_.checks_certificate_hosts = round % 2 != 0;
    StartSoleFounder();
    clock_.Advance(2 * kSecond);
    ExpectStopped(4, "knows this node with a different disk");
    EXPECT_EQ(At(4).state().current_term, 0U) << round;
  }
}

TEST_F(IdentityTest, ANewSoleFounderAtAnotherMembersAddressStopsOnlyForItsOwnCluster) {
  Bootstrap();
  for (const ClusterId cluster : {42, 43}) {
    processes_.erase(3);
    processes_.erase(4);
    disks_.erase(4);
    clock_.Advance(3 * kSecond);
    options_.cluster = cluster;
    options_.founding.emplace().voters.insert(Id(4));
    Start(4, AddressOf(3));
    clock_.Advance(3 * kSecond);
    if (cluster == 43) {  // A wrong address in another cluster must not stop a new one.
      EXPECT_EQ(At(4).state().role, Role::kLeader);
      continue;
    }
    ExpectStopped(4, "expects its member 3 at this address");
    EXPECT_EQ(At(4).state().current_term, 0U);
  }
}

TEST_F(IdentityTest, AMemberOfAnotherClusterWithTheSameIdIsNotAdded) {
  Bootstrap();
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  EXPECT_THAT(std::string(Add(1, 4, AddressOf(4)).message()), testing::HasSubstr("created with the same id"));
  EXPECT_EQ(Put(1), absl::OkStatus());
  EXPECT_EQ(Put(4), absl::OkStatus());
}

TEST_F(IdentityTest, AnOperatorMayLetAnEmptyFounderVote) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  processes_.clear();
  disks_.erase(3);
  Start(1);
  options_.unsafe_may_vote_twice = true;
  Start(3);
  options_.unsafe_may_vote_twice = false;
  clock_.Advance(10 * kSecond);
  Start(3);
  Start(2);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(Read(3, "k").reply, "v");
}

TEST_F(IdentityTest, DirectoriesOfTheFirstReleaseGetIdentities) {
  Bootstrap();
  for (uint32_t number = 1; number <= 3; ++number) {
    std::string text =
        absl::StrFormat("lockstep node, format 1\ncluster %016x\ngroup 0\nnode %d\nincarnation 0\n", 42, number);
    absl::StrAppendFormat(&text, "crc32c %08x\n", Crc32c(text));
    ASSERT_EQ(ReplaceFile(ProcessOf(number).files, "", "identity", text), absl::OkStatus());
    ASSERT_EQ(ProcessOf(number).files.Remove("testimonies"), absl::OkStatus());
    processes_.erase(number);
  }
  Bootstrap();
  clock_.Advance(3 * kSecond);
  // A rollback to an earlier release loses the roster, and with it the identity.
  ASSERT_EQ(ProcessOf(2).files.Remove("testimonies"), absl::OkStatus());
  Start(2);
  StartSoleFounder();
  clock_.Advance(3 * kSecond);
  MakeLeader(2);
  EXPECT_THAT(std::string(Add(2, 4, AddressOf(4)).message()), testing::HasSubstr("created with the same id"));
}

TEST_F(IdentityTest, ADamagedRosterIsMovedAsideAndLearnedAgain) {
  Bootstrap();
  clock_.Advance(2 * kSecond);
  ASSERT_EQ(ReplaceFile(ProcessOf(2).files, "", "testimonies", "damaged"), absl::OkStatus());
  Start(2);
  ASSERT_EQ(Put(1), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  EXPECT_EQ(ReadWholeFile(ProcessOf(2).files, "testimonies.damaged", 100).value_or(""), "damaged");
  EXPECT_THAT(ReadWholeFile(ProcessOf(2).files, "testimonies", 1000).value_or(""), testing::HasSubstr("member 3 0"));
}

}  // namespace
}  // namespace lockstep::runtime
