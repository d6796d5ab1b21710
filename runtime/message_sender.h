// MessageSender: how a node's messages get to other nodes.
//
// May lose, delay, repeat and reorder; what it delivers is what was sent.
#ifndef LOCKSTEP_RUNTIME_MESSAGE_SENDER_H_
#define LOCKSTEP_RUNTIME_MESSAGE_SENDER_H_

#include <cstdint>

#include "runtime/payload.h"

namespace lockstep::runtime {

// A LinkReport says how the connections to and from one peer are getting on. Only changes of its counters have a
// meaning.
struct LinkReport {
  uint64_t backlog_steps = 0;  // This grows while a connection works off data that other messages wait behind.
  uint64_t losses = 0;         // This grows whenever a message may have been lost.
};

class MessageSender {
 public:
  virtual ~MessageSender() = default;
  // Sends to envelope.message.dest, if it can. Never blocks; what does not fit its budgets is dropped.
  virtual void Send(Envelope envelope) = 0;
  // Returns true if a snapshot chunk or old entries for `peer` would be dropped, because it waits for its turn to catch
  // up. The caller can then avoid reading them. The call also renews the request for that turn.
  virtual bool DefersCatchUp(NodeId /*peer*/) { return false; }
  // Returns true while the node must not begin an election, because a peer's answer may still show that it must stop.
  virtual bool DefersElection() { return false; }
  virtual LinkReport link(NodeId /*peer*/) const { return {}; }
};

// Who is told of what arrives.
class MessageReceiver {
 public:
  virtual ~MessageReceiver() = default;
  virtual void Receive(Envelope envelope) = 0;
  // Contact with `peer` was lost, or something for it was dropped.
  virtual void LoseContact(NodeId peer) = 0;
  // The connections of `peer` have closed and its port refuses new ones, as after a crash. A proxy can fake that.
  virtual void OnPeerGone(NodeId /*peer*/) {}
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MESSAGE_SENDER_H_
