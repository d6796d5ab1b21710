// This header declares the process resources that a GroupSet runs on, and the hooks for observing a GroupSet.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_ENVIRONMENT_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_ENVIRONMENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/replica_machine.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/group.h"
#include "runtime/group/observer.h"
#include "runtime/log_store.h"
#include "runtime/network.h"
#include "runtime/peers/peers.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// Selects the process's main directory (kLog) or its bulk data directory (kData). The two may be the same.
enum class DiskRole : uint8_t { kLog, kData };

// Provides the directories of replicas, and the workers that run their background work.
class ReplicaDisks {
 public:
  virtual ~ReplicaDisks() = default;

  // Returns a view of the disk: a Files object whose root is `directory`. The directory need not exist, and is
  // created only by MakeDirectory(""). Each view has its own serial queue of background work, which runs on a
  // worker pool that all views share.
  virtual std::unique_ptr<Files> OpenView(DiskRole disk, const std::string& directory) = 0;
  // Returns the names of the subdirectories of `directory` in ascending order, or none if it does not exist. It blocks.
  virtual absl::StatusOr<std::vector<std::string>> ListDirectories(DiskRole disk, const std::string& directory) = 0;
  // Durably removes `directory` with all that it contains. It succeeds if there is no such directory. It blocks, and
  // is called from the background work of a view.
  virtual absl::Status RemoveTree(DiskRole disk, const std::string& directory) = 0;
};

// Each hook is optional, and is called on the scheduler's thread. A hook must not call the GroupSet.
struct GroupSetHooks {
  // Returns the observer for a replica that is about to start, or null. The observer is destroyed right after the
  // replica's Group. The hook may clear `options.driver.reports_leading`, and must change nothing else.
  std::function<std::unique_ptr<NodeObserver>(GroupId group, GroupOptions& options)> make_observer;
  // Reports that a replica could not be opened, or that its files could not be deleted yet.
  std::function<void(GroupId group, NodeId replica, const absl::Status& why)> replica_failed;
  // Reports that the removal of a replica begins. Its Group is destroyed in the scheduler's next task.
  std::function<void(GroupId group, NodeId replica)> replica_removing;
  // Reports that a replica's removal is durably recorded in the log and that its files are deleted.
  std::function<void(GroupId group, NodeId replica)> replica_removed;
  // Reports that the start has discarded a torn write from the shared log, with a line for the operator.
  std::function<void(const std::string& message)> torn_write;

  // ---- For test harnesses.

  // Returns the hooks for a replica's Group, and is called after make_observer. If the result has a
  // `wrap_snapshots` hook, that hook wraps the store that ReplicaMachine::WrapSnapshots returned.
  std::function<GroupHooks(GroupId group, NodeId replica)> make_group_hooks;
  // Lets a test wrap a replica's log. It returns `log`, or a wrapper that forwards to `log` and outlives the
  // replica's Group.
  std::function<LogStore&(GroupId group, NodeId replica, LogStore& log, const StoredLog& stored)> wrap_log;
};

// Every object that this struct refers to must outlive the GroupSet.
struct GroupSetEnvironment {
  Clock& clock;
  Scheduler& scheduler;
  Entropy& entropy;
  Network& network;  // This network carries the connections between processes.
  // The root of `files` is the process's directory. The background work queue of `files` is reserved for the shared
  // log.
  Files& files;
  ReplicaDisks& disks;
  MachineFactory make_machine;
  PeersObserver* peers_observer = nullptr;
  GroupSetHooks hooks;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_ENVIRONMENT_H_
