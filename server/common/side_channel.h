// SideChannel carries messages between the services of different nodes, outside the Raft log.
#ifndef LOCKSTEP_SERVER_COMMON_SIDE_CHANNEL_H_
#define LOCKSTEP_SERVER_COMMON_SIDE_CHANNEL_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "core/types.h"

namespace lockstep::runtime {
struct Envelope;
}  // namespace lockstep::runtime

namespace lockstep::server {

// Messages may be lost, delayed or reordered, but only those of SendRepeatable are ever duplicated.
class SideChannel {
 public:
  virtual ~SideChannel() = default;
  virtual void Send(NodeId peer, std::string bytes) = 0;
  // Works like Send, but a short message does not overtake a long one of this function merely because it is short.
  virtual void SendInOrder(NodeId peer, std::string bytes) { Send(peer, std::move(bytes)); }
  // Works like Send, but may send the message again if its connection ends.
  virtual void SendRepeatable(NodeId peer, std::string bytes) { Send(peer, std::move(bytes)); }
  // Returns the newest cluster version that a connected peer supports, and nothing if the peer is not connected.
  virtual std::optional<uint32_t> VersionOf(NodeId /*peer*/) const { return std::nullopt; }
  // Returns a number that grows whenever a message to or from `peer` may have been lost.
  virtual uint64_t CountLosses(NodeId /*peer*/) const { return 0; }
  // Blocks all traffic, including Raft messages, to and from peers that do not support cluster version `version`.
  virtual void RequireVersion(uint32_t /*version*/) {}
  // Drops the Raft messages for which `may_send` returns false. Null lets all pass.
  virtual void FilterMessages(const std::function<bool(const runtime::Envelope&)>& /*may_send*/) {}
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_SIDE_CHANNEL_H_
