#include "runtime/node/node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>
#include <vector>

#include "runtime/machine/map_machine.h"
#include "runtime/node/node_internals.h"
#include "runtime/node/node_thread.h"
#include "runtime/posix/folders.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/system_calls.h"
#include "runtime/storage/blobs/file_data_store.h"
#include "tests/support/scratch.h"

namespace lockstep::runtime {
namespace {

constexpr std::chrono::seconds kLong(30);

Configuration Founders(uint32_t count) {
  Configuration configuration;
  for (uint32_t i = 1; i <= count; ++i) configuration.voters.insert({i, 0});
  return configuration;
}

// Nodes of one cluster, each with a folder below the test's.
class NodeTest : public testing::Test {
 protected:
  NodeTest() : root_(testing::TempDir() + "/" + testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(root_);
  }
  ~NodeTest() override {
    for (auto& node : nodes_) node.reset();
    std::filesystem::remove_all(root_);
  }

  NodeOptions OptionsOf(uint32_t number) const {
    NodeOptions options;
    options.driver.machine_thread = false;
    options.driver.apply_commands_max = 1024;
    options.state_check_micros = 0;
    options.log = nullptr;
    options.cluster = 42;
    options.id = {number, 0};
    options.directory = root_ + "/" + std::to_string(number);
    options.listen_address = tests::NewAddress();
    options.founding = Founders(3);
    options.segment_bytes = 1 << 20;
    return options;
  }
  absl::Status Start(uint32_t number, const NodeOptions& options) {
    machines_[number] = make_machine_ ? make_machine_(number) : std::make_unique<MapMachine>();
    auto node = NodeThread::Start(options, *machines_[number], nullptr);
    if (!node.ok()) return node.status();
    nodes_[number] = *std::move(node);
    return absl::OkStatus();
  }
  void Meet() {
    for (uint32_t from = 1; from <= 3; ++from) {
      for (uint32_t to = 1; to <= 3; ++to) {
        if (from == to || nodes_[from] == nullptr || nodes_[to] == nullptr) continue;
        std::string address;
        nodes_[to]->Run([&](Node& node) { address = node.address(); });
        nodes_[from]->Run([&](Node& node) { node.SetAddress({to, 0}, address); });
      }
    }
  }
  void StartAll() {
    for (uint32_t i = 1; i <= 3; ++i) ASSERT_EQ(Start(i, OptionsOf(i)), absl::OkStatus());
    Meet();
  }
  // Proposes wherever it is accepted.
  Answer ProposeSomewhere(const std::string& command) {
    Answer answer;
    for (int i = 0; i < 3000; ++i) {
      for (uint32_t number = 1; number <= 4; ++number) {
        if (nodes_[number] == nullptr) continue;
        answer = nodes_[number]->Propose(command, kLong);
        leader_ = number;
        if (answer.status.code() != absl::StatusCode::kUnavailable) return answer;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return answer;
  }

  // A read is refused as long as nobody has told the node who leads.
  Answer ReadAt(uint32_t number, const std::string& key) {
    Answer answer;
    for (int i = 0; i < 3000; ++i) {
      answer = nodes_[number]->Read(key, ReadLevel::kLinearizable, kLong);
      if (answer.status.ok()) break;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return answer;
  }

  const std::string root_;
  uint32_t leader_ = 0;
  std::function<std::unique_ptr<StateMachine>(uint32_t)> make_machine_;
  std::unique_ptr<StateMachine> machines_[5];
  std::unique_ptr<NodeThread> nodes_[5];
};

TEST_F(NodeTest, BackupStorageThatHangsDoesNotStopTheLoop) {
  struct HangingCalls final : SystemCalls {
    int MkDir(const char* path, mode_t mode) override {
      if (std::string_view(path).ends_with("/remote")) {
        has_ended_in_time = release.get_future().wait_for(std::chrono::seconds(60)) == std::future_status::ready;
      }
      return SystemCalls::MkDir(path, mode);
    }
    std::promise<void> release;
    bool has_ended_in_time = false;
  } calls;
  EventLoop loop(calls);
  MapMachine machine;
  auto node = Node::Start(loop, OptionsOf(1), machine, nullptr).value();
  node->Backup(root_ + "/remote", ReadLevel::kStale, [&loop](const Answer&) { loop.Stop(); });
  loop.RunAfter(0, [&calls] { calls.release.set_value(); });
  loop.Run();
  EXPECT_TRUE(calls.has_ended_in_time);

  Answer unfinished;
  node->Backup(root_ + "/other", ReadLevel::kStale, [&unfinished](const Answer& answer) { unfinished = answer; });
  node.reset();
  EXPECT_EQ(unfinished.reason, effect::Reason::kHalted);
}

TEST_F(NodeTest, FilesOfTwoCopiesAreRefusedUnlessTheNewerIsOnTop) {
  NodeOptions options = OptionsOf(1);
  options.founding = Founders(1);
  const auto copy = [this](const std::string& from, const std::string& to) {
    using enum std::filesystem::copy_options;
    std::filesystem::copy(root_ + "/" + from, root_ + "/" + to, recursive | overwrite_existing);
  };
  for (const std::string age : {"older", "newer"}) {
    ASSERT_EQ(Start(1, options), absl::OkStatus());
    ASSERT_EQ(ProposeSomewhere("a=" + age).status, absl::OkStatus());
    nodes_[1].reset();
    copy("1", age);
  }
  copy("older/log", "1/log");
  EXPECT_EQ(Start(1, options).code(), absl::StatusCode::kFailedPrecondition);
  copy("older", "1");
  EXPECT_EQ(Start(1, options).code(), absl::StatusCode::kFailedPrecondition);
  copy("newer", "1");
  ASSERT_EQ(Start(1, options), absl::OkStatus());
  EXPECT_EQ(ReadAt(1, "a").reply, "newer");
}

// A majority is lost for good: an embedding program says whose files these are, and the node goes on alone.
TEST_F(NodeTest, TheLastOneGoesOnAsANewCluster) {
  StartAll();
  ASSERT_TRUE(ProposeSomewhere("a=1").status.ok());
  const uint32_t left = leader_;
  for (auto& node : nodes_) node.reset();
  NodeOptions options = OptionsOf(left);
  options.former = {.cluster = options.cluster, .commands = {"b=2"}};
  EXPECT_EQ(Start(left, options).code(), absl::StatusCode::kInvalidArgument);
  options.cluster = 43;
  for (int starts = 0; starts < 2; ++starts) {
    ASSERT_EQ(Start(left, options), absl::OkStatus());
    EXPECT_EQ(ReadAt(left, "a").reply, "1");
    EXPECT_EQ(ReadAt(left, "b").reply, "2");
    EXPECT_EQ(nodes_[left]->status().configuration.configuration.Members().size(), 1u);
    nodes_[left].reset();
  }
  // As it was called before, it is refused: it would take the lost ones for members.
  EXPECT_EQ(Start(left, OptionsOf(left)).code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(NodeTest, NoNewClusterBeginsBesideTheFormerMembers) {
  StartAll();
  ASSERT_TRUE(ProposeSomewhere("a=1").status.ok());
  const uint32_t left = leader_;
  nodes_[left].reset();
  NodeOptions options = OptionsOf(left);
  for (uint32_t other = 1; other <= 3; ++other) {
    if (other != left) nodes_[other]->Run([&](Node& node) { options.addresses[{other, 0}] = node.address(); });
  }
  NodeOptions forced = options;
  forced.former = {.cluster = forced.cluster++};
  EXPECT_EQ(Start(left, forced).code(), absl::StatusCode::kFailedPrecondition);
  ASSERT_EQ(Start(left, options), absl::OkStatus());
  for (auto& node : nodes_) node.reset();
  ASSERT_EQ(Start(left, forced), absl::OkStatus());
  EXPECT_EQ(ReadAt(left, "a").reply, "1");
}

TEST_F(NodeTest, ThreeNodesReplicateAndGoOnAfterARestart) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("color=green").status, absl::OkStatus());
  const Answer second = ProposeSomewhere("color=blue");
  ASSERT_EQ(second.status, absl::OkStatus());
  EXPECT_EQ(second.reply, "green");
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(ReadAt(i, "color").reply, "blue");
  const NodeStatus status = nodes_[leader_]->status();
  EXPECT_EQ(status.role, Role::kLeader);
  EXPECT_EQ(status.leader, (NodeId{leader_, 0}));
  EXPECT_EQ(status.applied_index, second.index);
  EXPECT_EQ(status.configuration.configuration, Founders(3));
  EXPECT_TRUE(status.is_new);

  for (auto& node : nodes_) node.reset();
  StartAll();
  ASSERT_EQ(ProposeSomewhere("color=red").reply, "blue");
  EXPECT_FALSE(nodes_[1]->status().is_new);
}

// A map that keeps commands from 10,000 bytes on in a folder of its own.
class MapWithData final : public StateMachine {
 public:
  explicit MapWithData(const std::string& folder)
      : files_(*PosixFiles::Make(loop_, folder, SyncMethod::kThread)), store_(*files_, {"data", 10'000}) {}
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    map_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return map_.Lookup(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return map_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return map_.Restore(source); }
  DataStore* data() override { return &store_; }

 private:
  EventLoop loop_;  // Never run: a data store's calls are made in the node's background.
  std::unique_ptr<PosixFiles> files_;
  FileDataStore store_;
  MapMachine map_;
};

TEST_F(NodeTest, LargeCommandsMayLieOutsideTheLog) {
  make_machine_ = [this](uint32_t number) {
    return std::make_unique<MapWithData>(root_ + "/machine" + std::to_string(number));
  };
  StartAll();
  const std::string large(100'000, 'x');
  ASSERT_EQ(ProposeSomewhere("large=" + large).status, absl::OkStatus());
  ASSERT_EQ(ProposeSomewhere("small=1").status, absl::OkStatus());
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(ReadAt(i, "large").reply, large);
  const auto data_bytes = [this](uint32_t number) {
    uintmax_t bytes = 0;
    const std::string folder = root_ + "/machine" + std::to_string(number) + "/data";
    for (const auto& file : std::filesystem::directory_iterator(folder)) bytes += file.file_size();
    return bytes;
  };
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(data_bytes(i), large.size() + 6);

  for (auto& node : nodes_) node.reset();
  StartAll();
  ASSERT_EQ(ProposeSomewhere("small=2").reply, "1");
  EXPECT_EQ(nodes_[leader_]->Read("large", ReadLevel::kLinearizable, kLong).reply, large);

  // Without it a node does not start.
  nodes_[1].reset();
  std::filesystem::remove_all(root_ + "/machine1/data");
  const absl::Status refused = Start(1, OptionsOf(1));
  EXPECT_EQ(refused.code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(refused.message().find("is gone, but the log refers to it"), std::string::npos) << refused;
}

TEST_F(NodeTest, LeadershipIsHandedOver) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  const uint32_t before = leader_;
  ASSERT_EQ(nodes_[before]->HandOver(kLong).status, absl::OkStatus());
  EXPECT_NE(nodes_[before]->status().role, Role::kLeader);
  ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  EXPECT_NE(leader_, before);
  EXPECT_EQ(nodes_[before]->HandOver(kLong).status, absl::OkStatus()) << "nothing to hand over is fine";
}

TEST_F(NodeTest, AMemberJoinsAndLeaves) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  NodeOptions options = OptionsOf(4);
  options.founding.reset();
  for (uint32_t i = 1; i <= 3; ++i) {
    nodes_[i]->Run([&](Node& node) { options.addresses[{i, 0}] = node.address(); });
  }
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  std::string address;
  nodes_[4]->Run([&](Node& node) { address = node.address(); });
  for (uint32_t i = 1; i <= 3; ++i) nodes_[i]->Run([&](Node& node) { node.SetAddress({4, 0}, address); });
  ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  const ConfigurationChange add{{{ChangeKind::kAddVoter, {4, 0}}}, Transition::kAuto};
  ASSERT_EQ(nodes_[leader_]->ChangeConfiguration(add, kLong).status, absl::OkStatus());
  EXPECT_EQ(ReadAt(4, "a").reply, "2");
  const ConfigurationChange remove{{{ChangeKind::kRemove, {4, 0}}}, Transition::kAuto};
  ASSERT_EQ(nodes_[leader_]->ChangeConfiguration(remove, kLong).status, absl::OkStatus());
  EXPECT_EQ(nodes_[leader_]->status().configuration.configuration, Founders(3));
}

TEST_F(NodeTest, TwoHistoriesGiveAJoiningNodeDifferentIds) {
  NodeOptions first = OptionsOf(1);
  first.founding = Founders(1);
  first.driver.first_election_micros = 10'000;
  NodeOptions second = OptionsOf(2);
  second.founding.reset();
  second.id.incarnation = 7;
  NodeSet ids;
  // Two of these draws may be equal, but not all three.
  for (int history = 0; history < 3; ++history) {
    for (auto& node : nodes_) node.reset();
    std::filesystem::remove_all(root_);
    ASSERT_EQ(Start(1, first), absl::OkStatus());
    ASSERT_EQ(Start(2, second), absl::OkStatus());
    ASSERT_EQ(nodes_[1]->WaitUntilReady(kLong), absl::OkStatus());
    ASSERT_EQ(nodes_[1]->AddMember(second.id, second.listen_address, kLong).status, absl::OkStatus());
    ASSERT_EQ(nodes_[2]->WaitUntilReady(kLong), absl::OkStatus());
    const NodeId id = nodes_[2]->status().id;
    EXPECT_EQ(id.incarnation % 1000, 7U);
    EXPECT_EQ(nodes_[1]->status().configuration.configuration.learners, NodeSet{id});
    ids.insert(id);
  }
  EXPECT_GT(ids.size(), 1U);
  // A repetition finds the member.
  EXPECT_EQ(nodes_[1]->AddMember(second.id, second.listen_address, kLong).status, absl::OkStatus());
  EXPECT_EQ(nodes_[1]->status().configuration.configuration.learners.size(), 1U);
}

TEST_F(NodeTest, AJoiningNodeKeepsTheIdThatItHasDrawn) {
  NodeOptions options = OptionsOf(4);
  options.founding.reset();
  const auto restart = [&] {
    nodes_[4].reset();
    EXPECT_EQ(Start(4, options), absl::OkStatus());
    return nodes_[4] != nullptr ? nodes_[4]->status().id : kNoNode;
  };
  const NodeId drawn = restart();
  ASSERT_NE(drawn, options.id);
  EXPECT_EQ(restart(), drawn);
  // The first start was interrupted after it had created the log.
  nodes_[4].reset();
  ASSERT_TRUE(std::filesystem::remove(options.directory + "/identity"));
  EXPECT_EQ(restart(), drawn);
  options.founding = Founders(4);
  EXPECT_EQ(restart(), drawn);
  options.founding.reset();
  options.id = drawn;
  EXPECT_EQ(restart(), drawn);
  nodes_[4].reset();
  options.id = {4, 1};
  EXPECT_TRUE(absl::IsFailedPrecondition(Start(4, options)));
}

TEST_F(NodeTest, ANodeThatJoinedWithoutDrawingKeepsItsId) {
  StartAll();
  NodeOptions options = OptionsOf(4);
  options.founding.reset();
  options.draws_incarnation = false;
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  const ConfigurationChange add{{{ChangeKind::kAddLearner, options.id}}, Transition::kAuto};
  EXPECT_THAT(std::string(nodes_[leader_]->ChangeConfiguration(add, kLong).status.message()),
              testing::HasSubstr("call SetAddress first"));
  ASSERT_EQ(nodes_[leader_]->AddMember(options.id, options.listen_address, kLong).status, absl::OkStatus());
  nodes_[4].reset();
  options.draws_incarnation = true;
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  EXPECT_EQ(nodes_[4]->status().id, options.id);
  EXPECT_EQ(ReadAt(4, "a").reply, "1");
}

TEST_F(NodeTest, OnlyAProgramsObserverMakesTheLeaseBinding) {
  NodeOptions options = OptionsOf(1);
  options.driver.machine_thread = true;
  options.log = [](LogSeverity, const std::string&) {};
  NodeObserver own;
  for (NodeObserver* const observer : {&own, static_cast<NodeObserver*>(nullptr)}) {
    MapMachine machine;
    NodeThread::Start(options, machine, observer).value()->Run([observer](Node& node) {
      EXPECT_EQ(NodeInternals::GroupOf(node).options().driver.reports_leading, observer != nullptr);
    });
  }
}

TEST_F(NodeTest, ATornWriteIsLogged) {
  NodeOptions options = OptionsOf(1);
  ASSERT_EQ(Start(1, options), absl::OkStatus());
  nodes_[1].reset();
  // The log ends early in its first block, and this is a later sector of an unfinished write.
  std::fstream(options.directory + "/log/" + SegmentName(1), std::ios::in | std::ios::out).seekp(3000).put('x');
  std::atomic<int> lines = 0;
  options.log = [&lines](LogSeverity, const std::string& line) { lines += line.contains("a torn write") ? 1 : 0; };
  ASSERT_EQ(Start(1, options), absl::OkStatus());
  nodes_[1].reset();
  EXPECT_EQ(lines, 1);
}

TEST_F(NodeTest, WhoIsAddedIsReachedAfterRestartsAndHearsOfItsRemoval) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  const NodeId fourth{4, 0};
  const Answer nobody = nodes_[leader_]->AddMember(fourth, "127.0.0.1:1", kLong);
  EXPECT_EQ(nobody.status.code(), absl::StatusCode::kUnavailable) << nobody.status;
  EXPECT_EQ(nodes_[leader_]->AddMember(fourth, "127.0.0.1:97600", kLong).status.code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(nodes_[leader_ % 3 + 1]->AddMember(fourth, "127.0.0.1:1", kLong).reason, effect::Reason::kNotLeader);
  EXPECT_EQ(nodes_[leader_]->status().configuration.configuration, Founders(3));

  NodeOptions options = OptionsOf(4);
  options.founding.reset();
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  nodes_[4]->Run([&](Node& node) { options.listen_address = node.address(); });
  EXPECT_EQ(nodes_[leader_]->Promote(fourth, kLong).status.code(), absl::StatusCode::kFailedPrecondition);
  ASSERT_EQ(nodes_[leader_]->AddMember(fourth, options.listen_address, kLong).status, absl::OkStatus());
  Answer promoted = nodes_[leader_]->Promote(fourth, kLong);
  for (int i = 0; i < 3000 && !promoted.status.ok(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    promoted = nodes_[leader_]->Promote(fourth, kLong);
  }
  ASSERT_EQ(promoted.status, absl::OkStatus());
  EXPECT_TRUE(nodes_[leader_]->status().configuration.configuration.IsVoter(nodes_[4]->status().id));

  // Nobody says again where anybody is.
  std::string listened[5];
  for (uint32_t i = 1; i <= 3; ++i) nodes_[i]->Run([&](Node& node) { listened[i] = node.address(); });
  for (auto& node : nodes_) node.reset();
  for (uint32_t i = 1; i <= 3; ++i) {
    NodeOptions again = OptionsOf(i);
    again.listen_address = listened[i];
    ASSERT_EQ(Start(i, again), absl::OkStatus());
  }
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  EXPECT_EQ(ReadAt(4, "a").reply, "2");

  // It is away when it is removed.
  EXPECT_EQ(nodes_[4]->status().removed, absl::OkStatus());
  nodes_[4].reset();
  ASSERT_EQ(ProposeSomewhere("a=3").status, absl::OkStatus());
  ASSERT_EQ(nodes_[leader_]->RemoveMember(fourth, kLong).status, absl::OkStatus());
  ASSERT_EQ(Start(4, options), absl::OkStatus());
  for (int i = 0; i < 3000 && nodes_[4]->status().removed.ok(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(nodes_[4]->status().removed.code(), absl::StatusCode::kCancelled);
}

// Of three founders one has never started: whether it is the only one that knows what another promised, nobody can say.
TEST_F(NodeTest, FoundersTakePartOnceAllHaveMet) {
  for (uint32_t i = 1; i <= 2; ++i) ASSERT_EQ(Start(i, OptionsOf(i)), absl::OkStatus());
  Meet();
  const Answer early = nodes_[1]->Propose("a=1", kLong);
  EXPECT_EQ(early.status.code(), absl::StatusCode::kUnavailable);
  EXPECT_NE(early.status.message().find("this cluster has not formed yet"), absl::string_view::npos) << early.status;
  NodeStatus status;
  for (int i = 0; i < 3000 && status.awaited != std::vector<NodeId>{{3, 0}}; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    status = nodes_[1]->status();
  }
  EXPECT_EQ(status.awaited, (std::vector<NodeId>{{3, 0}})) << status.founding;
  EXPECT_EQ(status.founding.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(status.term, 0u);
  ASSERT_EQ(Start(3, OptionsOf(3)), absl::OkStatus());
  Meet();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  EXPECT_EQ(nodes_[leader_]->status().founding, absl::OkStatus());
}

// Three members, one down; a write is acknowledged by two; one of these loses its disk and is started as before, with
// the one that was down.
TEST_F(NodeTest, AnEmptyDiskUnderTheOldNameDoesNotVote) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(ReadAt(i, "a").reply, "1");
  nodes_[3].reset();
  ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  for (auto& node : nodes_) node.reset();
  std::filesystem::remove_all(root_ + "/2");
  for (uint32_t i = 2; i <= 3; ++i) ASSERT_EQ(Start(i, OptionsOf(i)), absl::OkStatus());
  Meet();
  NodeStatus status;
  for (int i = 0; i < 3000 && !absl::IsFailedPrecondition(status.founding); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    status = nodes_[2]->status();
  }
  EXPECT_NE(status.founding.message().find("node 3 knows this node with a different disk"), absl::string_view::npos)
      << status.founding;
  EXPECT_NE(nodes_[3]->status().role, Role::kLeader);
  // The one that has the write decides.
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());
  Meet();
  EXPECT_EQ(ProposeSomewhere("a=3").reply, "2");
  EXPECT_EQ(nodes_[2]->status().term, 0u);
}

TEST_F(NodeTest, AnOperatorMayOverruleAndThenMayLoseWrites) {
  NodeOptions options = OptionsOf(1);
  options.unsafe_may_vote_twice = true;
  ASSERT_EQ(Start(1, options), absl::OkStatus());
  EXPECT_EQ(nodes_[1]->status().founding, absl::OkStatus());
  nodes_[1].reset();
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());
  EXPECT_EQ(nodes_[1]->status().founding, absl::OkStatus()) << "a restart waits for nobody";
}

// One that was founded alone, and others that were told it is one of three.
TEST_F(NodeTest, FoundersOfAnotherListFormNoCluster) {
  NodeOptions alone = OptionsOf(1);
  alone.founding = Founders(1);
  ASSERT_EQ(Start(1, alone), absl::OkStatus());
  leader_ = 1;
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  nodes_[1].reset();
  StartAll();
  NodeStatus status;
  for (int i = 0; i < 3000 && !absl::IsFailedPrecondition(status.founding); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    status = nodes_[2]->status();
  }
  EXPECT_NE(status.founding.message().find("node 1 was founded as one of (1), this node as one of (1 2 3)"),
            absl::string_view::npos)
      << status.founding;
  EXPECT_EQ(ReadAt(1, "a").reply, "1");
}

// An operator restores an old backup of one member's folder, and starts everybody anew.
TEST_F(NodeTest, AnOlderCopyOfAFolderIsNoticed) {
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=1").status, absl::OkStatus());
  for (uint32_t i = 1; i <= 3; ++i) EXPECT_EQ(ReadAt(i, "a").reply, "1");
  for (auto& node : nodes_) node.reset();
  std::filesystem::copy(root_ + "/2", root_ + "/old", std::filesystem::copy_options::recursive);
  StartAll();
  ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  while (leader_ == 2) {  // Somebody else has to know what it acknowledged.
    ASSERT_EQ(nodes_[2]->HandOver(kLong).status, absl::OkStatus());
    ASSERT_EQ(ProposeSomewhere("a=2").status, absl::OkStatus());
  }
  EXPECT_EQ(ReadAt(2, "a").reply, "2");
  for (auto& node : nodes_) node.reset();
  std::filesystem::remove_all(root_ + "/2");
  std::filesystem::rename(root_ + "/old", root_ + "/2");
  StartAll();
  absl::Status stopped;
  for (int i = 0; i < 3000 && stopped.ok(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    stopped = nodes_[2]->status().stopped;
  }
  EXPECT_NE(stopped.message().find("these files are an older copy"), absl::string_view::npos) << stopped;
  nodes_[2].reset();
  EXPECT_EQ(ProposeSomewhere("a=3").reply, "2");
  EXPECT_EQ(Start(2, OptionsOf(2)).code(), absl::StatusCode::kDataLoss) << "nor may it try again";
}

TEST_F(NodeTest, OneCallerWaitsNoLongerThanItsTimeAllows) {
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());  // Without the others nothing is decided.
  const Answer answer = nodes_[1]->Read("a", ReadLevel::kLinearizable, std::chrono::milliseconds(20));
  EXPECT_TRUE(answer.status.code() == absl::StatusCode::kUnknown ||
              answer.status.code() == absl::StatusCode::kUnavailable)
      << answer.status;
}

TEST_F(NodeTest, WhoWaitsIsAnsweredWhenTheNodeEnds) {
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());
  int answers = 0;
  for (int i = 0; i < 10; ++i) {
    const absl::Status status = nodes_[1]->Propose("a=1", [&answers](const Answer& answer) {
      EXPECT_FALSE(answer.status.ok());
      ++answers;
    });
    EXPECT_EQ(status, absl::OkStatus());
  }
  nodes_[1].reset();
  EXPECT_EQ(answers, 10);
}

TEST_F(NodeTest, WhatExceedsTheBudgetIsRefused) {
  NodeOptions options = OptionsOf(1);
  options.driver.requests.requests_max = 3;
  options.driver.requests.bytes_max = 1000;
  ASSERT_EQ(Start(1, options), absl::OkStatus());
  nodes_[1]->Run([](Node& node) {
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(node.Propose(std::string(400, 'x'), [](const Answer&) {}).ok());
    EXPECT_EQ(node.Propose(std::string(400, 'x'), [](const Answer&) {}).status().code(),
              absl::StatusCode::kResourceExhausted);
    EXPECT_TRUE(node.Read("x", ReadLevel::kStale, [](const Answer&) {}).ok());
    EXPECT_EQ(node.Read("x", ReadLevel::kStale, [](const Answer&) {}).status().code(),
              absl::StatusCode::kResourceExhausted);
  });
}

TEST_F(NodeTest, OneProcessAtATimeUsesAFolder) {
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());
  const auto lock = LockFolder(root_ + "/1");
  EXPECT_EQ(lock.status().code(), absl::StatusCode::kUnavailable) << lock.status();
  nodes_[1].reset();
  EXPECT_TRUE(LockFolder(root_ + "/1").ok());
}

TEST_F(NodeTest, FilesOfAnotherNodeAreRefused) {
  ASSERT_EQ(Start(1, OptionsOf(1)), absl::OkStatus());
  nodes_[1].reset();
  NodeOptions other = OptionsOf(1);
  other.cluster = 43;
  const absl::Status cluster = Start(1, other);
  EXPECT_EQ(cluster.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(cluster.message().find("cluster 000000000000002a"), absl::string_view::npos) << cluster;
  EXPECT_NE(cluster.message().find(other.directory), absl::string_view::npos) << cluster;
  other = OptionsOf(1);
  other.id.incarnation = 1;
  other.founding.reset();
  const absl::Status life = Start(1, other);
  EXPECT_EQ(life.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(life.message().find("empty folder"), absl::string_view::npos) << life;
}

TEST(NodeOptionsTest, WhatNoNodeCanRunWithIsRefused) {
  NodeOptions options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = "x";
  EXPECT_EQ(ValidateNodeOptions(options), absl::OkStatus());
  const auto refused = [&options](const auto& change, const std::string& word) {
    NodeOptions changed = options;
    change(changed);
    const absl::Status status = ValidateNodeOptions(changed);
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_NE(status.message().find(word), absl::string_view::npos) << status;
  };
  refused([](NodeOptions& o) { o.cluster = 0; }, "`cluster`");
  refused([](NodeOptions& o) { o.id = {}; }, "`id`");
  refused([](NodeOptions& o) { o.directory.clear(); }, "`directory`");
  refused([](NodeOptions& o) { o.driver.heartbeat_micros = 0; }, "heartbeat");
  refused([](NodeOptions& o) { o.driver.election_timeout_micros = 60'000; }, "election_timeout");
  refused([](NodeOptions& o) { o.driver.election_spread_percent = 0; }, "election_spread_percent");
  refused([](NodeOptions& o) { o.driver.core.lease_micros = o.driver.election_timeout_micros; }, "lease_micros");
  refused([](NodeOptions& o) { o.founding = Configuration{}; }, "`founding`");
  refused([](NodeOptions& o) { o.listen_address = "127.0.0.1:97600"; }, "`listen_address`");
  refused([](NodeOptions& o) { o.announced_address = "host:0"; }, "`announced_address`");
  refused([](NodeOptions& o) { o.addresses[{2, 0}] = "host"; }, "`addresses`");
  refused([](NodeOptions& o) { o.id = {7, 0}, o.founding = Founders(3); }, "`founding`");
}

}  // namespace
}  // namespace lockstep::runtime
