// These structs configure a process that hosts many groups, apart from what depends on the operating system.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/types.h"
#include "extras/groups/host/transport/catch_up_options.h"
#include "runtime/driver/driver_options.h"
#include "runtime/group/group_options.h"

namespace lockstep::runtime {

// A group id names a Raft group among those of one cluster. It is any number above 0.
using GroupId = uint64_t;

// ReplicaOptions holds the options that may differ between groups. GroupOptions describes each field. The values should
// be the same for all replicas of one group.
struct ReplicaOptions {
  ReplicaOptions() {
    driver.election_timeout_micros = kDefaultElectionTimeoutMicros;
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

// GroupSetOptions holds the process's identity, addresses, timeouts and budgets.
struct GroupSetOptions {
  // ---- Identity. The process's directory records these ids, and cannot be opened with different ones.

  // The cluster id is a random non-zero number, the same on all processes.
  uint64_t cluster = 0;
  // Identifies this process. Processes are numbered from 1. A process that has lost its disk must restart with an
  // empty directory and the next incarnation number.
  NodeId id;

  // ---- The data directory, network addresses and TLS certificate checks.

  std::string directory;                       // The process keeps its log and its replicas' files here.
  std::string listen_address = "127.0.0.1:0";  // The form is "host:port". Port 0 selects a free port.
  std::string announced_address;               // Peers connect to this address. The default is `listen_address`.
  // Maps the ids of the other processes to their addresses. A process that is not listed is reached at the address that
  // AddMember replicated, or at the address that it announces in its handshake.
  std::map<NodeId, std::string> addresses;
  // These two flags control the checks of peers' TLS certificates. See the fields of the same names in GroupOptions.
  bool checks_certificate_names = true;
  bool checks_certificate_hosts = false;

  // ---- Default replica options, automatic replica deletion and the limit on the number of replicas.

  // These options apply to every replica whose state machine does not adjust them (ReplicaMachine::AdjustOptions).
  // The election timeout also sets the timeouts of the connections.
  ReplicaOptions replica;
  // If true, a replica that learns of its removal from its group is deleted, as by RemoveReplica.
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

  // ---- The shared log.

  // Segments usually have this size, which must be from 4 KiB to 128 MiB. An empty log takes two segments. When
  // commits are large, segments grow to up to 16 times this size. A single commit that is larger still gets a
  // segment big enough to hold it. Raise this value if the log fills dozens of segments per second.
  uint64_t segment_bytes = 4 << 20;
  // Released segments are kept for reuse up to this total size, because a new segment must first be filled with zeros.
  // Choose about the number of log bytes that the groups free in one burst of compactions.
  uint64_t spare_bytes_max = 128 << 20;
  // Each step of garbage collection copies about this many bytes, in the same disk write as the pending commits. If
  // twice the bytes committed since the previous step is more, it copies that amount instead. A smaller step delays
  // commits less, and reclaims the space of an idle log more slowly.
  uint64_t rewrite_step_bytes = 256 << 10;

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

// PlacementOptions controls leader balancing and replica moves.
struct PlacementOptions {
  // If false, this process neither requests nor gives up the leadership of any group. Set it to false if the
  // application places leaders itself, because the balancer may undo the application's leadership transfers.
  bool balances_leaders = true;
  // Processes compare their numbers of leaders about this often. It should be several round trips at least.
  int64_t balance_micros = 1'000'000;
  // A process requests at most this many leadership transfers per `balance_micros`, and has at most this many
  // outgoing transfers pending. Each transfer pauses its group's writes for a few round trips.
  uint32_t transfers_max = 8;
  // MoveReplica polls the progress of a move at this interval.
  int64_t move_poll_micros = 100'000;
  // MoveReplica fails with DeadlineExceeded after this long without progress. The value must exceed the time to send
  // one message and the time to restore a snapshot. Waiting behind other catch-ups (CatchUpOptions) does not count.
  int64_t move_stall_micros = 120'000'000;
  // If true, a member whose replica has failed with DataLoss, or has been deleted by force, is rebuilt from its peers.
  // The damaged files are deleted first, and only while a majority of the group works without them.
  bool rebuilds_replicas = false;
};

// AdminOptions enables the administration of groups through the client port.
struct AdminOptions {
  // Only clients whose certificates have these common names may make administrative calls. If the list is empty,
  // administration is off.
  std::vector<std::string> administrators;
  // An administrator's backup NAME of a group is in the subdirectory NAME/GROUP of this directory. If the path is
  // empty, administrators can neither take nor restore backups on this process.
  std::string backup_directory;
  // If these functions are set, they are called before an administrator's backup `name` of `group` begins, and once it
  // is complete. A program whose groups refer to each other can thus keep their backups consistent. They run on a
  // thread that may block, and not for a backup at ReadLevel::kStale. An error fails the call, which the
  // administrator's client repeats after Unavailable.
  std::function<absl::Status(uint64_t group, const std::string& name)> before_backup = nullptr;
  std::function<absl::Status(uint64_t group, const std::string& name)> after_backup = nullptr;
  // The program needs the groups with these ids. Administrators are told if one is missing, even in a new cluster.
  std::set<uint64_t> needed_groups = {};
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_SET_OPTIONS_H_
