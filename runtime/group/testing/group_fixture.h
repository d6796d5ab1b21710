// GroupFixture runs complete Raft groups on in-memory files and an in-memory network.
#ifndef LOCKSTEP_RUNTIME_GROUP_TESTING_GROUP_FIXTURE_H_
#define LOCKSTEP_RUNTIME_GROUP_TESTING_GROUP_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/group/group.h"
#include "runtime/machine/file_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::runtime {

inline constexpr int64_t kSecond = 1'000'000;

inline NodeId Id(uint32_t number) { return {number, 0}; }
inline std::string AddressOf(uint32_t number) { return std::to_string(number) + ":1"; }

class IsolatingLinks final : public LinkFaults {
 public:
  std::optional<int64_t> DelayMicros(const std::string& from, const std::string& to) override {
    if (isolated.contains(from) || isolated.contains(to)) return std::nullopt;
    return delay_micros;
  }
  int64_t BreakMicros(const std::string& /*host*/) override { return 1000; }
  int64_t TransferMicros(const std::string& /*from*/, const std::string& /*to*/, size_t bytes) override {
    if (bytes > 100'000) ++large_writes;
    return micros_per_byte * static_cast<int64_t>(bytes);
  }
  size_t SocketBufferBytes() override { return socket_buffer_bytes; }

  std::set<std::string> isolated;
  int64_t delay_micros = 100;
  int64_t micros_per_byte = 0;
  size_t socket_buffer_bytes = 0;
  int large_writes = 0;
};

// This scheduler holds its due tasks back between Hang and Resume, like a thread that is stuck.
class HangingScheduler final : public Scheduler {
 public:
  explicit HangingScheduler(Scheduler& inner) : inner_(inner) {}

  TaskId RunAfter(int64_t delay_micros, Task task) override {
    return inner_.RunAfter(delay_micros, [this, task = std::move(task)] { hangs_ ? held_.push_back(task) : task(); });
  }
  void Cancel(TaskId id) override { inner_.Cancel(id); }
  void Hang() { hangs_ = true; }
  void Resume() {
    hangs_ = false;
    for (const Task& task : std::exchange(held_, {})) task();
  }

 private:
  Scheduler& inner_;
  bool hangs_ = false;
  std::vector<Task> held_;
};

// This state machine wraps another one. It records the commands, and throws for the command or query "throw".
class ThrowingMachine final : public ForwardingMachine {
 public:
  struct Applied {
    std::string bytes;
    int64_t log_millis = 0;
    uint32_t cluster_version = 0;
  };
  using ForwardingMachine::ForwardingMachine;

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (const Command& command : commands) {
      if (command.bytes == "throw") throw std::out_of_range("no such job");
      applied[command.index] = {std::string(command.bytes), command.log_millis, command.cluster_version};
      if (command.bytes != "no reply") inner_.Apply({&command, 1}, replies);
    }
  }
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    has_missed_ = loads_needed > 0;
    if (has_missed_) return 0;
    Apply(commands, replies);
    return commands.size();
  }
  std::function<void()> Prefetch(std::span<const Command>) override {
    if (!has_missed_) return nullptr;
    return [this] { --loads_needed; };
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    if (query == "throw") throw std::out_of_range("no such queue");
    return inner_.Lookup(query);
  }
  std::unique_ptr<SnapshotSource> Freeze() override {
    if (throws_in_freeze) throw std::runtime_error("cannot freeze");
    return inner_.Freeze();
  }

  std::map<Index, Applied> applied;
  bool throws_in_freeze = false;
  int loads_needed = 0;  // ApplySome applies nothing until the work of Prefetch has run this often.

 private:
  bool has_missed_ = false;
};

// MachineSetup determines which state machine a node gets the next time that it starts.
struct MachineSetup {
  bool has_sessions = false;
  bool is_on_disk = false;
  uint16_t version = 0;
};

// A GroupProcess simulates a node's process from one start until it stops.
struct GroupProcess final : NodeObserver {
  GroupProcess(MemoryClock& clock, MemoryNetwork& network, MemoryDisk& disk, uint32_t number, const MachineSetup& setup)
      : machine_thread(clock),
        files(disk, clock, faults),
        machine_files(disk, machine_thread, faults),
        host(network, clock, std::to_string(number)),
        on_disk(files, "state", own),
        inner(setup.is_on_disk ? static_cast<StateMachine&>(on_disk) : own),
        sessions(inner, setup.version),
        machine(setup.has_sessions ? sessions : inner) {}

