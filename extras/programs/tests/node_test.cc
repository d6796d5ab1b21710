// These programs run nodes with state machines of their own, and clients of those.
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "extras/programs/tests/manual.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/disk.h"
#include "lockstep/groups.h"

namespace lockstep {
namespace {

namespace this_process = kv::this_process;
using namespace std::chrono_literals;
using sim::Deployment;
using sim::Fuzz;
using sim::FuzzResult;
using sim::Passes;
using sim::Require;
using testing::AllOf;
using testing::HasSubstr;

// A Counter answers each command with the number of commands so far. `before_apply` may wait.
class Counter : public StateMachine {
 public:
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    before_apply();
    for (size_t i = 0; i < commands.size(); ++i) replies.push_back(std::to_string(++count_));
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return std::to_string(count_); }
  std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(std::to_string(count_)); }
  absl::Status Restore(SnapshotSource& source) override {
    const auto text = ReadToEnd(source);
    if (text.ok()) count_ = std::stoll(*text);
    if (text.ok()) after_restore();
    return text.status();
  }

  std::function<void()> before_apply = [] {};
  std::function<void()> after_restore = [] {};

 private:
  int64_t count_ = 0;
};

struct DiskCounter final : StateMachine {
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (size_t i = 0; i < commands.size(); ++i) {
      replies.push_back(std::to_string(std::stoll(count()) + 1));
      tables->Put(0, "count", replies.back());
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return count(); }
  std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(count()); }
  absl::Status Restore(SnapshotSource& source) override { return tables->Load(source); }
  DurableMachine* durable() override { return tables.get(); }
  std::string count() const {
    std::string value;
    return tables->Get(0, "count", value) ? value : "0";
  }

  std::unique_ptr<DiskTables> tables;
};

std::string NameOf(uint32_t number) { return "node-" + std::to_string(number); }

NodeOptions OptionsOf(uint32_t number, uint32_t founders) {
  NodeOptions options;
  options.cluster = 7;
  options.id = {number, 0};
  options.directory = "/var/counter";
  options.listen_address = NameOf(number) + ":7000";
  options.driver.election_timeout_micros = 250'000;
  if (number <= founders) options.founding.emplace();
  for (uint32_t founder = 1; founder <= founders; ++founder) {
    if (options.founding.has_value()) options.founding->voters.insert({founder, 0});
    options.addresses[{founder, 0}] = NameOf(founder) + ":7000";
  }
  return options;
}

// Returns the report on a run without faults whose one process must finish `work`.
std::string FailureOf(const std::function<void(Deployment&)>& work) {
  const auto deploy = [&](Deployment& run) {
    run.DisableRandomFaults();
    bool& is_done = run.Make<bool>(false);
    run.AddProcess("node-1", [&] {
      work(run);
      is_done = true;
      return 0;
    });
    run.Eventually("Finishes", [&is_done] { return Require(is_done, "the process has not finished"); });
  };
  return Fuzz(deploy, {.seeds = 3, .jobs = 1}).failure;
}

void Expect(Deployment& run, bool holds, const std::string& what) {
  if (!holds) run.Fail("Expectation", what);
}

std::unique_ptr<NodeThread> StartAlone(StateMachine& machine, const NodeOptions& options = OptionsOf(1, 1)) {
  auto node = NodeThread::Start(options, machine, nullptr).value();
  if (const absl::Status ready = node->WaitUntilReady(5s); !ready.ok()) throw std::runtime_error(ready.ToString());
  return node;
}

TEST(NodeTest, CatchesAMasterWithoutItsFencingToken) {
  const FuzzResult unfenced = Fuzz([](Deployment& run) { DeployMasters(run, false); }, {.seeds = 200, .jobs = 1});
  ASSERT_THAT(unfenced.failure, HasSubstr("NothingIsOverwritten"));
  const uint64_t seeds = std::max<uint64_t>(unfenced.seeds + 1, 50);
  EXPECT_THAT(Fuzz([](Deployment& run) { DeployMasters(run, true); }, {.seeds = seeds, .jobs = 1}), Passes());
}

// Counts holds what the clients of a Counter have been told.
struct Counts {
  std::set<int64_t> taken;
  bool has_served = false;
};

