// MultiNodeOptions: the options of a process that hosts many groups.
#ifndef LOCKSTEP_RUNTIME_NODE_MULTI_MULTI_NODE_OPTIONS_H_
#define LOCKSTEP_RUNTIME_NODE_MULTI_MULTI_NODE_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/observer.h"
#include "runtime/multi/group_set_options.h"
#include "runtime/multi/placement/placement.h"
#include "runtime/node/event_logger.h"
#include "runtime/posix/tls.h"
#include "runtime/posix/worker_pool.h"

namespace lockstep::runtime {

// GroupSetOptions has the identity, the addresses, the timeouts and the budgets. This adds what needs the operating
// system. `cluster`, `id` and `directory` are required.
struct MultiNodeOptions : GroupSetOptions {
  MultiNodeOptions() {
    // State machines run on the worker pool, so that a slow one delays neither heartbeats nor other groups.
    replica.driver.machine_thread = true;
    replica.driver.apply_commands_max = 8192;
  }

  // If it is not empty, the replicas keep their bulk data (ReplicaContext::data_files) in this directory, which may be
  // on another disk than `directory`. A process does not start without its bulk data. To move that, move the
  // subdirectory `data` while the process is stopped.
  std::string data_directory;

  // The threads that run state machines, snapshots and bulk data. The log and the recording have threads of their own.
  WorkerPoolOptions workers;
  // At most this many idle files of replicas stay open on each disk. An open file takes up to two descriptors.
  size_t idle_files_max = 128;

  // These control the balancing of leaders and the moves of replicas. Set them alike on all processes.
  PlacementOptions placement;

  // The certificates for all connections. This process's certificate has the name "lockstep-node-NUMBER". If it is
  // unset, connections are neither encrypted nor authenticated.
  std::optional<TlsFiles> tls;
  TlsPolicy tls_policy;

  // The size of the one recording of all groups in `directory`/recording, for `lockstep replay --group`. It holds
  // sizes, terms and indexes, and no command. Zero disables it.
  uint64_t recording_bytes = 256 << 20;
  // This receives one line for each event that concerns an operator, on a thread of its own. Lines are dropped if 1,024
  // are waiting. If it is null, nothing is logged.
  LogFunction log = LogToStandardError;
  // If it is not empty, the process serves /metrics (Prometheus) and /health over plain HTTP at this "host:port".
  std::string metrics_address;
  // If set, this returns the observer of a replica that is about to start, or null. It and the observer's handlers run
  // on the event loop of all groups: they must be brief, and must not make a call of the MultiNode that waits.
  std::function<std::unique_ptr<NodeObserver>(GroupId group)> make_observer;
};

// Returns InvalidArgument, naming the field, if no process can run with these options.
absl::Status ValidateMultiNodeOptions(const MultiNodeOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_MULTI_MULTI_NODE_OPTIONS_H_
