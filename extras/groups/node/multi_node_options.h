// MultiNodeOptions configures a process that hosts many groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "extras/groups/host/admin/admin_options.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/placement/placement.h"
#include "runtime/group/observer.h"
#include "runtime/node/event_logger.h"
#include "runtime/posix/tls.h"
#include "runtime/posix/worker_pool.h"

namespace lockstep::runtime {

// GroupSetOptions has the identity, the addresses, the timeouts and the budgets. This struct adds the options that
// depend on the operating system. `cluster`, `id` and `directory` are required.
struct MultiNodeOptions : GroupSetOptions {
  MultiNodeOptions() {
    // State machines run on the worker pool, so that a slow one delays neither heartbeats nor other groups.
    replica.driver.machine_thread = true;
    replica.driver.apply_commands_max = 8192;
  }

  // If this path is not empty, the replicas keep their bulk data (ReplicaContext::data_files) in this directory, which
  // may be on another disk than `directory`. A process does not start without its bulk data. To relocate the bulk data,
  // move the subdirectory `data` while the process is stopped.
  std::string data_directory;

  // The worker pool runs state machines, snapshots and bulk data I/O. The Raft log and the trace recording have threads
  // of their own.
  WorkerPoolOptions workers;
  // At most this many replica files that are not in use stay open on each disk. Each takes up to two descriptors.
  size_t idle_files_max = 128;

  // These options control leader balancing and replica moves. Use the same values on all processes.
  PlacementOptions placement;

  // These certificates secure all connections. This process's certificate has the name "lockstep-node-NUMBER". If `tls`
  // is unset, connections are neither encrypted nor authenticated.
  std::optional<TlsFiles> tls;
  TlsPolicy tls_policy;

  // Limits the size of the trace that all groups record in `directory`/recording, for `lockstep replay --group`. The
  // trace holds sizes, terms and indexes, but no commands. Zero disables recording.
  uint64_t recording_bytes = 256 << 20;
  // This function receives one line for each event that concerns an operator, on a thread of its own. Lines are dropped
  // if 1,024 are waiting. If the function is null, nothing is logged.
  LogFunction log = LogToStandardError;
  // If this address ("host:port") is not empty, the process serves /metrics (Prometheus) and /health there over plain
  // HTTP.
  std::string metrics_address;
  // If set, this function returns the observer of a replica that is about to start, or null. The function and the
  // observer's handlers run on the event loop of all groups: they must be brief, and must not call a blocking method of
  // the MultiNode.
  std::function<std::unique_ptr<NodeObserver>(GroupId group)> make_observer;

  // These options enable GroupAdmin and `lockstep groups`. They need `tls`.
  AdminOptions admin;
};

// Returns InvalidArgument, naming the field, if no process can run with these options.
absl::Status ValidateMultiNodeOptions(const MultiNodeOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_OPTIONS_H_
