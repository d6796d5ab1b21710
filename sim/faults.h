// Every fault that the simulator can inject, in one table: its name, whom it strikes, how often, and what it does.
//
// A scenario gives each fault a rate; the name selects it on the command line (`--faults=crash,loss`) and
// heads its row in the table of a campaign. What a rate is a rate of, the table says.
#ifndef LOCKSTEP_SIM_FAULTS_H_
#define LOCKSTEP_SIM_FAULTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace lockstep::sim {

// X(enumerator, name as in --faults=, group, the servers that know it, lowest rate, highest rate, what it does).
// Rates are drawn between the two, in parts per million of what the description ends in.
#define LOCKSTEP_FAULTS(X)                                                                                             \
  /* Per message. */                                                                                                   \
  X(Loss, "loss", Network, All, 1'000, 250'000,                                                                        \
    "a message is lost; per message, or an eighth of that where the loss breaks a connection")                         \
  X(Delay, "delay", Network, All, 1'000, 200'000, "a message arrives very late; per message")                          \
  X(Duplicate, "duplicate", Network, BareCores, 2'000, 300'000, "a message arrives twice; per message")                \
  X(LateDuplicate, "late-duplicate", Network, BareCores, 1'000, 150'000,                                               \
    "a copy arrives long after, or after the next leader change; per message")                                         \
  X(Reorder, "reorder", Network, BareCores, 5'000, 500'000,                                                            \
    "a message overtakes earlier ones of its link; per message")                                                       \
  /* Of the network, from time to time; each is healed after a while. */                                               \
  X(Partition, "partition", Network, All, 20'000, 400'000, "the network splits in two; per interval")                  \
  X(OneWay, "one-way", Network, All, 20'000, 400'000, "messages pass in one direction only; per interval")             \
  X(Partial, "partial", Network, All, 20'000, 400'000,                                                                 \
    "two nodes cannot reach each other, all others can; per interval")                                                 \
  X(Flapping, "flapping", Network, All, 20'000, 300'000,                                                               \
    "a link or a node's links go up and down quickly; per interval")                                                   \
  X(IsolateLeader, "isolate-leader", Network, All, 20'000, 500'000,                                                    \
    "a leader is cut off, wholly or one way; per interval")                                                            \
  X(Bridge, "bridge", Network, All, 20'000, 300'000, "everyone reaches a majority, nobody the same one; per interval") \
  X(FewFollowers, "few-followers", Network, All, 20'000, 500'000,                                                      \
    "what a leader appends reaches a minority, then it fails; per interval")                                           \
  /* Of processes. */                                                                                                  \
  X(Crash, "crash", Processes, All, 20'000, 500'000, "a process crashes and restarts; per interval")                   \
  X(CrashAtCut, "crash-at-cut", Processes, BareCores, 20, 3'000,                                                       \
    "a process crashes between two effects of a step; per step with effects")                                          \
  X(CrashLeader, "crash-leader", Processes, All, 20'000, 400'000,                                                      \
    "a leader crashes and restarts; per interval")                                                                     \
  X(CrashAll, "crash-all", Processes, All, 10'000, 200'000, "a majority crashes at once and restarts; per interval")   \
  X(Pause, "pause", Processes, All, 20'000, 400'000,                                                                   \
    "a process stands still and wakes up without noticing; per interval")                                              \
  /* Of disks. */                                                                                                      \
  X(LoseUnsynced, "lose-unsynced", Disks, All, 300'000, 1'000'000, "a crash loses unsynced writes; per crash")         \
  X(TornWrite, "torn-write", Disks, All, 200'000, 1'000'000,                                                           \
    "an unsynced write is partly stored; per such write")                                                              \
  X(WriteReorder, "write-reorder", Disks, BareCores, 2'000, 200'000,                                                   \
    "a write completes long after later ones; per write")                                                              \
  X(SlowDisk, "slow-disk", Disks, All, 30'000, 500'000, "a disk is slow for a while; per interval")                    \
  X(WriteFailure, "write-failure", Disks, All, 500, 50'000, "a write fails; per write")                                \
  X(DiskFull, "disk-full", Disks, All, 10'000, 200'000, "every write of a node fails for a while; per interval")       \
  X(SnapshotFailure, "snapshot-failure", Disks, All, 20'000, 400'000,                                                  \
    "taking, storing or installing a snapshot fails; per operation")                                                   \
  X(LoadFailure, "load-failure", Disks, BareCores, 20'000, 400'000, "entries cannot be loaded for sending; per load")  \
  X(Wipe, "wipe", Disks, All, 10'000, 200'000, "a server loses its disk and returns as a new node; per interval")      \
  /* Of clocks. */                                                                                                     \
  X(ClockDrift, "clock-drift", Clocks, All, 500'000, 1'000'000, "a clock runs fast or slow; per node")                 \
  X(ClockJump, "clock-jump", Clocks, All, 50'000, 800'000, "a clock jumps within its error bound; per interval")       \
  /* What users and operators do at bad moments. */                                                                    \
  X(Membership, "membership", Users, All, 20'000, 600'000, "an operator changes the members; per interval")            \
  X(Transfer, "transfer", Users, All, 20'000, 500'000, "an operator moves the leadership; per interval")               \
  X(Cancel, "cancel", Users, All, 50'000, 500'000, "a request is withdrawn; per request that times out")               \
  X(Snapshot, "snapshot", Processes, All, 50'000, 800'000, "a host takes a snapshot unasked; per interval")            \
  X(SlowApply, "slow-apply", Processes, All, 20'000, 400'000, "a state machine is slow for a while; per interval")     \
  X(Unreachable, "unreachable", Network, BareCores, 50'000, 1'000'000,                                                 \
    "a sender is told that a peer is unreachable; per lost message")                                                   \
  X(EarlyTimeout, "early-timeout", Clocks, BareCores, 20'000, 500'000, "a timer fires early; per interval")            \
  /* Of whole nodes only: their connections, processes, disks. */                                                      \
  X(HalfOpen, "half-open", Network, WholeNodes, 50'000, 1'000'000,                                                     \
    "one side of a broken connection does not notice for long; per break")                                             \
  X(SplitRead, "split-read", Network, WholeNodes, 20'000, 500'000,                                                     \
    "a connection delivers a message in several pieces; per arrival")                                                  \
  X(CrashAtFile, "crash-at-file", Processes, WholeNodes, 20, 3'000,                                                    \
    "a process crashes during a file operation; per operation")                                                        \
  X(SyncFailure, "sync-failure", Disks, WholeNodes, 10'000, 300'000,                                                   \
    "a disk fails to sync, and goes on failing for a while; per interval")                                             \
  X(DiskStall, "disk-stall", Disks, All, 10'000, 300'000,                                                              \
    "a disk answers nothing for long, its process goes on; per interval")                                              \
  X(DamagedRead, "damaged-read", Disks, WholeNodes, 100, 20'000,                                                       \
    "a read gives a flipped bit, the disk has the right one; per read")                                                \
  X(DamagedBlock, "damaged-block", Disks, WholeNodes, 10'000, 200'000,                                                 \
    "a block on a disk is damaged for good; per interval")                                                             \
  X(MisdirectedBlock, "misdirected-block", Disks, WholeNodes, 10'000, 200'000,                                         \
    "a block on a disk holds what belongs elsewhere; per interval")                                                    \
  X(LostFile, "lost-file", Disks, WholeNodes, 10'000, 200'000,                                                         \
    "a stopped node's file or folder is gone; per interval")                                                           \
  X(WrongName, "wrong-name", Users, WholeNodes, 20'000, 400'000,                                                       \
    "a node is started on the files of another node; per restart")                                                     \
  X(EmptiedDisk, "emptied-disk", Disks, WholeNodes, 10'000, 200'000,                                                   \
    "a founder loses its disk and is started again by its old command line; per interval")                             \
  X(PauseWithin, "pause-within", Processes, WholeNodes, 20, 3'000,                                                     \
    "a process stands still between any two calls of one task, also within its state machine; per call")               \
  X(WrongAddress, "wrong-address", Users, WholeNodes, 20'000, 400'000,                                                 \
    "an operator gives the address of another cluster's node; per interval")                                           \
  X(Suspend, "suspend", Processes, WholeNodes, 20'000, 400'000,                                                        \
    "a machine is frozen together with its monotonic clock, or a client sleeps; per interval")                         \
  /* Of whole servers (Stack::kMember): operators, directories and clients. */                                         \
  X(CrashAtStartup, "crash-at-startup", Processes, Members, 50'000, 700'000,                                           \
    "a process crashes at a file operation of its start or of a restore; per start")                                   \
  X(Shutdown, "shutdown", Users, Members, 20'000, 400'000,                                                             \
    "an operator stops a member cleanly and starts it; per interval")                                                  \
  X(EngineSwitch, "engine-switch", Users, Members, 20'000, 500'000,                                                    \
    "an operator restarts a member with the other storage engine; per interval")                                       \
  X(VersionChange, "version-change", Users, Members, 20'000, 400'000,                                                  \
    "members begin on an older release, and an operator upgrades one; per interval")                                   \
  X(Restore, "restore", Users, Members, 10'000, 200'000,                                                               \
    "a backup is restored as a new cluster while old members run; per interval")                                       \
  X(ForceNewCluster, "force-new-cluster", Users, Members, 10'000, 200'000,                                             \
    "a member is started with --force-new-cluster while the others run; per interval")                                 \
  X(TruncatedFile, "truncated-file", Disks, Members, 10'000, 300'000,                                                  \
    "a member is started with a truncated file, which is then put back; per interval")                                 \
  X(StatFailure, "stat-failure", Disks, Members, 20'000, 400'000, "a start cannot examine a path; per start")          \
  X(OlderCopy, "older-copy", Users, Members, 10'000, 200'000,                                                          \
    "a member is started on an older copy of its directory; per interval")                                             \
  X(ForeignCopy, "foreign-copy", Users, Members, 10'000, 200'000,                                                      \
    "a member is started with a part of another cluster's directory; per interval")                                    \
  X(AuthChange, "auth-change", Users, Members, 50'000, 600'000,                                                        \
    "an administrator enables authentication, or changes a permission; per interval")                                  \
  X(StalledClient, "stalled-client", Users, Members, 10'000, 200'000,                                                  \
    "a client sends requests and reads no responses; per interval")                                                    \
  /* Of programs that embed a node with their own state machine (Stack::kFull). */                                     \
  X(ApplyStall, "apply-stall", Processes, Embedders, 20'000, 300'000,                                                  \
    "a state machine's thread hangs for long; per interval")                                                           \
  X(MachineException, "machine-exception", Processes, Embedders, 1'000, 30'000, "Apply or Lookup throws; per call")    \
  X(Divergence, "divergence", Processes, Embedders, 20'000, 300'000,                                                   \
    "states are compared, and a replica may show another one; per interval")                                           \
  X(Upgrade, "upgrade", Users, Embedders, 50'000, 500'000,                                                             \
    "nodes begin on an older release, and an operator upgrades one; per interval")                                     \
  X(Backup, "backup", Users, Embedders, 10'000, 100'000, "an operator takes a backup and restores it; per interval")   \
  X(ClientRestart, "client-restart", Users, Embedders, 20'000, 300'000,                                                \
    "a client is closed and replaced; per interval")                                                                   \
  /* Of processes that host many groups (Stack::kMulti). */                                                            \
  X(CrashAtCleanup, "crash-at-cleanup", Processes, Groups, 5'000, 150'000,                                             \
    "a process crashes while it rewrites its log, removes a replica or collects packs; per file operation of these")   \
  X(GroupChange, "group-change", Users, Groups, 50'000, 600'000,                                                       \
    "an operator creates or destroys a group; per interval")                                                           \
  X(ReusedId, "reused-id", Users, Groups, 50'000, 600'000,                                                             \
    "an operator reuses the number of a destroyed group or the id of a removed replica; per interval")                 \
  /* In member and multi, this fault replaces the operator and the clients with those of sim/careless. */              \
  X(CarelessOperator, "careless-operator", Users, Members, 300'000, 1'000'000,                                         \
    "an operator takes any single action, and in the end follows the product's advice; per opportunity")