int Serve(uint32_t number, StateMachine& counter) {
  SessionMachine machine(counter);
  NodeOptions options = OptionsOf(number, 3);
  options.driver.machine_thread = number != 3;
  Master observer;
  observer.take_over = [](Term) {};
  const auto node = NodeThread::Start(options, machine, &observer);
  if (!node.ok() || !(*node)->ServeClients(NameOf(number) + ":8000").ok()) return 1;
  this_process::WaitForStop();
  (*node)->HandOver(1s);
  return 1;
}

int RunCounter(uint32_t number, const std::function<void()>& restored) {
  Counter counter;
  counter.after_restore = restored;
  return Serve(number, counter);
}

int RunDiskCounter(uint32_t number, const std::function<void()>& restored) {
  DiskCounter counter;
  const auto load = [&](SnapshotSource& source) {
    const auto text = ReadToEnd(source);
    if (text.ok()) counter.tables->Put(0, "count", *text);
    restored();
    return text.status();
  };
  auto tables = DiskTables::Make({.folder = "/var/counter/state",
                                  .tables = {{"counts"}},
                                  .load = load,
                                  .replaced = number == 1 ? nullptr : restored});
  if (!tables.ok()) return 1;
  counter.tables = *std::move(tables);
  return Serve(number, counter);
}

int TakeCounts(Deployment& run, Counts& counts) {
  Client client({"node-1:8000", "node-2:8000", "node-3:8000"}, {.default_timeout = 2s});
  for (; !this_process::IsStopRequested(); this_process::Sleep(1ms * this_process::Random(200))) {
    const int64_t highest = counts.taken.empty() ? 0 : *counts.taken.rbegin();
    const bool is_calm = run.have_faults_ended();
    if (const Answer read = client.Read(""); read.ok())
      Expect(run, std::stoll(read.reply) >= highest, "a read is stale");
    const Answer taken = client.ProposeAsync("take").get();
    if (taken.ok()) Expect(run, counts.taken.insert(std::stoll(taken.reply)).second, "a count was taken twice");
    counts.has_served = counts.has_served || (taken.ok() && is_calm);
  }
  return 1;
}

void DeployCounters(Deployment& run, int (*main)(uint32_t number, const std::function<void()>& restored)) {
  const auto restored = run.Sometimes("ASnapshotIsRestored");
  auto& counts = run.Make<Counts>();
  for (uint32_t number = 1; number <= 3; ++number)
    run.AddProcess(NameOf(number), [=] { return main(number, restored); });
  for (const char* name : {"a", "b"}) run.AddProcess(name, [&] { return TakeCounts(run, counts); });
  run.Eventually("Serves", [&counts] { return Require(counts.has_served, "no count was taken"); });
}

TEST(NodeTest, ClientsSeeOneCounter) {
  EXPECT_THAT(Fuzz([](Deployment& run) { DeployCounters(run, RunCounter); }, {.seeds = 40, .jobs = 1}), Passes());
}

TEST(NodeTest, ClientsSeeOneCounterOnDisk) {
  EXPECT_THAT(Fuzz([](Deployment& run) { DeployCounters(run, RunDiskCounter); }, {.seeds = 20, .jobs = 1}), Passes());
}

TEST(NodeTest, ChecksTheStepsOfRaft) {
  // Each node believes that it has founded the cluster alone, so both lead in the first term.
  const auto deploy = [](Deployment& run) {
    for (uint32_t number = 1; number <= 2; ++number) {
      run.AddProcess(NameOf(number), [number] {
        NodeOptions options = OptionsOf(number, 0);
        options.founding.emplace().voters = {options.id};
        Counter counter;
        const auto node = NodeThread::Start(options, counter, nullptr);
        if (node.ok()) this_process::WaitForStop();
        return 1;
      });
    }
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 3, .jobs = 1}).failure, HasSubstr("group 1: "));
}

TEST(NodeTest, ScriptedFaultsStrikeANode) {
  const auto deploy = [](Deployment& run) {
    run.DisableRandomFaults();
    int& starts = run.Make<int>(0);
    bool& is_done = run.Make<bool>(false);
    run.AddProcess("node-1", [&] {
      Counter counter;
      if (++starts == 1) {
        run.faults().FillDisk("node-1", 1s);
        Expect(run, !NodeThread::Start(OptionsOf(1, 1), counter, nullptr).ok(), "a node was created on a full disk");
        this_process::Sleep(2s);
      }
      const auto node = StartAlone(counter);
      Expect(run, node->Propose("", 1s).reply == std::to_string(starts), "the crash has lost a command");
      if (starts == 1) run.faults().Crash("node-1");
      run.faults().StallDisk("node-1", 2s);
      Expect(run, absl::IsUnknown(node->Propose("", 1s).status), "a stalled disk has stored a command");
      is_done = starts == 2;
      return 0;
    });
    run.Eventually("Finishes", [&is_done] { return Require(is_done, "the process has not finished"); });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 5, .jobs = 1}), Passes());
}

