// Tests whole groups on in-memory files and an in-memory network.
#include "runtime/group/group.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/group/clients/client_addresses.h"
#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {
namespace {

class GroupTest : public GroupFixture {
 protected:
  std::string ReplicatedAddress(uint32_t at, uint32_t node) {
    for (const MemberAddress& known : At(at).state().configuration().addresses) {
      if (known.node == Id(node)) return known.address;
    }
    return "";
  }
};

TEST_F(GroupTest, RefusesRequestsUntilAllFoundersHaveMet) {
  Start(1);
  Start(2);
  clock_.Advance(5 * kSecond);
  EXPECT_FALSE(At(1).has_driver());
  EXPECT_EQ(At(1).status().awaited, std::vector<NodeId>{Id(3)});
  EXPECT_EQ(Put(1).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Add(1, 4, AddressOf(4)).code(), absl::StatusCode::kUnavailable);
  Start(3);
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(Put(At(1).state().leader.number), absl::OkStatus());
}

TEST_F(GroupTest, AFailedAddMemberKeepsTheMembersAddress) {
  Bootstrap();
  EXPECT_EQ(Add(1, 2, "nowhere:1").code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(At(1).peers().AddressOf(Id(2)), AddressOf(2));
}

TEST_F(GroupTest, AnAddressThatIsStillBeingTriedIsNotReplicated) {
  Bootstrap();
  Start(4);
  At(1).AddMember(Id(2), "nowhere:1", [](const Answer&) {});
  ASSERT_EQ(Add(1, 4, AddressOf(4)), absl::OkStatus());
  EXPECT_EQ(ReplicatedAddress(1, 2), AddressOf(2));
}

TEST_F(GroupTest, ALateAnswerDoesNotConfirmAnotherAddress) {
  Bootstrap();
  At(2).peers().SetNoteReceiver(0, Topic::kMembers, nullptr);
  const absl::Status status = Await([this](const AnswerDone& done) {
    At(1).AddMember(Id(2), AddressOf(2), done);
    At(2).peers().SendNote(0, Topic::kMembers, Id(1), "!elsewhere:1");
  });
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
}

TEST_F(GroupTest, TheLeaderCanSetItsOwnAddress) {
  Bootstrap();
  ASSERT_EQ(Add(1, 1, "first:1"), absl::OkStatus());
  EXPECT_EQ(ReplicatedAddress(1, 1), "first:1");
  EXPECT_TRUE(At(1).state().configuration().IsVoter(Id(1)));
}

TEST_F(GroupTest, AFormerLeaderFollowsAMemberToItsNewAddress) {
  Bootstrap();
  Start(4);
  ASSERT_EQ(Add(1, 4, AddressOf(4)), absl::OkStatus());
  MakeLeader(2);
  Start(4, "4:2");
  ASSERT_EQ(Add(2, 4, "4:2"), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(At(1).peers().AddressOf(Id(4)), "4:2");
}

TEST_F(GroupTest, AMemberFindsALeaderThatHasMovedInItsAbsence) {
  Bootstrap();
  Start(4);
  ASSERT_EQ(Add(1, 4, AddressOf(4)), absl::OkStatus());
  clock_.Advance(kSecond);
  ASSERT_EQ(Await([this](const AnswerDone& done) { At(1).Promote(Id(4), done); }), absl::OkStatus());
  clock_.Advance(kSecond);
  processes_.erase(3);
  Start(4, "4:2");
  ASSERT_EQ(Add(1, 4, "4:2"), absl::OkStatus());
  clock_.Advance(2 * kSecond);
  MakeLeader(4);
  Start(3);
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(At(3).state().leader, Id(4));
}

TEST_F(GroupTest, ALaggingMemberDoesNotConvinceANewOneThatItWasRemoved) {
  Bootstrap();
  ASSERT_EQ(Add(1, 2, AddressOf(2)), absl::OkStatus());
  clock_.Advance(kSecond);
  links_.isolated = {"3"};
  Start(4);
  ASSERT_EQ(Add(1, 4, AddressOf(4)), absl::OkStatus());
  clock_.Advance(kSecond);
  processes_.erase(1);
  processes_.erase(2);
  links_.isolated.clear();
  Start(4);
  clock_.Advance(10 * kSecond);
  ASSERT_TRUE(At(4).state().configuration().IsMember(Id(4)));
  ASSERT_FALSE(At(3).state().configuration().IsMember(Id(4)));
  EXPECT_EQ(processes_[4]->removal_notices, 0);
  EXPECT_EQ(At(4).status().removed, absl::OkStatus());
}

TEST_F(GroupTest, ALeaderThatRemovedItselfLearnsOfItAfterARestart) {
  Bootstrap();
  ASSERT_EQ(Await([this](const AnswerDone& done) { At(1).Remove(Id(1), done); }), absl::OkStatus());
  At(1).Flush();
  Start(1);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(processes_[1]->removal_notices, 1);
}

TEST_F(GroupTest, AMemberThatChangeConfigurationRemovesIsToldAtOnce) {
  Bootstrap();
  const ConfigurationChange change{{{ChangeKind::kRemove, Id(3)}}, Transition::kAuto, {}};
  ASSERT_EQ(AwaitRequest([&](const AnswerDone& done) { return At(1).ChangeConfiguration(change, done); }).status,
            absl::OkStatus());
  clock_.Advance(options_.driver.election_timeout_micros / 4);
  EXPECT_EQ(processes_[3]->removal_notices, 1);
}

TEST_F(GroupTest, ANodeThatIsAddedAgainIsNoLongerRemoved) {
  Bootstrap();
  ASSERT_EQ(Await([this](const AnswerDone& done) { At(1).Remove(Id(3), done); }), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(At(3).status().removed.code(), absl::StatusCode::kCancelled);
  ASSERT_EQ(Add(1, 3, AddressOf(3)), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(At(3).status().removed, absl::OkStatus());
}

TEST_F(GroupTest, AChangedClientAddressArrivesAlthoughItsNoteIsLost) {
  Bootstrap();
  const auto host_of = [this](uint32_t number) {
    return ClientAddresses::Host{clock_, At(number).peers(), 0,
                                 [this, number]() -> const State& { return At(number).state(); }};
  };
  std::vector<std::string> told;
  ClientAddresses first(host_of(1), [&told](std::vector<std::string> addresses) { told = std::move(addresses); });
  ClientAddresses second(host_of(2), [](const std::vector<std::string>&) {});
  second.SetOwn("old:2");
  clock_.Advance(kSecond);
  ASSERT_EQ(told, std::vector<std::string>{"old:2"});
  links_.isolated = {"2"};
  second.SetOwn("new:2");
  clock_.Advance(kSecond);
  links_.isolated.clear();
  clock_.Advance(20 * kSecond);
  EXPECT_EQ(told, std::vector<std::string>{"new:2"});
}

}  // namespace
}  // namespace lockstep::runtime
