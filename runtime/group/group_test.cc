// Tests of whole groups on memory files and a memory network.
#include "runtime/group/group.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/group/clients/client_addresses.h"
#include "runtime/machine/map_machine.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kSecond = 1'000'000;

NodeId Id(uint32_t number) { return {number, 0}; }
std::string AddressOf(uint32_t number) { return std::to_string(number) + ":1"; }

class Links final : public LinkFaults {
 public:
  std::optional<int64_t> DelayMicros(const std::string& from, const std::string& to) override {
    if (isolated.contains(from) || isolated.contains(to)) return std::nullopt;
    return 100;
  }
  int64_t BreakMicros(const std::string&) override { return 1000; }

  std::set<std::string> isolated;
};

// One run of a node's process.
struct Process final : NodeObserver {
  Process(MemoryClock& clock, MemoryNetwork& network, MemoryDisk& disk, uint32_t number)
      : files(disk, clock, faults), host(network, clock, std::to_string(number)) {}
  void OnRemoved(const absl::Status&) override { ++removal_notices; }

  DiskFaults faults;
  MemoryFiles files;
  MemoryHost host;
  MapMachine machine;
  int removal_notices = 0;
  std::unique_ptr<Group> group;
};

class GroupTest : public testing::Test {
 protected:
  // Starts or restarts a node. Nodes 1 to 3 are the founders.
  void Start(uint32_t number, const std::string& address = "") {
    GroupOptions options;
    options.cluster = 42;
    options.id = Id(number);
    options.segment_bytes = 16 << 10;
    options.listen_address = address.empty() ? AddressOf(number) : address;
    if (number <= 3) {
      Configuration founding;
      for (uint32_t founder = 1; founder <= 3; ++founder) {
        founding.voters.insert(Id(founder));
        options.addresses[Id(founder)] = AddressOf(founder);
      }
      options.founding = founding;
    }
    processes_.erase(number);
    auto process = std::make_unique<Process>(clock_, network_, disks_[number], number);
    auto group = Group::Open({clock_, clock_, entropy_, process->files}, options);
    ASSERT_TRUE(group.ok()) << group.status();
    process->group = *std::move(group);
    ASSERT_EQ(process->group->Start({process->host, process->machine, process.get()}), absl::OkStatus());
    processes_[number] = std::move(process);
  }

  Group& At(uint32_t number) { return *processes_.at(number)->group; }

  // Starts the founders, and returns when node 1 leads.
  void Bootstrap() {
    for (uint32_t number = 1; number <= 3; ++number) Start(number);
    clock_.Advance(5 * kSecond);
    MakeLeader(1);
  }

  void MakeLeader(uint32_t number) {
    Group& leader = At(At(number).state().leader.number);
    if (&leader != &At(number)) leader.TransferLeadership(Id(number), [](const Answer&) {}).IgnoreError();
    clock_.Advance(kSecond);
    ASSERT_EQ(At(number).state().role, Role::kLeader);
  }

  // Calls `ask` with a callback, and returns the status that the callback gets.
  template <typename Ask>
  absl::Status Await(const Ask& ask) {
    const auto status = std::make_shared<std::optional<absl::Status>>();
    ask([status](const Answer& answer) { *status = answer.status; });
    EXPECT_FALSE(status->has_value()) << "It was answered within the call.";
    clock_.RunUntil([&status] { return status->has_value(); });
    return status->value_or(absl::InternalError("no answer"));
  }
  absl::Status Add(uint32_t leader, uint32_t node, const std::string& address) {
    return Await([&](const AnswerDone& done) { At(leader).AddMember(Id(node), address, done); });
  }
  absl::Status Put(uint32_t at) {
    return Await([&](const AnswerDone& done) { At(at).Propose(SharedBytes(std::string("k=v")), done).IgnoreError(); });
  }
  std::string ReplicatedAddress(uint32_t at, uint32_t node) {
    for (const MemberAddress& known : At(at).state().configuration().addresses) {
      if (known.node == Id(node)) return known.address;
    }
    return "";
  }

  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  Links links_;
  MemoryNetwork network_{links_};
  std::map<uint32_t, MemoryDisk> disks_;
  std::map<uint32_t, std::unique_ptr<Process>> processes_;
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
  const absl::Status status = Await([this](const AnswerDone& done) {
    At(1).AddMember(Id(2), "nowhere:1", done);
    At(2).peers().SendNote(0, Topic::kMembers, Id(1), "!" + AddressOf(2));
  });
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
}

TEST_F(GroupTest, AReleasedNodesAnswerWithoutAnAddressCounts) {
  Bootstrap();
  const absl::Status status = Await([this](const AnswerDone& done) {
    At(1).AddMember(Id(2), "elsewhere:1", done);
    At(2).peers().SendNote(0, Topic::kMembers, Id(1), "!");
  });
  EXPECT_EQ(status, absl::OkStatus());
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
