// The options of a node: who it is, where its files and its peers are, and its timeouts and limits.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/group_options.h"
#include "runtime/posix/tls_files.h"

namespace lockstep::runtime {

class Network;

enum class LogSeverity : uint8_t { kInfo, kWarning, kError };
// `message` is one line without a line break.
using LogFunction = std::function<void(LogSeverity severity, const std::string& message)>;

// Writes a line with the time (UTC) and the severity to standard error. It is thread-safe.
void LogToStandardError(LogSeverity severity, const std::string& message);

// GroupOptions has the identity, the addresses, the timeouts and the limits. This adds what needs the operating system.
//
// By default, the state machine runs on its own thread, so that it never delays votes and heartbeats. Callbacks,
// observers and `NodeThread::Run` must therefore use Read instead of accessing the state machine directly. If your code
// needs direct access, set `driver.machine_thread` to false. Everything then runs on the node's thread.
struct NodeOptions : GroupOptions {
  NodeOptions() {
    derives_lease = true;
    driver.election_timeout_micros = kDefaultElectionTimeoutMicros;
    driver.first_election_micros = 500'000;
    // A failover then takes little more than the timeout. Raise it if a round trip exceeds a few milliseconds.
    driver.election_spread_percent = 15;
    driver.machine_thread = true;
    // Large batches are safe here: applying one delays only queries, not votes or heartbeats.
    driver.apply_commands_max = 8192;
    state_check_micros = 600'000'000;
  }

  // Certificates for the connections between nodes (node 3's is named "lockstep-node-3"); none: in the clear.
  std::optional<TlsFiles> tls;
  TlsPolicy tls_policy;
  // If set: what nodes' connections shall go through, made from the network there is. For whoever shares the port.
  std::function<std::unique_ptr<Network>(Network&)> wrap_network;
  // Of the recording in `directory`/recording, from which `lockstep replay` tells what happened; 0: none. It holds
  // sizes, terms and indexes, and no command.
  uint64_t recording_bytes = 256 << 20;
  // This receives one line for each event that concerns an operator, whether or not there is an observer. If it is
  // null, nothing is logged.
  LogFunction log = LogToStandardError;
  // If it is not empty, the node serves /metrics (Prometheus) and /health over plain HTTP at this "host:port".
  std::string metrics_address;
  // If true, a start refuses a log and snapshots that come from different copies of `directory`. A program that stamps
  // them together with directories of its own, as the key-value server does, sets it to false.
  bool stamps_directories = true;
  // If true, a node that joins adds random digits to the incarnation in `id`, so that an older copy of the cluster
  // cannot issue the same id. Its status has the whole id, and every method also accepts the given one. A program whose
  // cluster issues random ids itself, as the key-value server's does, sets this to false on all nodes.
  bool draws_incarnation = true;
};

// Errors: InvalidArgument naming the field that no node can run with.
absl::Status ValidateNodeOptions(const NodeOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_
