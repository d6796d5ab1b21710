// GroupTransport is the interface through which one member of a group reaches the other members.
//
// Peers implements it on connections of its own. ReplicaTransport (extras/groups/host/transport) implements it on
// connections that all groups of a process share, and requires that every `group` argument is its own group.
//
// All calls and callbacks happen on the scheduler's thread. Any message may be lost, delayed or reordered.
#ifndef LOCKSTEP_RUNTIME_PEERS_GROUP_TRANSPORT_H_
#define LOCKSTEP_RUNTIME_PEERS_GROUP_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/message_sender.h"
#include "runtime/observers.h"
#include "runtime/peers/topic.h"

namespace lockstep::runtime {

class GroupTransport : public MessageSender {
 public:
  // Delivers the Raft messages of `group` to `receiver` from now on. If `receiver` is null, they are discarded.
  virtual void SetReceiver(uint64_t group, MessageReceiver* receiver) = 0;

  // ---- Notes are opaque peer-to-peer messages that bypass Raft. A note must be smaller than 4 MB. A note of at most
  // 64 KiB is sent ahead of queued log entries.

  // A ReceiveNote callback receives one non-Raft message from a peer. `bytes` is valid only during the call.
  using ReceiveNote = std::function<void(NodeId source, std::string_view bytes)>;
  // Delivers the non-Raft messages (notes) of `group` and `topic` to `receive` from now on. Null discards them.
  virtual void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) = 0;
  virtual void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) = 0;

  // ---- Addresses. A peer whose address nobody has set is reached at the address that it announces in its first
  // handshake. Only the process that answers at a peer's address is believed to be that peer.

  // Returns the address at which this node listens.
  virtual std::string address() const = 0;
  virtual void SetAddress(NodeId peer, const std::string& address) = 0;
  // Sets a provisional address, which is used until SetAddress is called or another one is suggested.
  virtual void SuggestAddress(NodeId peer, const std::string& address) = 0;
  // Undoes SetAddress.
  virtual void UnsetAddress(NodeId peer) = 0;
  // Stops connecting to a peer that has left the group.
  virtual void Forget(NodeId peer) = 0;
  // Returns the address of a peer or of this node, or an empty string if it is unknown.
  virtual std::string AddressOf(NodeId node) const = 0;
  // Returns true if the peer's address comes from SetAddress.
  virtual bool IsAddressSet(NodeId peer) const = 0;

  // ---- Status.

  // Returns the reason why the last connection to a peer failed or ended. Returns OK while a connection is up, or if
  // none was needed.
  virtual absl::Status trouble(NodeId peer) const = 0;
  virtual std::map<NodeId, PeerTraffic> traffic() const = 0;

  // ---- Rolling upgrades.

  // Returns the application version of a peer that has a connection to this node, and nothing otherwise.
  virtual std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const = 0;
  // Refuses peers whose application version is below `minimum`. It must not be called from a callback of this object.
  virtual void RequireApplicationVersion(uint32_t minimum) = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_GROUP_TRANSPORT_H_
