// Tests nodes whose state machines keep their state on disk.
#include <gtest/gtest.h>

#include <algorithm>

#include "runtime/driver/testing/memory_cluster.h"
#include "runtime/group/save_snapshot.h"
#include "runtime/machine/file_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/memory/memory_entropy.h"

namespace lockstep::runtime {
namespace {

// Probe is a state machine that records the calls that it receives.
class Probe final : public StateMachine {
 public:
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (const Command& command : commands) {
      applied.push_back(command.index);
      if (reads_first && command.index > fetched) ++unread;
    }
    map.Apply(commands, replies);
  }
  std::function<void()> Prefetch(std::span<const Command> commands) override {
    if (!reads_first) return nullptr;
    return [this, last = commands.back().index] { fetched = last; };
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return map.Lookup(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return map.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override {
    ++restored;
    return map.Restore(source);
  }
  MapMachine map;
  std::vector<Index> applied;
  int restored = 0;
  bool reads_first = false;
  Index fetched = 0;  // Holds the log index of the last command that was prefetched.
  int unread = 0;     // Counts the commands applied without a prefetch.
};

// FullMachine fails a number of restores as if the disk were full.
class FullMachine final : public StateMachine, private DurableMachine {
 public:
  FullMachine(Files& files, StateMachine& inner, int& refusals) : inner_(files, "state", inner), refusals_(refusals) {}
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return inner_.Lookup(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return inner_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return inner_.Restore(source); }
  DurableMachine* durable() override { return this; }

 private:
  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override { return inner_.durable()->Open(notes); }
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override {
    return inner_.durable()->Commit(last, notes);
  }
  std::function<absl::Status()> Sync() override { return inner_.durable()->Sync(); }
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override {
    if (refusals_ > 0 && refusals_-- > 0) return absl::ResourceExhaustedError("no space left");
    return inner_.durable()->Restore(last, notes, source);
  }

  FileMachine inner_;
  int& refusals_;
};

// StallingMachine is a state machine that takes checkpoints. If `stall` is kAfterCopy, its DurableMachine::Commit calls
// fail after the next checkpoint, as if the disk were full.
class StallingMachine final : public ForwardingMachine, private DurableMachine {
 public:
  enum class Stall { kNo, kAfterCopy, kYes };

  explicit StallingMachine(std::unique_ptr<StateMachine> inner) : ForwardingMachine(*inner), owned_(std::move(inner)) {}
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
  std::unique_ptr<SnapshotSource> Freeze() override { return inner_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return inner_.Restore(source); }
  DurableMachine* durable() override { return this; }

  Stall stall = Stall::kNo;

 private:
  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override { return inner_.durable()->Open(notes); }
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override {
    return stall == Stall::kYes ? absl::ResourceExhaustedError("no space left") : inner_.durable()->Commit(last, notes);
  }
  std::function<absl::Status()> Sync() override { return inner_.durable()->Sync(); }
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override {
    return inner_.durable()->Restore(last, notes, source);
  }
  std::string checkpoint_form() const override { return inner_.durable()->checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override {
    if (stall == Stall::kAfterCopy) stall = Stall::kYes;
    return inner_.durable()->Copy();
  }
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override {
    return inner_.durable()->RestoreFiles(last, files, notes);
  }

  const std::unique_ptr<StateMachine> owned_;
};

class DurableTest : public testing::Test {
 protected:
  // Creates a cluster of `founders` nodes. Those in `in_memory` keep their state in memory, and the others on disk.
  void Make(uint32_t founders, std::set<uint32_t> in_memory = {}, ClusterId id = 42, uint32_t chunk_bytes = 1 << 20) {
    cluster = std::make_unique<MemoryCluster>(founders);
    cluster->id = id;
    cluster->options.core.snapshot_chunk_bytes = chunk_bytes;
    cluster->options.core.snapshot_interval_entries = 10;
    in_memory_ = std::move(in_memory);
    cluster->make_machine = [this](Files& files) -> std::unique_ptr<StateMachine> {
      auto probe = std::make_unique<Probe>();
      made_ = probe.get();
      if (in_memory_.contains(starting_)) return probe;
      inner_.push_back(std::move(probe));
      if (starting_ == full_) return std::make_unique<FullMachine>(files, *inner_.back(), refusals_);
      auto machine = std::make_unique<FileMachine>(files, "state", *inner_.back());
      if (may_stall_) return std::make_unique<StallingMachine>(std::move(machine));
      return machine;
    };
    for (uint32_t number = 1; number <= founders; ++number) ASSERT_TRUE(Start(number).ok());
  }
  ~DurableTest() override { cluster.reset(); }
  absl::Status Start(uint32_t number) {
    starting_ = number;
    absl::Status status = cluster->Start(number);
    probes[number] = made_;
    return status;
  }
  uint32_t Put(int count, const std::string& value = "v") {
    const uint32_t leader = cluster->AwaitLeader();
    for (int i = 0; i < count; ++i) {
      const Answer answer = cluster->Propose(leader, "k" + std::to_string(i) + "=" + value);
      EXPECT_TRUE(answer.status.ok()) << answer.status;
    }
    return leader;
  }
  bool HasImage(uint32_t number) {
    const std::vector<std::string> paths = cluster->content(number).Paths();
    return std::any_of(paths.begin(), paths.end(), [](const auto& path) { return path.starts_with("snapshots/"); });
  }
  void ExpectAllEqual() {
    ASSERT_TRUE(cluster->AwaitAllApplied());
    for (const auto& [number, probe] : probes) EXPECT_EQ(probe->map.map(), probes.begin()->second->map.map());
  }

  std::unique_ptr<MemoryCluster> cluster;
  std::map<uint32_t, Probe*> probes;
  uint32_t full_ = 0;  // This is the number of the node whose snapshot restores fail with a full disk.
  bool may_stall_ = false;
  int refusals_ = 0;
  std::set<uint32_t> in_memory_;

 private:
  std::vector<std::unique_ptr<Probe>> inner_;
  Probe* made_ = nullptr;
  uint32_t starting_ = 0;
};

TEST_F(DurableTest, RestartResumesFromTheStateOnDisk) {
  Make(1);
  Put(5);
  const auto map = probes[1]->map.map();
  const Index last = probes[1]->applied.back();
  cluster->Stop(1);
  ASSERT_TRUE(Start(1).ok());
  EXPECT_EQ(probes[1]->map.map(), map);
  EXPECT_EQ(cluster->driver(1).state().applied_index, last);
  Put(1, "w");
  EXPECT_EQ(probes[1]->applied.size(), 1u);  // No earlier command is applied again.
  EXPECT_GT(probes[1]->applied[0], last);
}

TEST_F(DurableTest, EntriesLostInAPowerFailureAreReapplied) {
  Make(1);
  Put(25);
  const auto map = probes[1]->map.map();
  cluster->LosePower(1);
  ASSERT_TRUE(Start(1).ok());
  const Index from = cluster->driver(1).state().applied_index;
  EXPECT_GE(from, cluster->driver(1).state().log.base_index());
  Put(0);
  ASSERT_TRUE(cluster->AwaitAllApplied());
  EXPECT_EQ(probes[1]->map.map(), map);
  EXPECT_GT(probes[1]->applied.size(), 0u);
  EXPECT_GT(probes[1]->applied.front(), from);
  EXPECT_TRUE(std::is_sorted(probes[1]->applied.begin(), probes[1]->applied.end(), std::less_equal<>()));
}

TEST_F(DurableTest, TheLogIsCompactedAndNoImageWritten) {
  Make(1);
  Put(35);
  cluster->clock().Advance(1'000'000);
  EXPECT_GE(cluster->driver(1).state().log.base_index(), 20u);
  EXPECT_FALSE(HasImage(1));
}

// State transfer works for every combination of in-memory and on-disk members.
TEST_F(DurableTest, MembersInMemoryAndOnDiskGiveEachOtherTheirStates) {
  for (const std::set<uint32_t>& in_memory : {std::set<uint32_t>{}, {1}, {2}, {3}, {1, 2}, {2, 3}}) {
    Make(3, in_memory);
    const uint32_t leader = Put(5);
    const uint32_t behind = leader % 3 + 1;
    cluster->cut_off.insert(behind);
    Put(35, "w");
    cluster->clock().Advance(1'000'000);
    cluster->cut_off.clear();
    ExpectAllEqual();
    EXPECT_GE(probes[behind]->restored, 1);
    // The snapshot image is obsolete once the on-disk state is newer.
    Put(45, "x");
    cluster->clock().Advance(3'000'000);
    Put(15, "y");
    cluster->clock().Advance(1'000'000);
    for (uint32_t number = 1; number <= 3; ++number) EXPECT_EQ(HasImage(number), in_memory.contains(number)) << number;
    cluster.reset();
    probes.clear();
  }
}

TEST_F(DurableTest, AnIdleNodeIsHealthyAgainOnceItCanWriteItsSnapshot) {
  Make(1, /*in_memory=*/{1});
  Put(3);
  cluster->disk(1).sync_fails = true;
  cluster->disk(1).sync_fails_in = "snapshots";
  cluster->driver(1).TakeSnapshot();
  cluster->clock().Advance(30'000'000);
  EXPECT_FALSE(cluster->driver(1).storage().ok());
  cluster->disk(1).sync_fails = false;
  cluster->clock().Advance(30'000'000);
  EXPECT_EQ(cluster->driver(1).storage(), absl::OkStatus());
}

TEST_F(DurableTest, ALeaderThatCannotWriteAFollowersSnapshotHandsOver) {
  Make(3, /*in_memory=*/{3});
  cluster->Stop(3);
  const uint32_t leader = Put(35);
  ASSERT_GT(cluster->driver(leader).state().log.base_index(), 0U);
  cluster->disk(leader).sync_fails = true;
  cluster->disk(leader).sync_fails_in = "snapshots";
  ASSERT_TRUE(Start(3).ok());
  cluster->clock().Advance(10'000'000);
  EXPECT_NE(cluster->AwaitLeader(), leader);
  ExpectAllEqual();
}

// The restarted leader needs a lagging follower for a majority, and has no newer state than the on-disk state that it
// started with. It must send that state to the follower.
TEST_F(DurableTest, RestartedLeaderSendsItsState) {
  Make(3);
  const uint32_t leader = Put(1);
  const uint32_t behind = leader % 3 + 1, third = behind % 3 + 1;
  cluster->cut_off.insert(behind);
  Put(35, "w");
  ASSERT_TRUE(cluster->clock().RunUntil(
      [&] { return cluster->driver(third).state().applied_index == cluster->driver(leader).state().applied_index; }));
  cluster->Stop(third);
  cluster->Stop(leader);
  probes.erase(third);
  cluster->cut_off.clear();
  ASSERT_TRUE(Start(leader).ok());
  EXPECT_EQ(Put(1, "x"), leader);
  ExpectAllEqual();
  EXPECT_FALSE(HasImage(leader)) << "a member that says nothing keeps nobody from getting the files";
}

TEST_F(DurableTest, AnOldCopyOfTheStateIsNeverServed) {
  Make(1);
  Put(5);
  cluster->Stop(1);
  MemoryDisk& disk = cluster->content(1);
  std::map<std::string, std::string> old;
  for (const std::string& path : disk.Paths()) {
    if (path.starts_with("state/")) old[path] = disk.Content(path);
  }
  ASSERT_FALSE(old.empty());
  ASSERT_TRUE(Start(1).ok());
  Put(35, "w");
  cluster->clock().Advance(1'000'000);
  cluster->Stop(1);
  for (const std::string& path : disk.Paths()) {
    if (path.starts_with("state/")) disk.Remove(path);
  }
  for (const auto& [path, content] : old) disk.SetContent(path, content);
  const absl::Status refused = Start(1);
  EXPECT_EQ(refused.code(), absl::StatusCode::kDataLoss) << refused;
  EXPECT_NE(refused.message().find("which the log does not have"), std::string::npos) << refused;
}

TEST_F(DurableTest, TheStateOfAnotherClusterIsRefused) {
  // Both clusters apply the same number of commands in the same term, so their states have the same log position.
  std::map<std::string, std::string> foreign;
  for (const ClusterId id : {7, 42}) {
    Make(1, {}, id);
    Put(5, std::to_string(id));
    cluster->Stop(1);
    MemoryDisk& disk = cluster->content(1);
    for (const std::string& path : disk.Paths()) {
      if (!path.starts_with("state/")) continue;
      if (id == 7) foreign[path] = disk.Content(path);
      disk.Remove(path);
    }
  }
  MemoryDisk& disk = cluster->content(1);
  for (const auto& [path, content] : foreign) disk.SetContent(path, content);
  const absl::Status refused = Start(1);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition) << refused;
  EXPECT_NE(refused.message().find("belongs to cluster 7,"), std::string::npos) << refused;
  for (const auto& [path, content] : foreign) EXPECT_EQ(disk.Content(path), content);
}

// A follower restarts with an in-memory state machine while it receives a snapshot, and no client writes afterwards.
// The pause varies, so that the leader sends its snapshot either before or after it learns of the switch.
TEST_F(DurableTest, ANodeThatSwitchesToMemoryDuringATransferCatchesUp) {
  for (const int64_t pause_micros : {0, 60'000, 110'000, 160'000, 3'000'000}) {
    for (const uint32_t chunk_bytes : {100, 1 << 20}) {
      Make(3, {}, 42, chunk_bytes);
      const uint32_t behind = Put(5) % 3 + 1;
      cluster->cut_off.insert(behind);
      Put(35, "w");
      cluster->clock().Advance(1'000'000);
      cluster->cut_off.clear();
      ASSERT_TRUE(cluster->clock().RunUntil([&] { return cluster->messages["InstallSnapshot"] > 0; }));
      cluster->Stop(behind);
      cluster->clock().Advance(pause_micros);
      in_memory_.insert(behind);
      ASSERT_TRUE(Start(behind).ok());
      ExpectAllEqual();
      EXPECT_TRUE(cluster->driver(behind).stopped().ok()) << cluster->driver(behind).stopped();
      cluster.reset();
      probes.clear();
    }
  }
}

// The third member is down, so the leader can commit nothing until the follower has an image of the very state that it
// has just offered as a checkpoint.
TEST_F(DurableTest, ANodeThatSwitchesToMemoryCatchesUpWhileItIsNeededForAMajority) {
  for (const int64_t pause_micros : {0, 60'000, 160'000}) {
    for (const uint32_t chunk_bytes : {100, 1 << 20}) {
      Make(3, {}, 42, chunk_bytes);
      const uint32_t behind = Put(5) % 3 + 1, third = behind % 3 + 1;
      cluster->cut_off.insert(behind);
      Put(35, "w");
      cluster->clock().Advance(1'000'000);
      cluster->cut_off.clear();
      ASSERT_TRUE(cluster->clock().RunUntil([&] { return cluster->messages["InstallSnapshot"] > 0; }));
      cluster->Stop(behind);
      cluster->Stop(third);
      probes.erase(third);
      cluster->clock().Advance(pause_micros);
      in_memory_.insert(behind);
      ASSERT_TRUE(Start(behind).ok());
      cluster->clock().Advance(3'000'000);
      ASSERT_EQ(probes[behind]->map.map().size(), 35u);
      Put(1, "x");
      ExpectAllEqual();
      cluster.reset();
      probes.clear();
    }
  }
}

TEST_F(DurableTest, AFullDiskMakesTheStateWait) {
  Make(1);
  Put(5);
  cluster->clock().Advance(1'000'000);
  cluster->disk(1).capacity = cluster->content(1).used_bytes();
  std::optional<Answer> answer;
  ASSERT_TRUE(cluster->driver(1).Propose(SharedBytes("a=1"), [&](Answer told) { answer = std::move(told); }).ok());
  cluster->clock().Advance(1'000'000);
  EXPECT_EQ(cluster->driver(1).storage().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_LT(cluster->driver(1).state().applied_index, cluster->driver(1).state().log.last_index());
  EXPECT_TRUE(cluster->driver(1).stopped().ok());
  cluster->disk(1).capacity = UINT64_MAX;
  Put(1, "w");
  EXPECT_TRUE(cluster->driver(1).storage().ok());
  ASSERT_TRUE(cluster->AwaitAllApplied());
}

// Its log has room, so it would go on committing entries, and answer none of them.
TEST_F(DurableTest, ALeaderThatCannotSaveItsStateHandsOver) {
  may_stall_ = true;
  Make(3);
  const uint32_t leader = Put(1);
  static_cast<StallingMachine&>(cluster->state_machine(leader)).stall = StallingMachine::Stall::kYes;
  ASSERT_TRUE(cluster->driver(leader).Propose(SharedBytes("a=1"), [](const Answer&) {}).ok());
  cluster->clock().Advance(10'000'000);
  EXPECT_NE(Put(1, "w"), leader);
}

TEST_F(DurableTest, AFullDiskMakesTheStateOfASnapshotWait) {
  full_ = 3;
  Make(3);
  Put(5);
  cluster->cut_off.insert(3);
  Put(35, "w");
  cluster->clock().Advance(1'000'000);
  refusals_ = 5;
  cluster->cut_off.clear();
  ASSERT_TRUE(cluster->clock().RunUntil([&] { return refusals_ == 2; }));
  EXPECT_EQ(cluster->driver(3).storage().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(cluster->driver(3).stopped().ok()) << cluster->driver(3).stopped();
  ExpectAllEqual();
  EXPECT_EQ(refusals_, 0);
  EXPECT_TRUE(cluster->driver(3).storage().ok());
}

TEST_F(DurableTest, ASnapshotThatEndsDuringAnInstallationDoesNotMoveTheLogBack) {
  Make(3);
  const uint32_t follower = Put(5) % 3 + 1;
  ExpectAllEqual();
  cluster->cut_off = {follower};
  Put(35, "w");
  cluster->cut_off.clear();
  const State& state = cluster->driver(follower).state();
  ASSERT_TRUE(cluster->clock().RunUntil([&] { return state.incoming.has_value() && state.incoming->installing; }));
  cluster->driver(follower).TakeSnapshot();
  ASSERT_TRUE(cluster->clock().RunUntil([&] { return state.log.base_index() > 0; }));
  ASSERT_TRUE(state.incoming.has_value()) << "The follower's own snapshot must end first.";
  Put(1, "x");
  ExpectAllEqual();
  cluster->LosePower(follower);
  ASSERT_EQ(Start(follower), absl::OkStatus());
  ExpectAllEqual();
}

// A finished checkpoint becomes the node's snapshot only once the state machine is idle. By then the node may be
// installing a newer snapshot, which the checkpoint must not replace.
TEST_F(DurableTest, AFormerLeadersCheckpointDoesNotReplaceTheSnapshotThatItInstalls) {
  may_stall_ = true;
  Make(3);
  const uint32_t leader = Put(5);
  cluster->cut_off = {leader % 3 + 1};
  ASSERT_EQ(Put(35, "w"), leader);

  // The follower reconnects and needs a checkpoint from the leader. While the leader's slow disk writes that
  // checkpoint, the leader applies a command, and its state machine stalls.
  auto& machine = dynamic_cast<StallingMachine&>(cluster->state_machine(leader));
  machine.stall = StallingMachine::Stall::kAfterCopy;
  cluster->disk(leader).delay = 5000;
  cluster->cut_off.clear();
  for (int i = 0; i < 2000 && cluster->driver(leader).storage().ok(); ++i) {
    ASSERT_TRUE(cluster->driver(leader).Propose(SharedBytes("a=1"), [](const Answer&) {}).ok());
    cluster->clock().Advance(1000);
  }
  ASSERT_FALSE(cluster->driver(leader).storage().ok());

  cluster->cut_off = {leader};
  ASSERT_NE(Put(35, "x"), leader);
  cluster->cut_off.clear();
  cluster->clock().Advance(3'000'000);
  ASSERT_TRUE(HasImage(leader)) << "it has received a snapshot";
  machine.stall = StallingMachine::Stall::kNo;
  cluster->clock().Advance(3'000'000);
  ASSERT_EQ(cluster->driver(leader).stopped(), absl::OkStatus());
  ExpectAllEqual();
}

TEST_F(DurableTest, AShortRefusalOfACommitCausesAShortDelay) {
  may_stall_ = true;
  Make(1);
  Put(1);
  auto& machine = dynamic_cast<StallingMachine&>(cluster->state_machine(1));
  machine.stall = StallingMachine::Stall::kYes;
  ASSERT_TRUE(cluster->driver(1).Propose(SharedBytes("a=1"), [](const Answer&) {}).ok());
  ASSERT_TRUE(cluster->clock().RunUntil([&] { return !cluster->driver(1).storage().ok(); }));
  cluster->clock().Advance(2000);
  machine.stall = StallingMachine::Stall::kNo;
  cluster->clock().Advance(4000);
  EXPECT_EQ(cluster->driver(1).storage(), absl::OkStatus());
}

TEST_F(DurableTest, CommandsArePrefetchedBeforeApply) {
  Make(3);
  Put(1);
  for (const auto& [number, probe] : probes) probe->reads_first = true;
  Put(20);
  ASSERT_TRUE(cluster->AwaitAllApplied());
  for (const auto& [number, probe] : probes) {
    EXPECT_GE(probe->fetched, probe->applied.back());
    EXPECT_EQ(probe->unread, 0);
  }
}

TEST_F(DurableTest, InMemoryMachineStartsFromASavedState) {
  Make(1);
  Put(35);
  const auto map = probes[1]->map.map();
  cluster->Stop(1);
  MemoryDisk& disk = cluster->content(1);
  for (int times = 0; times < 3; ++times) {
    for (const std::string& path : disk.Paths()) {
      const std::string content = disk.Content(path);
      if (times == 2 && path.starts_with("snapshots/")) disk.SetContent(path, content.substr(0, content.size() - 1));
    }
    ClusterDisk faults;
    MemoryFiles files(disk, cluster->clock(), faults);
    MemoryEntropy entropy(1);
    Probe probe;
    FileMachine machine(files, "state", probe);
    const absl::Status saved =
        SaveSnapshot(files, entropy, {.identity = {cluster->id, 0, {1, 0}}, .segment_bytes = 16 << 10}, machine);
    ASSERT_TRUE(saved.ok()) << saved;
  }
  for (const std::string& path : disk.Paths()) {
    if (path.starts_with("state/")) disk.Remove(path);
  }
  cluster->make_machine = nullptr;
  ASSERT_TRUE(cluster->Start(1).ok());
  ASSERT_NE(cluster->AwaitLeader(), 0u);
  ASSERT_TRUE(cluster->AwaitAllApplied());
  EXPECT_EQ(cluster->machine(1).map(), map);
}

}  // namespace
}  // namespace lockstep::runtime