TEST(NodeTest, AMajorityServesWhileAKilledNodeIsKeptDown) {
  const auto without = [](const std::vector<uint32_t>& numbers) {
    const auto deploy = [&numbers](Deployment& run) {
      run.DisableRandomFaults();
      for (uint32_t number = 1; number <= 3; ++number)
        run.AddProcess(NameOf(number), [number] { return RunCounter(number, [] {}); });
      auto& counts = run.Make<Counts>();
      run.AddProcess("a", [&] { return TakeCounts(run, counts); });
      run.At(3s, [&] {
        for (const uint32_t number : numbers) {
          run.faults().KeepDown(NameOf(number), sim::FaultScript::kForever);
          run.faults().Kill(NameOf(number));
        }
      });
      run.Eventually("Serves", [&counts] { return Require(counts.has_served, "no count was taken"); });
    };
    return Fuzz(deploy, {.seeds = 3, .jobs = 1}).failure;
  };
  EXPECT_EQ(without({1}), "");
  EXPECT_THAT(without({1, 2}), AllOf(HasSubstr("FAILED: Serves"), HasSubstr("[node-2] the process is killed")));
}

TEST(NodeTest, AShutdownThatWaitsForTheStateMachineShowsBothThreads) {
  const auto deploy = [](Deployment& run) {
    run.DisableRandomFaults();
    run.AddProcess("node-1", [] {
      Counter counter;
      counter.before_apply = [] { this_process::Sleep(24h); };
      const auto node = StartAlone(counter);
      node->Propose("", 1s);
      return this_process::WaitForStop() ? 0 : 1;
    });
    run.At(8s, [&run] { run.faults().Stop("node-1"); });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 1, .jobs = 1}).failure,
              AllOf(HasSubstr("FAILED: ShutdownFinishesProp"), HasSubstr("Counter::Apply"), HasSubstr("~NodeThread")));
}

TEST(NodeTest, AReportShowsTheCommandThatTheViolationNames) {
  const auto work = [](Deployment& run) {
    Counter counter;
    SessionMachine machine(counter);
    const auto node = StartAlone(machine);
    Expect(run, node->ServeClients("node-1:8000").ok(), "the node serves no clients");
    Client client({"node-1:8000"}, {});
    node->Propose("create /files/4", 1s);
    for (int file = 0; file < 100; ++file) client.Propose("remove /files/" + std::to_string(file));
    run.Fail("Planted", "/files/4 is missing");
  };
  EXPECT_THAT(FailureOf(work), AllOf(HasSubstr("'create /files/4'"), HasSubstr("'remove /files/4'"),
                                     testing::Not(HasSubstr("/files/40"))));
}

TEST(NodeTest, AWaitingStateMachineHoldsUpOnlyItsOwnThread) {
  const auto work = [](Deployment& run) {
    this_process::Mutex mutex;
    Counter counter;
    counter.before_apply = [&mutex] { const std::lock_guard lock(mutex); };
    const auto node = StartAlone(counter);
    std::unique_lock lock(mutex);
    auto answer = node->ProposeAsync("", 5s);
    const auto begin = this_process::Now();
    Expect(run, answer.wait_for(1s) == std::future_status::timeout, "Apply has not waited");
    Expect(run, this_process::Now() - begin >= 1s, "the wait has taken no virtual time");
    const NodeStatus status = node->status();
    Expect(run, status.commit_index > status.applied_index, "the node has not committed meanwhile");
    lock.unlock();
    Expect(run, answer.wait_for(1s) == std::future_status::ready && answer.get().reply == "1", "no answer came");
  };
  EXPECT_EQ(FailureOf(work), "");
}

