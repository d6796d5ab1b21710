// Payload: the bytes the core does not see, with the checksum their maker gave them.
//
// The proposer sums a command once; from there the sum travels with the bytes, over the network, to the log and back,
// and everyone who takes them over verifies it. So damage anywhere on the way is found, wherever it happens.
#ifndef LOCKSTEP_RUNTIME_PAYLOAD_H_
#define LOCKSTEP_RUNTIME_PAYLOAD_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "core/message.h"
#include "runtime/bytes.h"

namespace lockstep::runtime {

struct Payload {
  SharedBytes bytes;
  uint32_t crc32c = 0;

  bool intact() const { return Crc32c(bytes.view()) == crc32c; }
  friend bool operator==(const Payload&, const Payload&) = default;
};

// Sums `bytes`: for whoever makes them.
inline Payload MakePayload(SharedBytes bytes) {
  const uint32_t crc = Crc32c(bytes.view());
  return {std::move(bytes), crc};
}

// The transport keeps a message's TransitToken until the peer has confirmed the message's arrival, or the message is
// lost. A sender that holds a weak pointer can thus tell a slow link from a peer that does not act. The token is local.
using TransitToken = std::shared_ptr<const void>;

// A message and what travels beside it: of AppendEntries one payload for each kCommand entry, in order; of
// InstallSnapshot one, the chunk; of the others none.
struct Envelope {
  uint64_t group = 0;  // Which of the groups that share the connection.
  Message message;
  std::vector<Payload> payloads;
  // Of a HeartbeatReply, and an AppendEntriesReply that refuses: the form of the checkpoints that its sender takes.
  std::string checkpoint_form;
  TransitToken transit_token;  // The token may be null.
  bool is_behind = false;      // The sender of this HeartbeatReply could not serve at once if it became the leader.
  // This is set on the Heartbeat of a leader whose lease no program can see. If that leader seems to have crashed, the
  // receiver may help to elect another one within its promise.
  bool allows_early_election = false;
  // Only release 0.4.0 sends this. It votes within a lease that a program sees, and says how much longer that lease may
  // last. A message that can make its receiver the leader waits for so long.
  int64_t former_lease_micros = 0;

  friend bool operator==(const Envelope&, const Envelope&) = default;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PAYLOAD_H_
