// Replica is the ZooKeeper server's interface to its member, for reading the replicated state and proposing writes.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_REPLICA_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_REPLICA_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "kvsm/znodes/state.h"
#include "runtime/limits/admission_queue.h"

namespace lockstep::zookeeper {

enum class Mode : uint8_t { kStandalone, kLeader, kFollower, kObserver };

struct ReplicaStatus {
  // If this is not empty, the server refuses new connections at once, and reports the text as the reason. Examples are
  // a missing leader and a cluster version that does not allow znodes.
  std::string why_unavailable;
  // If true, the member's data is known to be wrong, so the server also closes its existing connections.
  bool is_corrupt = false;
  // If true, the member does not apply what the others have committed, so its clients are better served elsewhere.
  bool is_stalled = false;
  Mode mode = Mode::kFollower;
  uint64_t server_id = 0;    // Holds the N of the member's "server.N" line in /zookeeper/config.
  bool allows_sasl = false;  // If true, every member knows the ACL scheme "sasl".
  bool is_readable = false;  // If true, the state may serve read-only clients while the member is unavailable.
};

// ReplicaHealth holds what only the four-letter words and the AdminServer report.
struct ReplicaHealth {
  int64_t voters = 1;
  // A leader counts the other members that respond, and those of them that receive new entries as they are appended.
  int64_t active_peers = 0;
  int64_t synced_voters = 0;
  int64_t synced_learners = 0;
  bool is_full = false;  // The quota or this member's disk is exhausted.
  int64_t store_bytes = 0;
  int64_t quota_bytes = 0;
  std::optional<int64_t> open_files;
  std::optional<int64_t> open_files_max;
  uint64_t leader_id = 0;
  // These map server ids to peer addresses: those of all voters, and those of the learners that a leader counts above.
  std::map<uint64_t, std::string> voter_addresses;
  std::map<uint64_t, std::string> synced_learner_addresses;
};

// All calls are made on the scheduler's thread. Submit, AwaitFresh and ConfirmLeader are never called from a
// callback of znodes::Observer, and never call `done` before they return.
class Replica {
 public:
  virtual ~Replica() = default;

  // Returns the member's current state. It is null until the first batch has been applied, unless a state with znodes
  // was restored.
  virtual const znodes::State* state() const = 0;
  virtual ReplicaStatus status() const = 0;
  virtual ReplicaHealth health() const { return {}; }

  // Proposes a batch (kvsm/znodes/batch.h), which enters the Raft log at most once. Batches may be reordered, but
  // a small one should not overtake a large one, which would then be proposed again.
  // `done` receives true if the leader has applied the batch, and false if it was refused or its outcome is unknown.
  virtual void Submit(std::string batch, std::function<void(bool is_applied)> done) = 0;

  // Returns the queue in which the writes of the member's other ports wait, or null if the server needs its own. A
  // source in it is the number of a MemoryHolder.
  virtual runtime::AdmissionQueue* writes() { return nullptr; }

  // Calls `done` with true once state() includes every command that was committed before this call, or with false after
  // a timeout.
  virtual void AwaitFresh(std::function<void(bool is_fresh)> done) = 0;

  // Runs `work`, which may block, on another thread after all earlier such work, and then `done` in a later task.
  virtual void RunAside(std::function<void()> work, std::function<void()> done) = 0;

  // The next three methods let the server keep its lease while disks are slow (lease.h).

  // Calls `done` with true once a quorum has confirmed that this member's leader still leads. It waits for no disk.
  virtual void ConfirmLeader(std::function<void(bool is_confirmed)> /*done*/) {}
  // Visits the batches that follow state() in that leader's log, as far as this member has received them, until `visit`
  // returns false. `log_millis` is the log's time at the batch. It stops at any other command that may void a batch, or
  // end a session despite its server's lease. Call it within the `done` of ConfirmLeader.
  using BatchVisitor = absl::FunctionRef<bool(std::string_view batch, int64_t log_millis)>;
  virtual void VisitUnapplied(BatchVisitor /*visit*/) const {}
  // Returns how long this member has lately taken to apply an entry that it had received.
  virtual int64_t latency_micros() const { return 0; }

  // Returns the election timeout that is in force.
  virtual int64_t election_timeout_micros() const { return 0; }
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_REPLICA_H_
