// What a driver runs on: the seams, the stores, the state machine, and who watches.
#ifndef LOCKSTEP_RUNTIME_DRIVER_HOST_H_
#define LOCKSTEP_RUNTIME_DRIVER_HOST_H_

#include <cstdint>

#include "absl/status/status.h"
#include "core/effect.h"
#include "core/input.h"
#include "core/options.h"
#include "core/start.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/driver/requests.h"
#include "runtime/driver/shared_resources.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/log_store.h"
#include "runtime/machine/state_machine.h"
#include "runtime/message_sender.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// Everything outlives the driver.
struct Host {
  Clock& clock;
  Scheduler& scheduler;
  Entropy& entropy;
  Files& files;  // For work in the background.
  LogStore& log;
  SnapshotStore& snapshots;
  StateMachine& machine;
  MessageSender& sender;
  // In whose background the state machine works that has a thread of its own, and where others read for it beforehand;
  // null: that of `files`, whose other work then waits for it.
  Files* aside = nullptr;
  // If several drivers run in one process, this points to their common timers and budgets.
  SharedResources* shared = nullptr;
};

struct DriverOptions {
  NodeId id;
  uint64_t group = 0;
  Options core = {.defers_to_rivals = true};
  // A node tolerates a silent leader for at least this long, and for longer after recent delays. Unless a program
  // relies on that leader's lease, it waits for only a fraction of it once the leader's port refuses connections.
  // Choose the longest pause of a process or a link that should cause no election. The value may differ between nodes.
  int64_t election_timeout_micros = 500'000;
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

// Returns the least time that a node which has just started waits for a leader.
inline int64_t FirstElectionMicros(const DriverOptions& options) {
  const bool is_shorter =
      options.first_election_micros > 0 && options.first_election_micros < options.election_timeout_micros;
  return is_shorter ? options.first_election_micros : options.election_timeout_micros;
}

// Who is told what happens, for logs, metrics, traces and checks. None of it may call the driver.
class DriverObserver {
 public:
  virtual ~DriverObserver() = default;
  // The node has begun from what its disk held, before its first effects are carried out.
  virtual void OnStarted(const DurableState&, const State&, const EffectSink&) {}
  // After each step of the core, before its effects are carried out.
  virtual void OnStep(const Input&, const State&, const EffectSink&) {}
  // Returns the object whose OnStep the driver calls. An observer that would only forward steps returns the next one's
  // result, which saves a cache miss in each step of an idle group. The driver asks once, at its start.
  virtual DriverObserver& step_observer() { return *this; }
  virtual void OnRoleChanged(const effect::RoleChanged&) {}
  virtual void OnConfigurationChanged(const ConfigurationEntry&) {}
  // From when until when this node may act as the leader of `term` outside the log, too (driver/leadership.h): no other
  // is elected then. Begins once everything committed before is applied; may come again in the same term. Only where
  // leases are on (Options::lease_micros, or GroupOptions::derives_lease as by default in a Node), on a quorum.
  virtual void OnLeading(Term) {}
  virtual void OnSteppingDown(Term) {}
  // The disk fails, is full or stalls (an error), or works again (OK).
  virtual void OnStorage(const absl::Status&) {}
  // A call of the state machine has exceeded `apply_timeout_micros` (an error), or has returned after that (OK).
  virtual void OnMachineStalled(const absl::Status&) {}
  // This leader has begun to slow proposals down, so that `member` can catch up. kNoNode means that this has ended.
  virtual void OnSlowingFor(NodeId /*member*/) {}
  // The node has stopped for good: what it found and what an operator can do.
  virtual void OnStopped(const absl::Status&) {}
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_HOST_H_