enum class Fault : uint8_t {
#define LOCKSTEP_FAULT_ENUMERATOR(fault, name, group, servers, rate_min, rate_max, description) k##fault,
  LOCKSTEP_FAULTS(LOCKSTEP_FAULT_ENUMERATOR)
#undef LOCKSTEP_FAULT_ENUMERATOR
};

// What runs in a simulated server.
enum class Stack : uint8_t {
  kCore,     // The bare core with a simulated host.
  kFull,     // A whole node: driver, log files, snapshot files, codec, connections, state machine.
  kService,  // The same with the key-value store's services on it, and clients of theirs.
  kMember,   // The whole key-value server, from its start-up to its HTTP port, with operators (server/sim/member).
  kMulti,    // A process that hosts many groups and stores objects, with operators (extras/groups/sim).
  kApplication,  // A user's processes, with the key-value servers that they embed or call (extras/programs).
  kAdapter,      // Any Raft library, in a child process behind a line protocol (extras/adapters).
};
const char* ToString(Stack stack);
std::optional<Stack> StackNamed(std::string_view name);

struct FaultRow {
  enum class Servers : uint8_t { kAll, kBareCores, kWholeNodes, kMembers, kEmbedders, kGroups };
  // A campaign's summary counts the faults in these groups. Operators and clients are both users.
  enum class Group : uint8_t { kNetwork, kProcesses, kDisks, kClocks, kUsers };

