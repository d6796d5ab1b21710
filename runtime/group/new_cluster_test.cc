// Tests recovery from the permanent loss of a majority: the survivor continues alone with all data on its disk.
#include "runtime/group/new_cluster.h"

#include <gtest/gtest.h>

#include <random>

#include "runtime/driver/testing/memory_cluster.h"
#include "runtime/storage/blobs/file_data_store.h"

namespace lockstep::runtime {
namespace {

constexpr ClusterId kFormer = 42;
constexpr ClusterId kNew = 43;

class NewClusterTest : public testing::Test {
 protected:
  // Replicates `count` keys on three nodes, and then stops two of them. Returns the survivor.
  uint32_t Lose(int count, bool of_leader) {
    cluster.options.core.snapshot_trailing_entries = 4;
    cluster.StartAll();
    const uint32_t leader = cluster.AwaitLeader();
    Put(leader, 0, count);
    EXPECT_TRUE(cluster.AwaitAllApplied());
    const uint32_t left = of_leader ? leader : leader % 3 + 1;
    for (uint32_t number = 1; number <= 3; ++number) cluster.LosePower(number);
    return left;
  }
  void Put(uint32_t leader, int from, int count) {
    for (int i = from; i < from + count; ++i) {
      const Answer answer = cluster.Propose(leader, "k" + std::to_string(i) + "=" + std::to_string(i));
      ASSERT_TRUE(answer.status.ok()) << answer.status;
    }
  }
  absl::Status TakeOver(uint32_t number) {
    cluster.id = kNew;
    cluster.former = {kFormer, {"told=yes"}};
    return cluster.Start(number);
  }
  void ExpectKeys(uint32_t number, int count) {
    const MapMachine::Map& map = cluster.machine(number).map();
    for (int i = 0; i < count; ++i) {
      const auto at = map.find("k" + std::to_string(i));
      ASSERT_TRUE(at != map.end()) << "k" << i << " is not there";
      EXPECT_EQ(at->second, std::to_string(i));
    }
    EXPECT_TRUE(map.contains("told"));
  }

