// Tests a process that hosts many Raft groups: resource sharing, isolation, and the creation and removal of replicas.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <latch>
#include <string>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/tests/cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/client.h"
#include "runtime/posix/testing/test_certificates.h"

namespace lockstep::tests {
namespace {

using ::testing::HasSubstr;

// A program may divide this constant, which a coarser unit would round to 0.
static_assert(MultiNode::kDefaultTimeout / 20 == std::chrono::milliseconds(500));

class ManyGroups : public GroupCluster {
 protected:
  static ptrdiff_t CountEntries(const std::string& directory) {
    return std::distance(std::filesystem::directory_iterator(directory), {});
  }
  double Metric(uint32_t process, const std::string& name) { return SampleOf(node(process).Metrics(), name); }
  void Snapshot(uint32_t process, GroupId group) {
    const Index applied = node(process).status(group)->node.applied_index;
    ASSERT_TRUE(Eventually([&] {
      node(process).Run([group](runtime::GroupSet& set) { set.Find(group)->TakeSnapshot(); }).IgnoreError();
      return node(process).status(group)->node.snapshot.last_included.index >= applied;
    }));
  }
};

TEST_F(ManyGroups, EachGroupKeepsItsOwnStateAndMembersThroughARestart) {
  Start({1, 2, 3, 4});
  Create(1, 10, {1, 2, 3});
  Create(11, 20, {2, 3, 4});
  for (GroupId group = 1; group <= 20; ++group) Put(group, absl::StrCat("key", group), absl::StrCat(group));
  for (const uint32_t process : {1U, 2U, 3U, 4U}) Stop(process);
  Start({1, 2, 3, 4});
  Create(1, 10, {1, 2, 3});
  for (GroupId group = 1; group <= 20; ++group) {
    EXPECT_EQ(Get(group, absl::StrCat("key", group)), absl::StrCat(group));
    EXPECT_EQ(Get(group, absl::StrCat("key", group % 20 + 1)), "");
  }
  EXPECT_EQ(node(1).replicas().size(), 10);
  EXPECT_EQ(node(2).replicas().size(), 20);
  EXPECT_TRUE(absl::IsNotFound(node(1).Propose(11, "a=b").status));
}

TEST_F(ManyGroups, OnlyAProgramsObserverMakesAGroupsLeaseBinding) {
  options(1).make_observer = [](GroupId group) { return group == 1 ? std::make_unique<NodeObserver>() : nullptr; };
  Start({1});
  Create(1, 2, {1});
  const auto check = [](GroupSet& groups) {
    EXPECT_TRUE(groups.Find(1)->options().driver.reports_leading);
    EXPECT_FALSE(groups.Find(2)->options().driver.reports_leading);
  };
  EXPECT_EQ(node(1).Run(check), absl::OkStatus());
}

TEST_F(ManyGroups, WritesOfOneLoopIterationShareASync) {
  constexpr GroupId kGroups = 50;
  Start({1});
  Create(1, kGroups, {1});
  for (GroupId group = 1; group <= kGroups; ++group) Put(group, "a", "b");
  const double before = Metric(1, "lockstep_log_syncs_total");
  std::latch answered(kGroups);
  const auto done = [&answered](const runtime::Answer& answer) {
    EXPECT_EQ(answer.status, absl::OkStatus());
    answered.count_down();
  };
  const auto propose_all = [&](runtime::GroupSet&) {
    for (GroupId group = 1; group <= kGroups; ++group) {
      ASSERT_TRUE(node(1).Propose(group, "a=c", done, kTimeout).ok());
    }
  };
  ASSERT_TRUE(node(1).Run(propose_all).ok());
  answered.wait();
  // Ideally, one sync covers the proposals of all groups. The check allows several: an overloaded event loop may
  // spread the proposals over several iterations, and the log also syncs a marker record when it becomes idle.
  EXPECT_THAT(Metric(1, "lockstep_log_syncs_total") - before, testing::AllOf(testing::Ge(1), testing::Le(kGroups / 5)));
}

TEST_F(ManyGroups, ThreadsAndDescriptorsDoNotGrowWithGroups) {
  constexpr GroupId kGroups = 60;
  for (const uint32_t process : {1U, 2U, 3U}) {
    options(process).workers.spare_threads_max = 0;
    options(process).idle_files_max = 2;
    options(process).replica.driver.core.snapshot_trailing_entries = 0;
  }
  Start({1, 2, 3});
  Create(1, 1, {1, 2, 3});
  Put(1, "a", "b");
  const ptrdiff_t threads = CountEntries("/proc/self/task");
  const ptrdiff_t descriptors = CountEntries("/proc/self/fd");
  Create(2, kGroups, {1, 2, 3});
  for (GroupId group = 1; group <= kGroups; ++group)
    ASSERT_EQ(node(3).WaitUntilReady(group, kTimeout), absl::OkStatus());
  // Stop process 3 so that it falls behind and every group must send it a snapshot. Each transfer leaves a snapshot
  // file open, which tests the limit on idle open files.
  Stop(3);
  for (GroupId group = 1; group <= kGroups; ++group) Put(group, "a", "c");
  for (GroupId group = 1; group <= kGroups; ++group) {
    for (const uint32_t process : {1U, 2U}) {
      ASSERT_TRUE(Receives(process, group, "a", "c"));
      Snapshot(process, group);
    }
  }
  Start({3});
  for (GroupId group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(Receives(3, group, "a", "c"));
    EXPECT_LE(Metric(3, "lockstep_catching_up"), options(3).catch_up.groups_max);
    EXPECT_GT(node(3).status(group)->node.snapshot.last_included.index, 0);
  }
  // The thread and file descriptor counts may grow a little, because some threads and connections are created only on
  // first use.
  EXPECT_LT(CountEntries("/proc/self/task"), threads + 20);
  EXPECT_LT(CountEntries("/proc/self/fd"), descriptors + 40);
}

TEST_F(ManyGroups, AnIdleGroupDoesNotPinTheLog) {
  constexpr size_t kValueBytes = 32 << 10;
  constexpr size_t kWrites = 600;
  options(1).replica.driver.snapshot_log_bytes = 256 << 10;
  options(1).replica.driver.core.snapshot_trailing_entries = 0;
  Start({1});
  Create(1, 2, {1});
  Put(1, "idle", "kept");
  for (size_t i = 0; i < kWrites; ++i) Put(2, "busy", std::string(kValueBytes, 'x'));
  EXPECT_TRUE(Eventually([&] { return Metric(1, "lockstep_log_file_bytes") < kWrites * kValueBytes / 2.0; }));
  EXPECT_GT(Metric(1, "lockstep_log_rewritten_bytes_total"), 0);
  EXPECT_EQ(node(1).status(1)->node.snapshot.last_included.index, 0);
  Stop(1);
  Start({1});
  EXPECT_EQ(Get(1, "idle"), "kept");
}

TEST_F(ManyGroups, MoreHungMachinesThanWorkersDelayNoOtherGroup) {
  constexpr GroupId kHung = 5;
  options(1).workers.threads = 2;
  Start({1});
  Create(1, kHung, {1}, "hangs");
  Create(10, 10, {1});
  for (GroupId group = 1; group <= kHung; ++group) {
    // A proposal that has timed out may never be applied, so it is repeated until the machine hangs.
    ASSERT_TRUE(Eventually([&] {
      return absl::IsUnknown(node(1).Propose(group, "a=b", std::chrono::milliseconds(20)).status) &&
             hung_calls_ == group;
    }));
  }
  ASSERT_TRUE(Eventually([&] { return hung_calls_ == kHung; }));
  Put(10, "a", "b");
  Snapshot(1, 10);
  // The removal of a hung replica waits for that replica, but does not block the event loop.
  EXPECT_TRUE(absl::IsUnknown(node(1).DestroyGroup(1, std::chrono::milliseconds(100))));
  Create(11, 11, {1});
  Put(11, "a", "b");
  is_hanging_ = false;
  EXPECT_EQ(Get(2, "a"), "b");
  EXPECT_TRUE(Eventually([&] { return absl::IsNotFound(node(1).status(1).status()); }));
}

TEST_F(ManyGroups, AFailingMachineStopsOnlyItsGroup) {
  Start({1});
  Create(1, 1, {1}, "throws");
  Create(2, 2, {1}, "unopenable");
  Create(3, 3, {1});
  Put(2, "a", "b");
  ASSERT_TRUE(Eventually([&] {
    EXPECT_FALSE(node(1).Propose(1, "a=b").status.ok());
    return !node(1).status(1)->node.stopped.ok();
  }));
  EXPECT_THAT(std::string(node(1).WaitUntilReady(1).message()), HasSubstr("the machine is broken"));
  EXPECT_EQ(Metric(1, "lockstep_stopped{group=\"1\"}"), 1);
  EXPECT_EQ(Metric(1, "lockstep_stopped{group=\"3\"}"), 0);
  Put(3, "a", "b");

  Stop(1);
  is_unopenable_ = true;
  Start({1});
  EXPECT_THAT(std::string(node(1).WaitUntilReady(2).message()), HasSubstr("this kind is not supported"));
  EXPECT_EQ(Metric(1, "lockstep_replica_failed{group=\"2\"}"), 1);
  EXPECT_EQ(Get(3, "a"), "b");
  Stop(1);
  is_unopenable_ = false;
  Start({1});
  EXPECT_EQ(Get(2, "a"), "b");
}

TEST_F(ManyGroups, AReplicaMovesAwayAndReturnsAsANewNode) {
  Start({1, 2, 3, 4});
  Create(7, 7, {1, 2, 3});
  Put(7, "a", "b");
  const NodeId first = node(1).status(7)->id;
  ASSERT_TRUE(OnLeader(7, [](MultiNode& leader) { return leader.TransferLeadership(7, 1); }).status.ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(node(1).RemoveReplica(7)));

  const NewReplica away = node(4).AddReplica(7, "map", kTimeout).value();
  const auto move_away = [&](MultiNode& leader) { return leader.MoveReplica(7, 1, away, kTimeout); };
  ASSERT_EQ(OnLeader(7, move_away).status, absl::OkStatus());
  EXPECT_EQ(OnLeader(7, move_away).status, absl::OkStatus());
  EXPECT_TRUE(Receives(4, 7, "a", "b"));
  ASSERT_TRUE(Eventually([&] { return absl::IsNotFound(node(1).status(7).status()); }));

  // The tombstone survives a restart. It prevents re-creating the replica under its original id, because that replica's
  // stored votes have been deleted.
  Stop(1);
  Start({1});
  EXPECT_TRUE(absl::IsFailedPrecondition(node(1).CreateGroup(7, "map", {{1, 0}, {2, 0}, {3, 0}}, kTimeout)));
  const NewReplica back = node(1).AddReplica(7, "map", kTimeout).value();
  EXPECT_GT(back.id, first);
  ASSERT_EQ(OnLeader(7, [&](MultiNode& leader) { return leader.AddMember(7, back); }).status, absl::OkStatus());
  ASSERT_EQ(OnLeader(7, [](MultiNode& leader) { return leader.Promote(7, 1); }).status, absl::OkStatus());
  Stop(4);
  Put(7, "a", "c");
  ASSERT_EQ(OnLeader(7, [](MultiNode& leader) { return leader.RemoveMember(7, 4); }).status, absl::OkStatus());
  Stop(2);
  Put(7, "a", "d");
  EXPECT_TRUE(Receives(1, 7, "a", "d"));
}

TEST_F(ManyGroups, AProcessWithANewDiskReplacesItsOldReplica) {
  Start({1, 2, 3});
  Create(7, 7, {1, 2, 3});
  Put(7, "a", "b");
  Stop(3);
  std::filesystem::remove_all(options(3).directory);
  options(3).addresses.erase(options(3).id);
  options(3).id.incarnation = 1;
  Start({3});
  const NewReplica fresh = node(3).AddReplica(7, "map", kTimeout).value();
  const auto replace = [&](MultiNode& leader) { return leader.MoveReplica(7, 3, fresh, kTimeout); };
  ASSERT_EQ(OnLeader(7, replace).status, absl::OkStatus());
  EXPECT_EQ(OnLeader(7, replace).status, absl::OkStatus());
  Stop(1);
  Put(7, "a", "c");
  EXPECT_TRUE(Receives(3, 7, "a", "c"));
}

TEST_F(ManyGroups, ADestroyedGroupReturnsItsFilesAndNeverComesBack) {
  options(1).data_directory = directory_ + "/bulk";
  Start({1});
  Create(7, 7, {1}, "bulk");
  Put(7, "a", "b");
  Snapshot(1, 7);
  EXPECT_EQ(CountEntries(options(1).directory + "/groups"), 1);
  EXPECT_TRUE(std::filesystem::exists(directory_ + "/bulk/data/7-0/chunk"));
  ASSERT_EQ(node(1).DestroyGroup(7, kTimeout), absl::OkStatus());
  EXPECT_EQ(CountEntries(options(1).directory + "/groups"), 0);
  EXPECT_FALSE(std::filesystem::exists(directory_ + "/bulk/data/7-0"));
  Stop(1);
  Start({1});
  EXPECT_TRUE(absl::IsFailedPrecondition(node(1).CreateGroup(7, "map", {{1, 0}})));
  EXPECT_TRUE(absl::IsFailedPrecondition(node(1).AddReplica(7, "map").status()));
}

TEST_F(ManyGroups, LeadersAreHandedOverAndBalancedAgain) {
  constexpr size_t kGroups = 30;
  for (const uint32_t process : {1U, 2U, 3U}) options(process).placement = {.balance_micros = 100'000};
  Start({1, 2, 3});
  Create(1, kGroups, {1, 2, 3});
  const auto is_balanced = [&] {
    return std::ranges::all_of(std::vector{1U, 2U, 3U},
                               [&](uint32_t each) { return CountLeaderships(each) >= kGroups / 3 - 1; });
  };
  ASSERT_TRUE(Eventually(is_balanced));
  ASSERT_TRUE(Eventually([&] { return node(1).HandOver().ok() && CountLeaderships(1) == 0; }));
  Stop(1);
  ASSERT_TRUE(Eventually([&] { return CountLeaderships(2) + CountLeaderships(3) == kGroups; }));
  Start({1});
  EXPECT_TRUE(Eventually(is_balanced));
  EXPECT_GT(Metric(2, "lockstep_balanced_leaders_total") + Metric(3, "lockstep_balanced_leaders_total"), 0);
}

TEST_F(ManyGroups, ABackupIsRestoredAsANewGroup) {
  const std::string backup = directory_ + "/backup";
  Start({1, 2});
  Create(7, 7, {1});
  Put(7, "a", "before");
  ASSERT_EQ(node(1).Backup(7, backup, ReadLevel::kLinearizable, kTimeout).status, absl::OkStatus());
  EXPECT_TRUE(absl::IsAlreadyExists(node(1).Backup(7, backup, ReadLevel::kStale, kTimeout).status));
  Put(7, "a", "after");
  EXPECT_TRUE(absl::IsFailedPrecondition(node(2).RestoreGroup(7, "map", backup, kTimeout)));
  EXPECT_TRUE(absl::IsNotFound(node(2).RestoreGroup(8, "map", backup + "-missing", kTimeout)));
  ASSERT_EQ(node(2).RestoreGroup(8, "map", backup, kTimeout), absl::OkStatus());
  EXPECT_EQ(Get(8, "a"), "before");
  const NewReplica second = node(1).AddReplica(8, "map", kTimeout).value();
  ASSERT_EQ(OnLeader(8, [&](MultiNode& leader) { return leader.AddMember(8, second); }).status, absl::OkStatus());
  EXPECT_TRUE(Receives(1, 8, "a", "before"));
  EXPECT_EQ(Get(7, "a"), "after");
}

TEST_F(ManyGroups, OneClientReachesAllGroupsOverTls) {
  runtime::Certificates certificates(directory_ + "/certificates");
  for (const uint32_t process : {1U, 2U, 3U}) {
    options(process).tls = certificates.Make(absl::StrCat("lockstep-node-", process));
    Start({process});
    ASSERT_EQ(node(process).ServeClients("127.0.0.1:0"), absl::OkStatus());
  }
  Create(1, 1, {1, 2, 3});
  Create(2, 2, {2, 3});
  const TlsFiles files = certificates.Make("a-client");
  ClientOptions secure;
  secure.default_timeout = kTimeout;
  secure.tls = files;
  Client client({node(1).client_address()}, secure);
  EXPECT_EQ(client.group(1).Propose("a=one").why, absl::OkStatus());
  EXPECT_EQ(Get(1, "a"), "one");
  ASSERT_EQ(node(2).WaitUntilReady(2, kTimeout), absl::OkStatus());
  EXPECT_EQ(client.group(2).Propose("a=two").why, absl::OkStatus());
  EXPECT_EQ(client.group(1).Read("a").reply, "one");
  EXPECT_EQ(client.group(2).Read("a").reply, "two");
  Client plain({node(1).client_address()}, {});
  EXPECT_EQ(plain.group(1).Propose("a=three", std::chrono::milliseconds(300)).outcome, Outcome::kRefused);
}

}  // namespace
}  // namespace lockstep::tests
