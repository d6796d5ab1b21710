// Consensus: what a node offers to whoever wants something replicated.
//
// A Driver is one, and so is the Node around it. A request is answered once, later, by a call of `done`. Where an error
// is returned there is no other answer: InvalidArgument for what is larger than can be replicated
// (`RequestLimits::command_bytes_max`, limits.h), ResourceExhausted if the budgets do not allow the request,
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

namespace lockstep::runtime {

using ReadLevel = ::lockstep::ReadLevel;

class Consensus {
 public:
  virtual ~Consensus() = default;
  // Replicates and applies `command`; the answer has the state machine's reply.
  virtual absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) = 0;
  // Asks the state machine `query`; the answer has its reply.
  virtual absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) = 0;
  virtual absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) = 0;
  virtual absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) = 0;
  // Starts to return the disk space of log entries that a snapshot can replace. It affects only this node.
  virtual void ReclaimLogSpace() {}
  // All that the core knows. Changes with every turn.
  virtual const State& state() const = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_CONSENSUS_H_
