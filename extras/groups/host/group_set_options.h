// GroupSetOptions holds the identity, addresses, timeouts and budgets of a process that hosts many groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "extras/groups/host/group_id.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/codec/hello.h"
#include "runtime/driver/host.h"
#include "runtime/group/group_options.h"

namespace lockstep::runtime {

// ReplicaOptions holds the options that may differ between groups. GroupOptions describes each field. The values should
// be the same for all replicas of one group.
struct ReplicaOptions {
  ReplicaOptions() {
    driver.election_timeout_micros = 1'000'000;
    driver.heartbeat_micros = 100'000;
    driver.snapshot_log_bytes = 64 << 20;
    driver.core.snapshot_trailing_entries = 1024;
    driver.core.snapshot_trailing_bytes = 16 << 20;
  }

  // Set `driver.machine_thread` for a state machine that has slow calls but does not report them through
  // StateMachine::takes_long. Otherwise those calls run on the scheduler's thread and delay all groups.
  DriverOptions driver;
  CommandEncoding command_encoding = CommandEncoding::kDetect;
  int64_t state_check_micros = 0;
  bool stops_if_diverged = true;
  bool derives_lease = false;
  int64_t member_poll_micros = 1'000'000;
};

struct GroupSetOptions {
  // ---- Identity. The process's directory records these ids, and cannot be opened with different ones.

  // The cluster id is a random non-zero number, the same on all processes.
  ClusterId cluster = 0;
  // Identifies this process. Processes are numbered from 1. A process that has lost its disk must restart with an
  // empty directory and the next incarnation number.
  NodeId id;

  // ---- The data directory, network addresses and TLS certificate checks.

  std::string directory;                       // GroupSet uses this path only in error messages.
  std::string listen_address = "127.0.0.1:0";  // The form is "host:port". Port 0 selects a free port.
  std::string announced_address;               // Peers connect to this address. The default is `listen_address`.
  // Maps the ids of the other processes to their addresses. A process that is not listed is reached at the address that
  // Group::AddMember replicated, or at the address that it announces in its handshake.
  std::map<NodeId, std::string> addresses;
  // These two flags control the checks of peers' TLS certificates. See the fields of the same names in GroupOptions.
  bool checks_certificate_names = true;
  bool checks_certificate_hosts = false;

  // ---- Default replica options, automatic replica deletion and the limit on the number of replicas.

  // These options apply to every replica whose state machine does not adjust them (ReplicaMachine::AdjustOptions).
  // The election timeout also sets the timeouts of the connections.
  ReplicaOptions replica;
  // If true, a replica that learns of its removal from its group is deleted, as by GroupSet::RemoveReplica.
  bool deletes_removed_replicas = true;
  // Creating more replicas than this fails with ResourceExhausted.
  uint64_t replicas_max = 100'000;

  // ---- Budgets that all groups of the process share. A group's total use of a budget may not exceed the part of that
  // budget that remains unused. A single busy group can thus use half of the budget, and a stuck group cannot starve
  // the others. The limits in `replica.driver` apply as well.

  uint64_t requests_max = 200'000;         // Limits the number of pending requests.
  uint64_t request_bytes_max = 512 << 20;  // Limits the total size of the pending requests.
  // Limits the size of the cache of recent commands, which serves slow followers.
  uint64_t payload_cache_bytes = 32 << 20;
  uint64_t client_buffer_bytes = 256 << 20;  // Limits the total size of the buffered client requests and replies.
  // If snapshots could release more than this many bytes from the shared log, the groups that would release the
  // most take a snapshot. This limit, plus the entries that each group retains after a snapshot, bounds the log's
  // size and the startup time. Zero disables the limit.
  uint64_t log_live_bytes_max = 256 << 20;

  // ---- The shared log. SharedLogOptions describes these fields.

  uint64_t segment_bytes = SharedLogOptions().segment_bytes;
  uint64_t spare_bytes_max = SharedLogOptions().spare_bytes_max;
  uint64_t rewrite_step_bytes = SharedLogOptions().rewrite_step_bytes;

  // ---- Connections.

  // These options limit how many groups receive a snapshot or a large backlog of entries at once.
  CatchUpOptions catch_up;
  // Limits the bytes of log entries and snapshots that are queued for sending, across all groups and peers. A
  // single command must not exceed this size.
  uint64_t send_bytes_max = 256 << 20;
  uint64_t control_bytes_max = 16 << 20;  // Limits the queued bytes of control messages, such as heartbeats and votes.
  // These three timeouts apply to connections between processes. See the fields of the same names in GroupOptions.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t hello_timeout_micros = 2'000'000;

  // ---- Clients.

  // If set, this function decides about every command (`writes`) and query of a client. `client` is the common name of
  // the client's certificate, and is empty without TLS. A request for which it returns false is refused with
  // PermissionDenied. The function runs on the scheduler's thread, and must be brief.
  std::function<bool(const std::string& client, GroupId group, bool writes)> authorize;
};

// Returns InvalidArgument, naming the field, if the options are invalid.
absl::Status ValidateGroupSetOptions(const GroupSetOptions& options);

// Returns the options of the Group that runs the replica `id` of `group`.
GroupOptions MakeGroupOptions(const GroupSetOptions& options, const ReplicaOptions& replica, GroupId group, NodeId id);
MultiTransportOptions MakeTransportOptions(const GroupSetOptions& options);
SharedLogOptions MakeLogOptions(const GroupSetOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_