TEST(NodeTest, CallbacksFollowTheRulesOfProduction) {
  const auto work = [](Deployment& run) {
    Counter counter;
    auto node = StartAlone(counter);
    std::promise<absl::Status> blocked;
    const auto done = [&](const NodeAnswer&) {
      const absl::Status status = node->Propose("", 1s).status;
      node.reset();
      blocked.set_value(status);
    };
    Expect(run, node->Propose("add", done).ok(), "the command was refused");
    Expect(run, absl::IsFailedPrecondition(blocked.get_future().get()), "a callback has waited for its node");
    Counter restarted;
    Expect(run, StartAlone(restarted)->Propose("", 1s).reply == "2", "the directory was not released");
  };
  EXPECT_EQ(FailureOf(work), "");
}

TEST(NodeTest, ANodeRunsOnTheProgramsOwnLoop) {
  const auto work = [](Deployment& run) {
    EventLoop loop;
    Counter counter;
    const auto node = Node::Start(loop, OptionsOf(1, 1), counter, nullptr).value();
    std::string reply;
    const auto done = [&](const NodeAnswer& answer) {
      reply = answer.reply;
      loop.Stop();
    };
    loop.RunAfter(2'000'000, [&] { node->Propose("add", done).IgnoreError(); });
    loop.Run();
    Expect(run, reply == "1", "the command was not applied");
  };
  EXPECT_EQ(FailureOf(work), "");
}

TEST(NodeTest, RestoresABackupAndAddsAMember) {
  const auto work = [](Deployment& run) {
    Counter original;
    const auto node = StartAlone(original);
    node->Propose("", 1s);
    Expect(run, node->Backup("backups/first", ReadLevel::kLinearizable, 5s).ok(), "the backup has failed");
    Expect(run, this_process::files::Read("backups/first/backup").ok(), "the program cannot see the backup");
    Expect(run, absl::IsAlreadyExists(node->Backup("backups/first", ReadLevel::kStale, 5s).status), "overwritten");

    NodeOptions first = OptionsOf(1, 1), second = OptionsOf(200, 0);
    first.cluster = second.cluster = 8;
    first.directory = "restored";
    first.listen_address = "node-1:7001";
    second.directory = "joined";
    Counter restored, joined;
    Expect(run, RestoreBackup("backups/first", first, restored).ok(), "the restore has failed");
    const std::string repeated = RestoreBackup("backups/first", first, restored).ToString();
    Expect(run, repeated.find("it had finished: start the node") != std::string::npos, repeated);
    const auto leader = StartAlone(restored, first);
    const auto learner = NodeThread::Start(second, joined, nullptr).value();
    Expect(run, leader->AddMember(second.id, second.listen_address, 5s).ok(), "the member was not added");
    Expect(run, learner->WaitUntilReady(10s).ok(), "the member has not caught up");
    Expect(run, learner->Read("", ReadLevel::kLinearizable, 5s).reply == "1", "the member lacks the backup's state");
  };
  EXPECT_EQ(FailureOf(work), "");
}

TEST(NodeTest, CatchesReplicasThatDiverge) {
  struct Noisy final : Counter {
    void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
      Counter::Apply(commands, replies);
      replies.back() += std::to_string(this_process::Random(1000));
    }
  };
  // No node restarts, and the first command comes after the comparisons of the start.
  const auto deploy = [](Deployment& run) {
    run.DisableRandomFaults();
    run.At(8s, [] {});
    for (uint32_t number = 1; number <= 3; ++number) {
      run.AddProcess(NameOf(number), [number] {
        Noisy noisy;
        return Serve(number, noisy);
      });
    }
    run.AddProcess("a", [] {
      this_process::Sleep(4s);
      Client client({"node-1:8000", "node-2:8000", "node-3:8000"}, {});
      client.Propose("take");
      return this_process::WaitForStop() ? 0 : 1;
    });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 1, .jobs = 1}).failure,
              AllOf(HasSubstr("FAILED: StatesAgreeProp"), HasSubstr("check that Apply is deterministic")));
}

TEST(NodeTest, CatchesARestoreThatReadsOnlyOnce) {
  static const std::string kState(200, 'x');
  struct Hasty final : Counter {
    std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(kState); }
    absl::Status Restore(SnapshotSource& source) override {
      state = source.Read(1 << 20).value();
      return absl::OkStatus();
    }

    std::string state = kState;
  };
  const auto work = [](Deployment& run) {
    NodeOptions options = OptionsOf(1, 1);
    options.driver.core.snapshot_interval_entries = 10;
    Hasty first, second;
    auto node = StartAlone(first, options);
    for (int i = 0; i < 100; ++i) node->Propose("", 1s);
    node.reset();
    node = StartAlone(second, options);
    Expect(run, second.state == kState, "a part of the state is missing");
  };
  EXPECT_THAT(FailureOf(work), HasSubstr("a part of the state is missing"));
}

