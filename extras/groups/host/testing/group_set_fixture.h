// GroupSetFixture runs processes with a GroupSet each, on memory disks and a memory network.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_GROUP_SET_FIXTURE_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_GROUP_SET_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "extras/groups/host/group_set.h"
#include "extras/groups/host/testing/memory_replica_disks.h"
#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {

// The fixture's default factory creates this state machine. The kind "plain" has no sessions, the kind "slow"
// runs on its own thread, and the kind "unknown" is refused.
struct TestReplica final : ReplicaMachine {
  explicit TestReplica(const ReplicaContext& given) : context(given) {}

  StateMachine& machine() override { return context.kind == "plain" ? static_cast<StateMachine&>(own) : sessions; }
  void AdjustOptions(ReplicaOptions& options) override { options.driver.machine_thread = context.kind == "slow"; }

  const ReplicaContext& context;
  MapMachine map;
  ThrowingMachine own{map};
  SessionMachine sessions{own};
};

// SwitchedFaults holds the faults of a process's disks, which a test switches on and off.
struct SwitchedFaults final : DiskFaults {
  absl::Status OnWrite(const std::string& /*path*/, uint64_t /*offset*/, size_t /*bytes*/) override { return writes; }
  absl::Status OnSync(const std::string& /*path*/) override { return syncs; }
  absl::Status OnNames(const std::string& /*path*/) override { return names; }
  int64_t DelayMicros() override { return delay_micros; }
  uint64_t capacity_bytes() override { return capacity; }

  absl::Status writes;
  absl::Status syncs;
  absl::Status names;
  int64_t delay_micros = 200;
  uint64_t capacity = UINT64_MAX;
};

// ProcessDisks holds a process's disks, which survive restarts of the process.
struct ProcessDisks {
  MemoryDisk log;
  MemoryDisk data;
};

// GroupSetProcess simulates a process from its start until it ends. Destroying it simulates a crash.
struct GroupSetProcess {
  GroupSetProcess(MemoryClock& clock, MemoryNetwork& network, ProcessDisks& devices, uint32_t number)
      : files(devices.log, clock, faults),
        disks(devices.log, devices.data, clock, faults),
        host(network, clock, std::to_string(number)) {}

  SwitchedFaults faults;
  MemoryFiles files;
  MemoryReplicaDisks disks;
  MemoryHost host;
  std::unique_ptr<GroupSet> set;
};

class GroupSetFixture : public testing::Test {
 protected:
  GroupSetFixture();

  // Starts or restarts a process with `options_`, `factory_` and `hooks_`. It knows the addresses of processes 1 to 3.
  absl::Status TryStart(uint32_t number, uint32_t incarnation = 0);
  void Start(uint32_t number) { ASSERT_EQ(TryStart(number), absl::OkStatus()); }
  void StartAll(uint32_t count = 3);
  // Ends a process and discards all that its disks have not synced.
  void LosePower(uint32_t number);

  GroupSet& At(uint32_t number) { return *processes_.at(number)->set; }
  GroupSetProcess& ProcessAt(uint32_t number) { return *processes_.at(number); }
  // Requires: the default factory has created the replica's state machine.
  TestReplica& MachineAt(uint32_t number, GroupId group) {
    return static_cast<TestReplica&>(*At(number).FindMachine(group));
  }

  // Creates the groups from `first` to `last` on processes 1 to 3, and waits until each has a leader that serves.
  void CreateGroups(GroupId first, GroupId last, const std::string& kind = "map");
  // Returns the number of the running process that leads `group` in the highest term, or 0 if there is none.
  uint32_t LeaderOf(GroupId group);
  // Waits until `group` has a leader that has committed an entry, and returns its process.
  uint32_t AwaitLeader(GroupId group);
  void MakeLeader(GroupId group, uint32_t number);

  // Calls `ask` with a callback, and returns the result that the callback gets.
  template <typename Result>
  Result Await(const std::function<void(std::function<void(Result)>)>& ask) {
    const auto result = std::make_shared<std::optional<Result>>();
    ask([result](Result given) { result->emplace(std::move(given)); });
    EXPECT_FALSE(result->has_value()) << "It was answered within the call.";
    clock_.RunUntil([&result] { return result->has_value(); });
    return result->has_value() ? **result : Result{absl::DeadlineExceededError("no answer")};
  }
  absl::StatusOr<NodeId> Create(uint32_t at, GroupId group, const std::string& kind, const Configuration& founders);
  absl::StatusOr<NodeId> AddReplica(uint32_t at, GroupId group, const std::string& kind = "map");
  absl::Status RemoveReplica(uint32_t at, GroupId group, Removal removal = Removal::kIfNotVoter);
  absl::Status Destroy(uint32_t at, GroupId group);
  // These methods send their request to the group's leader.
  Answer Propose(GroupId group, const std::string& command);
  Answer Read(GroupId group, const std::string& query);
  absl::Status RemoveMember(GroupId group, NodeId replica);
  // Creates a replica on process `at`, adds it to the group and promotes it. Returns its id.
  NodeId Join(uint32_t at, GroupId group, const std::string& kind = "map");

  GroupSetOptions options_;
  MachineFactory factory_;
  GroupSetHooks hooks_;
  const Configuration founders_ = FoundersOn({Id(1), Id(2), Id(3)});
  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  IsolatingLinks links_;
  MemoryNetwork network_{links_};
  std::map<uint32_t, ProcessDisks> disks_;
  std::map<uint32_t, std::unique_ptr<GroupSetProcess>> processes_;

 private:
  Answer AskLeader(GroupId group, const std::function<absl::Status(Group&, const AnswerDone&)>& ask);
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TESTING_GROUP_SET_FIXTURE_H_
