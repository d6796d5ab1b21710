// Conversation generates the clients' operations in a simulation run, and checks their responses.
//
// Server selection, timeouts and sessions are the same for all implementations, and are in client.h. Registers
// (registers.h) implements this interface for the built-in map. A user's application supplies its own (sim/own).
#ifndef LOCKSTEP_SIM_CONVERSATION_H_
#define LOCKSTEP_SIM_CONVERSATION_H_

#include <cstdint>

#include "sim/command.h"
#include "sim/observer.h"
#include "sim/workload.h"

namespace lockstep::sim {

class Conversation {
 public:
  using Verdict = Workload::Verdict;

  // Wish restricts the kind of operation that Conversation::Begin generates.
  enum class Wish : uint8_t { kAnything, kWrite, kRead };

  // Asked holds the parts of an operation that a client needs in order to send it.
  struct Asked {
    bool reads = false;
    uint32_t key = 0;     // A read looks up this key.
    bool lease = false;   // If this is true, a read is served under the leader's lease.
    Payload payload = 0;  // A write proposes this command.
  };

  virtual ~Conversation() = default;

  // Generates a random operation for `client`. `sequence` is its number among that client's operations.
  // Requires: the client has no pending operation.
  virtual Asked Begin(uint32_t client, uint64_t sequence, Wish wish) = 0;
  // Reports the result of the client's pending operation. `node` is the responding node, or kNoNode if none
  // responded. An impossible response fails the simulation run.
  virtual void End(uint32_t client, Answer answer, uint64_t result, NodeId node) = 0;
  // Ends the run. Pending operations get an unknown outcome.
  virtual void Finish() = 0;
  virtual Verdict verdict() const = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_CONVERSATION_H_