TEST(NodeTest, AClientOfAFormerClusterBlamesTheMemberThatAnswers) {
  const auto work = [](Deployment& run) {
    Client client({"node-1:8000", "node-2:8000"}, {.default_timeout = 5s});
    for (const bool is_recovered : {false, true}) {
      NodeOptions options = OptionsOf(1, 1);
      if (is_recovered) options.former = FormerCluster{options.cluster++, {}};
      Counter counter;
      SessionMachine machine(counter);
      const auto node = StartAlone(machine, options);
      Expect(run, node->ServeClients("node-1:8000").ok(), "the node serves no clients");
      const Answer answer = client.Propose("");
      const std::string why = answer.why.ToString();
      Expect(run, is_recovered ? why.find("node-1:8000 belongs to another") != std::string::npos : answer.ok(), why);
    }
  };
  EXPECT_EQ(FailureOf(work), "");
}

TEST(NodeTest, NamesMisuse) {
  const auto reads_the_clock = [](Deployment&) {
    Counter counter;
    counter.before_apply = [] { std::chrono::steady_clock::now(); };
    StartAlone(counter)->Propose("", 1s);
  };
  EXPECT_THAT(FailureOf(reads_the_clock), AllOf(HasSubstr("node-1 reads the real clock"), HasSubstr("Counter::Apply")));
  const auto repeats_an_id = [](Deployment&) {
    Counter first, second;
    NodeOptions other = OptionsOf(1, 1);
    other.directory = "other";
    const auto node = StartAlone(first);
    NodeThread::Start(other, second, nullptr).IgnoreError();
  };
  EXPECT_THAT(FailureOf(repeats_an_id), HasSubstr("Give each node its own `id`"));
  const auto restores_twice = [](Deployment&) {
    Counter original;
    StartAlone(original)->Backup("backup", ReadLevel::kLinearizable, 5s);
    for (const char* directory : {"first", "second"}) {
      NodeOptions options = OptionsOf(1, 1);
      options.cluster = 8;
      options.directory = directory;
      Counter restored;
      if (RestoreBackup("backup", options, restored).ok()) StartAlone(restored, options);
    }
  };
  EXPECT_THAT(FailureOf(restores_twice), HasSubstr("Give each restore a new `cluster`"));
  const auto keeps_a_node = [](Deployment& run) {
    auto& node = run.Make<std::unique_ptr<NodeThread>>();
    node = StartAlone(run.Make<Counter>());
    run.At(5s, [&node] { node->status(); });
  };
  EXPECT_THAT(FailureOf(keeps_a_node), HasSubstr("uses a node or a client outside the process"));
}

TEST(NodeTest, TakesTheBlameForWhatItLacks) {
  const auto lacks = [](const std::string& feature) {
    return AllOf(HasSubstr("simulator lacks " + feature), HasSubstr("no fault of your program"));
  };
  const TlsFiles tls{"node.crt", "node.key", "ca.crt"};
  const auto starts_with_tls = [&tls](Deployment&) {
    Counter counter;
    NodeOptions options = OptionsOf(1, 1);
    options.tls = tls;
    StartAlone(counter, options);
  };
  EXPECT_THAT(FailureOf(starts_with_tls), lacks("TLS"));
  EXPECT_THAT(FailureOf([&tls](Deployment&) { Client({"node-1:8000"}, {.tls = tls}); }), lacks("TLS"));
  EXPECT_THAT(FailureOf([](Deployment&) { EventLoop().Watch(0, 1, nullptr); }), lacks("EventLoop::Watch"));
  const auto hosts_groups = [](Deployment&) {
    MultiNodeOptions options;
    options.cluster = 7;
    options.id = {1, 0};
    options.directory = "groups";
    const auto make = [](const ReplicaContext&) { return std::make_unique<ReplicaWithSessions<Counter>>(); };
    MultiNode::Start(options, make).IgnoreError();
  };
  EXPECT_THAT(FailureOf(hosts_groups), lacks("MultiNode"));
}

}  // namespace
}  // namespace lockstep
