// DriverOptions holds the timeouts and the limits of one Raft member.
#ifndef LOCKSTEP_RUNTIME_DRIVER_DRIVER_OPTIONS_H_
#define LOCKSTEP_RUNTIME_DRIVER_DRIVER_OPTIONS_H_

#include <cstddef>
#include <cstdint>

#include "core/options.h"
#include "core/types.h"

namespace lockstep::runtime {

// Nodes, hosts of many groups and the key-value server have this election timeout unless the user sets another.
inline constexpr int64_t kDefaultElectionTimeoutMicros = 1'000'000;

struct RequestLimits {
  size_t requests_max = 100'000;
  uint64_t bytes_max = 256 << 20;
  // Of one command; 0: as many as can be carried to the other nodes (limits.h).
  uint64_t command_bytes_max = 0;
};

struct DriverOptions {
  NodeId id;
  uint64_t group = 0;
  Options core = {.defers_to_rivals = true};
  // A node tolerates a silent leader for at least this long, and for longer after recent delays. Unless a program
  // relies on that leader's lease, it waits for only a fraction of it once the leader's port refuses connections.
  // Choose the longest pause of a process or a link that should cause no election. The value may differ between nodes.
  // NodeOptions and the options of many groups begin with kDefaultElectionTimeoutMicros.
  int64_t election_timeout_micros = kDefaultElectionTimeoutMicros / 2;
  // Each draw exceeds the timeout by less than this share of it: little is soon over, much seldom splits a vote [Raft
  // §9.3].
  uint32_t election_spread_percent = 100;
  int64_t heartbeat_micros = 50'000;
  RequestLimits requests;
  uint64_t payload_cache_bytes = 16 << 20;  // More makes writes no faster: a follower that is far behind reads files.
  // A snapshot is taken once this many bytes of entries are applied since the last; 0: only as the core asks.
  // In both cases it waits until the log is about as large as the last snapshot.
  uint64_t snapshot_log_bytes = 0;
  // A turn applies about this much before other inputs have their turn.
  uint64_t apply_bytes_max = 1 << 20;
  uint32_t apply_commands_max = 1024;
  uint32_t inputs_per_turn_max = 4096;
  // The state machine works on a thread of its own: however long one of its calls takes, votes, heartbeats and the log
  // do not wait. False: on the host's thread, unless it says that it takes long.
  bool machine_thread = false;
  // A state machine with its own thread counts as stalled once one call has taken this long. The node then reports it,
  // refuses stale reads and transfers its leadership. Choose several times the longest batch of commands; 0 disables
  // it.
  int64_t apply_timeout_micros = 5'000'000;
  // These bound the committed entries that have arrived since the start and wait to be applied. At either bound, a
  // follower accepts no entries and a leader refuses proposals with ResourceExhausted.
  uint64_t backlog_entries_max = 1 << 20;
  uint64_t backlog_bytes_max = 512 << 20;
  // A state on disk is marked with this cluster, and one with another mark is refused (cluster_note.h). Zero disables
  // both. Node sets it, and sets `former_cluster` to the cluster whose state it takes over.
  uint64_t cluster = 0;
  uint64_t former_cluster = 0;
  // If this is not 0 and less than the election timeout, a node that has just started and can have promised no lease
  // waits only this long for a leader. Choose several round trips, so that the others can reach the node first.
  int64_t first_election_micros = 0;
  // The node takes part in no election for this long after its start. Group sets it if the node had a longer election
  // timeout before, on which a leader's lease may still rely (group/promise_record.h).
  int64_t former_promise_micros = 0;
  // If false, lease reads are served as linearizable ones. Group clears this unless the program has set
  // `core.lease_micros`.
  bool serves_lease_reads = true;
  // If false, OnLeading is never called. Node and MultiNode set this to whether the program has an observer. Only a
  // leader that has neither this nor lease reads is replaced before its lease ends, if it seems to have crashed.
  bool reports_leading = true;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_DRIVER_OPTIONS_H_
