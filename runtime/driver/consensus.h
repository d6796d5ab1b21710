// Consensus is the interface through which a program submits requests to a node.
//
// Driver and Group implement it. An accepted request is answered exactly once, by a later call of `done`. If a method
// returns an error, `done` is not called. Errors: InvalidArgument if the request is too large to replicate
// (`RequestLimits::command_bytes_max`, limits.h); ResourceExhausted if it exceeds the request budgets;
// FailedPrecondition if the node has stopped.
#ifndef LOCKSTEP_RUNTIME_DRIVER_CONSENSUS_H_
#define LOCKSTEP_RUNTIME_DRIVER_CONSENSUS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "core/state.h"
#include "runtime/bytes.h"
#include "runtime/driver/requests.h"
#include "runtime/message_sender.h"

namespace lockstep::runtime {

// Headway says how a node's disks and links are getting on, so that a caller can tell a slow request from a stuck one.
struct Headway {
  // The node's last timed entry took this long from its arrival in the log until it was applied.
  int64_t latency_micros = 0;
  // On a follower, this is the link to the leader. On a leader, it has the backlogs of all voters, and no losses.
  LinkReport link;
  // This is the election timeout in force, which recent delays lengthen. It is 0 if the node does not measure them.
  int64_t timeout_micros = 0;
  // The oldest entry that the node knows to be committed has waited this long to be applied, or none waits if it is 0.
  int64_t apply_delay_micros = 0;
  // The state machine has applied this entry. The core's State learns that only at the end of a page of entries.
  Index applied_index = 0;
};

class Consensus {
 public:
  virtual ~Consensus() = default;
  // Replicates and applies `command`; the answer has the state machine's reply. The command enters the log in the
  // current term or never. A node that loses its leadership answers once its log shows the outcome, and with "unknown"
  // only if a snapshot overtakes the entry, or if the node makes no progress for five election timeouts.
  virtual absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) = 0;
  // Runs `query` on the state machine; the answer has its reply.
  virtual absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) = 0;
  virtual absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) = 0;
  virtual absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) = 0;
  // Starts to free the disk space of log entries that a snapshot can replace. Only this node is affected.
  virtual void ReclaimLogSpace() {}
  virtual Headway headway() const { return {}; }
  // Returns the Raft core's state, which may change in every event loop iteration.
  virtual const State& state() const = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_CONSENSUS_H_