  void OnRemoved(const absl::Status& /*why*/) override { ++removal_notices; }
  void OnStopped(const absl::Status& why) override { stopped = why; }
  void OnMachineStalled(const absl::Status& status) override { stalls.push_back(!status.ok()); }
  void OnDiverged(NodeId node, const absl::Status& /*why*/) override { diverged.push_back(node); }
  void OnLeading(Term /*term*/) override { leads = true; }
  void OnSteppingDown(Term /*term*/) override { leads = false; }

  DiskFaults faults;
  HangingScheduler machine_thread;
  MemoryFiles files;
  MemoryFiles machine_files;
  MemoryHost host;
  MapMachine map;
  ThrowingMachine own{map};
  FileMachine on_disk;
  StateMachine& inner;
  SessionMachine sessions;
  StateMachine& machine;
  int removal_notices = 0;
  absl::Status stopped;
  std::vector<bool> stalls;
  std::vector<NodeId> diverged;
  bool leads = false;
  std::unique_ptr<Group> group;
};

class GroupFixture : public testing::Test {
 protected:
  GroupFixture() {
    options_.cluster = 42;
    options_.segment_bytes = 16 << 10;
  }

  // Starts or restarts a node with `options_` and `setup_`. Nodes 1 to 3 form the initial configuration.
  absl::Status TryStart(uint32_t number, const std::string& address = "") {
    GroupOptions options = options_;
    options.id = Id(number);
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
    auto process = std::make_unique<GroupProcess>(clock_, network_, disks_[number], number, setup_);
    auto group = Group::Open({clock_, clock_, entropy_, process->files, &process->machine}, options);
    if (!group.ok()) return group.status();
    process->group = *std::move(group);
    absl::Status status =
        process->group->Start({process->host, process->machine, process.get(), &process->machine_files});
    if (status.ok()) processes_[number] = std::move(process);
    return status;
  }
  void Start(uint32_t number, const std::string& address = "") {
    ASSERT_EQ(TryStart(number, address), absl::OkStatus());
  }

  Group& At(uint32_t number) { return *processes_.at(number)->group; }
  GroupProcess& ProcessOf(uint32_t number) { return *processes_.at(number); }

  // Starts the three initial members, and returns when node 1 is the leader.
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

  // Calls `ask` with a callback, and returns the answer that the callback gets.
  Answer AwaitAnswer(const std::function<void(const AnswerDone&)>& ask) {
    const auto answer = std::make_shared<std::optional<Answer>>();
    ask([answer](const Answer& given) { *answer = given; });
    EXPECT_FALSE(answer->has_value()) << "It was answered within the call.";
    clock_.RunUntil([&answer] { return answer->has_value(); });
    return answer->value_or(Answer{.status = absl::InternalError("no answer")});
  }
  absl::Status Await(const std::function<void(const AnswerDone&)>& ask) { return AwaitAnswer(ask).status; }
  // Works like AwaitAnswer, but for a request that can be refused at once.
  Answer AwaitRequest(const std::function<absl::StatusOr<RequestId>(const AnswerDone&)>& ask) {
    return AwaitAnswer([&](const AnswerDone& done) {
      if (const auto id = ask(done); !id.ok()) clock_.RunAfter(0, [done, id] { done({.status = id.status()}); });
    });
  }

  absl::Status Add(uint32_t leader, uint32_t node, const std::string& address) {
    return Await([&](const AnswerDone& done) { At(leader).AddMember(Id(node), address, done); });
  }
  absl::Status Remove(uint32_t leader, uint32_t node) {
    return Await([&](const AnswerDone& done) { At(leader).Remove(Id(node), done); });
  }
  Answer Propose(uint32_t at, const std::string& command) {
    return AwaitRequest([&](const AnswerDone& done) { return At(at).Propose(SharedBytes(command), done); });
  }
  absl::Status Put(uint32_t at) { return Propose(at, "k=v").status; }
  Answer Read(uint32_t at, const std::string& query, ReadLevel level = ReadLevel::kLinearizable) {
    return AwaitRequest([&](const AnswerDone& done) { return At(at).Read(query, level, done); });
  }

  GroupOptions options_;
  MachineSetup setup_;
  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  IsolatingLinks links_;
  MemoryNetwork network_{links_};
  std::map<uint32_t, MemoryDisk> disks_;
  std::map<uint32_t, std::unique_ptr<GroupProcess>> processes_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_TESTING_GROUP_FIXTURE_H_