  MemoryCluster cluster{3};
};

TEST_F(NewClusterTest, TheSurvivorLeadsAloneWithEverything) {
  const uint32_t left = Lose(50, false);
  ASSERT_TRUE(TakeOver(left).ok());
  ASSERT_EQ(cluster.AwaitLeader(), left);
  const Configuration& configuration = cluster.driver(left).state().configuration();
  EXPECT_EQ(configuration.Members(), (NodeSet{{left, 0}}));
  EXPECT_EQ(cluster.driver(left).state().log.configurations().size(), 1u);
  EXPECT_TRUE(cluster.AwaitAllApplied());
  ExpectKeys(left, 50);
  Put(left, 50, 5);
  // Repeating the conversion to a new cluster has no further effect.
  cluster.LosePower(left);
  ASSERT_TRUE(TakeOver(left).ok());
  ASSERT_EQ(cluster.AwaitLeader(), left);
  EXPECT_TRUE(cluster.AwaitAllApplied());
  ExpectKeys(left, 55);
}

TEST_F(NewClusterTest, LargerSegmentsTakeNoMoreSyncs) {
  const uint32_t left = Lose(5, false);
  const auto count_syncs = [&](uint64_t segment_bytes) {
    MemoryDisk disk = cluster.content(left).Durable();
    MemoryClock clock;
    MemoryEntropy entropy(7);
    ClusterDisk faults;
    MemoryFiles files(disk, clock, faults);
    const DataDirectoryOptions options{
        .identity = {kNew, 0, {left, 0}}, .segment_bytes = segment_bytes, .former = FormerCluster{kFormer}};
    EXPECT_EQ(OpenDataDirectory(files, entropy, options).status(), absl::OkStatus());
    return faults.syncs;
  };
  EXPECT_EQ(count_syncs(4 << 20), count_syncs(1 << 20));
}

TEST_F(NewClusterTest, APowerLossBringsBackNoMarkerOfAFinishedConversion) {
  const uint32_t left = Lose(5, false);
  ASSERT_TRUE(TakeOver(left).ok());
  EXPECT_FALSE(cluster.content(left).Durable().Exists("new-cluster/moving"));
}

// The survivor must keep entries that it does not know to be committed, because the lost leader may have acknowledged
// them to a client.
TEST_F(NewClusterTest, EntriesThatNobodyKnowsToBeCommittedAreTaken) {
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  Put(leader, 0, 3);
  cluster.cut_off = {leader % 3 + 1, (leader + 1) % 3 + 1};
  const auto asked = cluster.driver(leader).Propose(SharedBytes(std::string("k3=3")), [](const Answer&) {});
  ASSERT_TRUE(asked.ok());
  ASSERT_TRUE(cluster.clock().RunUntil([&] {
    const State& state = cluster.driver(leader).state();
    return state.storage.durable_index == state.log.last_index() && state.log.last_index() > state.commit_index;
  }));
  for (uint32_t number = 1; number <= 3; ++number) cluster.LosePower(number);
  cluster.cut_off.clear();
  ASSERT_TRUE(TakeOver(leader).ok());
  ASSERT_EQ(cluster.AwaitLeader(), leader);
  EXPECT_TRUE(cluster.AwaitAllApplied());
  ExpectKeys(leader, 4);
}

TEST_F(NewClusterTest, JoinerGetsTheStateWithoutTheFormerMembers) {
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  Put(leader, 0, 30);
  cluster.driver(leader).TakeSnapshot();
  ASSERT_TRUE(
      cluster.clock().RunUntil([&] { return cluster.driver(leader).state().snapshot.last_included.index > 0; }));
  // Change the membership after the snapshot. When the new cluster replicates this part of its log later, the entries
  // must not bring back the former members.
  const Answer added = cluster.Await([&](AnswerDone done) {
    return cluster.driver(leader).ChangeConfiguration({{{ChangeKind::kAddLearner, {4, 0}}}, Transition::kAuto},
                                                      std::move(done));
  });
  ASSERT_TRUE(added.status.ok()) << added.status;
  Put(leader, 30, 10);
  for (uint32_t number = 1; number <= 3; ++number) cluster.LosePower(number);
  ASSERT_TRUE(TakeOver(leader).ok());
  ASSERT_EQ(cluster.AwaitLeader(), leader);
  EXPECT_EQ(cluster.driver(leader).state().snapshot.configuration.configuration.Members(), (NodeSet{{leader, 0}}));
  cluster.former.reset();
  ASSERT_TRUE(cluster.Start(5).ok());
  const Answer joined = cluster.Await([&](AnswerDone done) {
    return cluster.driver(leader).ChangeConfiguration({{{ChangeKind::kAddVoter, {5, 0}}}, Transition::kAuto},
                                                      std::move(done));
  });
  ASSERT_TRUE(joined.status.ok()) << joined.status;
  Put(leader, 40, 2);
  EXPECT_TRUE(cluster.AwaitAllApplied());
  ExpectKeys(5, 42);
  for (const ConfigurationEntry& entry : cluster.driver(5).state().log.configurations()) {
    for (const NodeId member : entry.configuration.Members()) {
      EXPECT_TRUE(member.number == leader || member.number == 5) << ToString(entry.configuration);
    }
  }
}

TEST_F(NewClusterTest, CommandsOutsideTheLogStayWhereTheyAre) {
  class MapWithData final : public StateMachine {
   public:
    explicit MapWithData(Files& files) : store_(files, {"data", 1000}) {}
    void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
      map_.Apply(commands, replies);
    }
    absl::StatusOr<std::string> Lookup(std::string_view query) override { return map_.Lookup(query); }
    std::unique_ptr<SnapshotSource> Freeze() override { return map_.Freeze(); }
    absl::Status Restore(SnapshotSource& source) override { return map_.Restore(source); }
    DataStore* data() override { return &store_; }

   private:
    MapMachine map_;
    FileDataStore store_;
  };
  cluster.make_machine = [](Files& files) { return std::make_unique<MapWithData>(files); };
  cluster.StartAll();
  const uint32_t leader = cluster.AwaitLeader();
  ASSERT_TRUE(cluster.Propose(leader, "small=1").status.ok());
  ASSERT_TRUE(cluster.Propose(leader, "large=" + std::string(5000, 'x')).status.ok());
  ASSERT_TRUE(cluster.Propose(leader, "small=2").status.ok());
  for (uint32_t number = 1; number <= 3; ++number) cluster.LosePower(number);
  ASSERT_TRUE(TakeOver(leader).ok());
  ASSERT_EQ(cluster.AwaitLeader(), leader);
  EXPECT_EQ(cluster.Read(leader, "large", ReadLevel::kLinearizable).reply, std::string(5000, 'x'));
  EXPECT_EQ(cluster.Read(leader, "small", ReadLevel::kLinearizable).reply, "2");
}

// A node marks its directory as an older copy when it finds that it has lost acknowledged entries. Such a directory may
// still seed a new cluster: it may be the only data left, and no other member remains whose data it could contradict.
TEST_F(NewClusterTest, AcceptsADirectoryMarkedAsAnOlderCopy) {
  const uint32_t left = Lose(5, true);
  {
    MemoryClock clock;
    DiskFaults none;
    MemoryFiles files(cluster.content(left), clock, none);
    ASSERT_TRUE(RefuseDirectory(files, absl::DataLossError("these files are an older copy")).ok());
    ASSERT_TRUE(ReplaceFile(files, "", "testimonies", "").ok());
  }
  EXPECT_EQ(cluster.Start(left).code(), absl::StatusCode::kDataLoss);
  ASSERT_TRUE(TakeOver(left).ok());
  ASSERT_EQ(cluster.AwaitLeader(), left);
  EXPECT_TRUE(cluster.AwaitAllApplied());
  ExpectKeys(left, 5);
  EXPECT_FALSE(cluster.content(left).Exists("refused"));
  EXPECT_FALSE(cluster.content(left).Exists("testimonies"));
}

TEST_F(NewClusterTest, RefusesADirectoryWithoutState) {
  const absl::Status empty = TakeOver(1);
  EXPECT_EQ(empty.code(), absl::StatusCode::kFailedPrecondition) << empty;
  EXPECT_NE(empty.message().find("no files of a former cluster"), std::string::npos) << empty;
  // This node has files, but has never received a message from a peer.
  cluster.id = kFormer;
  cluster.former.reset();
  cluster.Stop(2);
  ASSERT_TRUE(cluster.Start(2).ok());
  cluster.Stop(2);
  const absl::Status idle = TakeOver(2);
  EXPECT_EQ(idle.code(), absl::StatusCode::kFailedPrecondition) << idle;
  // The failed conversion to a new cluster has left the files unchanged.
  cluster.Stop(2);
  cluster.id = kFormer;
  cluster.former.reset();
  EXPECT_TRUE(cluster.Start(2).ok());
}

TEST_F(NewClusterTest, TheFormerClustersNameIsRefusedAfterwards) {
  const uint32_t left = Lose(5, true);
  ASSERT_TRUE(TakeOver(left).ok());
  cluster.LosePower(left);
  cluster.id = kFormer;
  cluster.former.reset();
  const absl::Status refused = cluster.Start(left);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition) << refused;
}