  Fault fault;
  const char* name;
  Servers servers;
  uint32_t rate_min;
  uint32_t rate_max;
  const char* description;
  Group group;

  // Returns true if runs of `stack` inject this fault.
  bool known(Stack stack) const;
};

// In the order of the enumeration.
inline constexpr auto kFaultTable = std::to_array<FaultRow>({
#define LOCKSTEP_FAULT_ROW(fault, name, group, servers, rate_min, rate_max, description) \
  {Fault::k##fault, name, FaultRow::Servers::k##servers, rate_min, rate_max, description, FaultRow::Group::k##group},
    LOCKSTEP_FAULTS(LOCKSTEP_FAULT_ROW)
#undef LOCKSTEP_FAULT_ROW
});
#undef LOCKSTEP_FAULTS
inline constexpr size_t kFaultCount = kFaultTable.size();

constexpr const std::array<FaultRow, kFaultCount>& FaultTable() { return kFaultTable; }
constexpr const FaultRow& RowOf(Fault fault) { return kFaultTable[static_cast<size_t>(fault)]; }
constexpr const char* ToString(Fault fault) { return RowOf(fault).name; }
// Those that servers of `stack` know.
std::vector<Fault> FaultsOf(Stack stack);
std::optional<Fault> FaultNamed(std::string_view name);

// A value for each fault.
template <typename T>
class FaultArray {
 public:
  T& operator[](Fault fault) { return values_[static_cast<size_t>(fault)]; }
  const T& operator[](Fault fault) const { return values_[static_cast<size_t>(fault)]; }
  friend bool operator==(const FaultArray&, const FaultArray&) = default;

 private:
  std::array<T, kFaultCount> values_{};
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FAULTS_H_
