// This header declares the interface through which a process obtains the state machine of each replica, and the
// status that it reports of a replica.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_MACHINE_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_MACHINE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "extras/groups/host/group_set_options.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/observer.h"
#include "runtime/machine/sessions.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class BulkBackup;
class Group;
class SnapshotStore;
struct DataDisk;

// Describes a replica to the factory of its state machine. This object and all that it refers to outlive the
// state machine.
struct ReplicaContext {
  GroupId group = 0;
  NodeId id;         // Identifies the replica within its group.
  std::string kind;  // Names the type of state machine, as the application gave it when creating the replica.
  Clock& clock;
  Scheduler& scheduler;
  Entropy& entropy;
  // `files` is the replica's directory on the log's disk. It is created with its first file, and deleted with the
  // replica. The subdirectory `snapshots` is reserved. If the state machine runs on its own thread, its calls run
  // on the background queue of `files`.
  Files& files;
  // `data_files` is the replica's directory for bulk data, which may be on another disk. The directory is created when
  // the first file is created in it, and deleted with the replica. An ObjectReplica keeps its objects there.
  Files& data_files;

  // A machine can compare its bulk data with these facts about the replica's log. They are set before it starts.
  struct Stored {
    uint64_t identity = 0;  // The replica drew this random number when it was created.
    Index last_index = 0;   // The log or the snapshot reached this index at the start.
  };
  Stored stored = {};
  DataDisk* data_disk = nullptr;  // The object replicas of a process share their free space through this object.
};

// MachineReport is a state machine's part of its replica's status, health and metrics.
struct MachineReport {
  struct Metric {
    std::string name;  // The metric is exported as "lockstep_NAME". The name of a counter ends with "_total".
    std::string help;
    uint64_t value = 0;
  };

  absl::Status health;                 // Holds an error while some requests cannot be served.
  bool can_lead = true;                // If false, the balancer does not make this replica a leader.
  std::vector<std::string> lost_keys;  // Names up to 1,000 items of which no intact copy can be found.
  uint64_t copied_bytes = 0;           // Counts the bulk data that catch-ups, backups and restores have copied.
  std::vector<Metric> metrics;
  // A new replica needs this much free space for bulk data, including any reserve. A move to a process with less is
  // refused.
  uint64_t needed_bytes = 0;
};

enum class ReplicaPhase : uint8_t {
  kCreating,  // The replica's creation is not yet durable in the shared log.
  kRunning,   // The replica has been opened. `ReplicaStatus::node` reports later failures.
  kFailed,    // The replica could not be opened. Its data stays until it is removed.
  kRemoving,  // The replica has stopped, and its data is being deleted.
};

struct ReplicaStatus {
  GroupId group = 0;
  NodeId id;
  std::string kind;
  ReplicaPhase phase = ReplicaPhase::kCreating;
  absl::Status failure;         // Holds the reason for kFailed, or the last error of a removal that is being retried.
  NodeStatus node;              // Holds the replica's Raft status. It is meaningful only in phase kRunning.
  uint64_t log_live_bytes = 0;  // Counts the bytes of the replica's live records in the shared log.
  MachineReport machine = {};
  bool was_forced = false;  // ForceRestart has made this replica its group's only member at some time.

  // Returns the reason why the replica could not be opened or has stopped, or OK.
  const absl::Status& stopped() const { return failure.ok() ? node.stopped : failure; }
  // Returns the first reason why this replica cannot serve all requests, or OK.
  absl::Status health() const;
};

// Specifies whether RemoveReplica may remove a replica that is still a voter of its group.
enum class Removal : uint8_t {
  kIfNotVoter,  // The removal of a running voter is refused.
  kForced,      // Even a voter is removed. To its group, this looks as if the replica had lost its disk.
};

// Owns the state machine of one replica. All methods are called on the scheduler's thread. The object is destroyed
// after the replica's Group, once the background work that was queued until then has ended.
class ReplicaMachine {
 public:
  virtual ~ReplicaMachine() = default;

  // Returns the freshly constructed state machine. To serve clients it must be a SessionMachine.
  virtual StateMachine& machine() = 0;
  // Adjusts a copy of GroupSetOptions::replica before the replica starts.
  virtual void AdjustOptions(ReplicaOptions& /*options*/) {}
  // Describes the state machine to operators. It is called about once a second, also before OnStarted, and must be
  // brief.
  virtual MachineReport Report() const { return {}; }

  // ---- Object groups use the remaining methods. The types that these only declare are not installed.

  // Returns the snapshot store that the replica uses. An override may return a wrapper that forwards to `store`,
  // which outlives this object.
  virtual SnapshotStore& WrapSnapshots(SnapshotStore& store) { return store; }
  // Returns an error unless the files in ReplicaContext::data_files are this replica's own. It is called just before
  // OnStarted, and only until a directory for bulk data that an earlier release wrote has been bound to its process.
  virtual absl::Status RecognizeBulkData() { return absl::OkStatus(); }
  // Reports that the replica has started. `group` is valid until OnStopping. The state machine can use
  // Group::SendNote to send messages to the other replicas without going through the Raft log.
  virtual void OnStarted(Group& /*group*/) {}
  // Reports that the replica's Group is about to be destroyed. Background work that is queued from now on never runs.
  virtual void OnStopping() {}
  // Returns null unless the state machine's snapshots are incomplete (StateMachine::snapshots_are_complete).
  virtual BulkBackup* bulk_backup() { return nullptr; }
};

// Creates the state machine of a replica that is being created or reopened. An error affects only that replica.
using MachineFactory = std::function<absl::StatusOr<std::unique_ptr<ReplicaMachine>>(const ReplicaContext&)>;

// Runs a state machine of type `Machine` inside a SessionMachine, so that clients can use it:
//
//     return std::make_unique<ReplicaWithSessions<Counter>>();
template <typename Machine>
class ReplicaWithSessions : public ReplicaMachine {
 public:
  template <typename... Arguments>
  explicit ReplicaWithSessions(Arguments&&... arguments) : inner_(std::forward<Arguments>(arguments)...) {}

  StateMachine& machine() override { return sessions_; }
  Machine& inner() { return inner_; }

 private:
  Machine inner_;
  SessionMachine sessions_{inner_};
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_MACHINE_H_