// CrashingFaults simulates a crash at one file operation: no later operation takes effect.
class CrashingFaults final : public DiskFaults {
 public:
  explicit CrashingFaults(int operations) : left_(operations) {}
  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Next(); }
  absl::Status OnSync(const std::string&) override { return Next(); }
  absl::Status OnNames(const std::string&) override { return Next(); }
  bool ended() const { return left_ < 0; }

 private:
  absl::Status Next() {
    if (left_ >= 0) --left_;
    return left_ < 0 ? absl::AbortedError("the process has ended") : absl::OkStatus();
  }
  int left_;
};

// The process crashes at any point and again during recovery, and then a power loss drops any part of the unsynced
// data. The files must be complete, and belong to either the former cluster or the new one.
TEST_F(NewClusterTest, CrashAtAnyPointLosesNothing) {
  const uint32_t left = Lose(20, false);
  const MemoryDisk before = cluster.content(left).Durable();
  MemoryClock clock;
  MemoryEntropy entropy(7);
  std::mt19937 draws(1);
  DataDirectoryOptions former{.identity = {kFormer, 0, {left, 0}}, .segment_bytes = 16 << 10};
  DataDirectoryOptions next = former;
  next.identity.cluster = kNew;
  next.former = {kFormer, {"told=yes"}};
  int taken_over = 0;
  int as_before = 0;
  bool ended = true;
  for (int operations = 0; ended; ++operations) {
    for (int again = 0; again < 8; ++again) {
      MemoryDisk disk = before.Durable();
      {
        CrashingFaults faults(operations);
        MemoryFiles files(disk, clock, faults);
        ended = !OpenDataDirectory(files, entropy, next).ok();
        ASSERT_EQ(ended, faults.ended());
      }
      if (again > 0) {
        CrashingFaults faults(static_cast<int>(draws() % 40));
        MemoryFiles files(disk, clock, faults);
        (void)OpenDataDirectory(files, entropy, again % 2 == 0 ? next : former);
      }
      if (again != 1) disk.Crash([&] { return draws() % 3 != 0; });
      DiskFaults none;
      MemoryFiles files(disk, clock, none);
      const auto cluster_id = FindCluster(files);
      ASSERT_TRUE(cluster_id.ok()) << cluster_id.status() << " after " << operations << ", " << again;
      if (again == 1) disk.Crash([] { return false; });
      const auto as_found = OpenDataDirectory(files, entropy, *cluster_id == kNew ? next : former);
      ASSERT_TRUE(as_found.ok()) << as_found.status() << " after " << operations << ", " << again;
      EXPECT_FALSE(as_found->is_taken_over);
      ++(*cluster_id == kNew ? taken_over : as_before);
      const auto data = OpenDataDirectory(files, entropy, next);
      ASSERT_TRUE(data.ok()) << data.status() << " after " << operations << ", " << again;
      EXPECT_EQ(data->is_taken_over, *cluster_id == kFormer);
      EXPECT_EQ(data->stored.log.configuration().configuration.Members(), (NodeSet{{left, 0}}));
      // The log has the leaders' no-op entries, the writes of the keys, and the commands that the conversion appended.
      const auto commands = data->log->Read(1, data->stored.log.last_index());
      ASSERT_TRUE(commands.ok()) << commands.status();
      ASSERT_EQ(commands->size(), 21u) << "after " << operations << ", " << again;
      EXPECT_EQ(commands->at(19).bytes.view(), "k19=19");
      EXPECT_EQ(commands->back().bytes.view(), "told=yes");
    }
  }
  EXPECT_GT(taken_over, 100);
  EXPECT_GT(as_before, 100);
}

}  // namespace
}  // namespace lockstep::runtime
