// ReplicaTransport is one replica's part of a MultiTransport.
//
// Catch-up data is a snapshot chunk, or log entries for a follower that is far behind the commit index. Before
// a leader sends any, it needs a permit (slot) from the follower's process:
//
//     leader                                                   follower's process
//     queues the data and requests a permit           ------>  the CatchUpLimiter decides
//     sends the queued data and any that follows      <------  granted
//     discards the queued data and requests again     <------  deferred; the grant follows when a permit is free
//     requests a new permit before it sends more      <------  ended: caught up, stalled or out of its time slice
//
// Any of these messages may be lost. A leader repeats its request, and catch-up data that arrives without a permit
// counts as a request. The Raft core resends discarded data when a later heartbeat is answered.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_TRANSPORT_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_TRANSPORT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/host/transport/records.h"
#include "extras/groups/host/transport/send_queues.h"
#include "runtime/peers/group_transport.h"

namespace lockstep::runtime {

class ReplicaTransport final : public GroupTransport {
 public:
  // The arguments are those of MultiTransport::Attach.
  ReplicaTransport(MultiTransport& shared, uint64_t group, NodeId self, uint32_t application_version);
  ~ReplicaTransport() override;

  void Send(Envelope envelope) override;
  bool DefersCatchUp(NodeId peer) override;
  LinkReport link(NodeId peer) const override { return shared_.peers_.link(ProcessOf(peer)); }
  void SetReceiver(uint64_t group, MessageReceiver* receiver) override;
  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override;

  std::string address() const override { return shared_.peers_.address(); }
  void SetAddress(NodeId peer, const std::string& address) override { SuggestAddress(peer, address); }
  void SuggestAddress(NodeId peer, const std::string& address) override;
  void UnsetAddress(NodeId peer) override { RouteTo(peer).address.clear(); }
  void Forget(NodeId peer) override;
  std::string AddressOf(NodeId node) const override { return shared_.peers_.AddressOf(ProcessOf(node)); }
  bool IsAddressSet(NodeId) const override { return false; }

  absl::Status trouble(NodeId peer) const override;
  std::map<NodeId, PeerTraffic> traffic() const override;
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const override;
  void RequireApplicationVersion(uint32_t minimum) override;

  // Sends a note of any size on the bulk connection. Such notes may be lost, but do not overtake each other.
  void SendBulkNote(Topic topic, NodeId dest, std::string_view bytes);

  // Raft sees no progress while a peer copies the bulk data of a snapshot, so the state machine records it here. The
  // count changes with each call of RecordCopyProgress.
  void RecordCopyProgress(NodeId peer) { ++RouteTo(peer).copy_progress; }
  uint64_t CountCopyProgress(NodeId peer) { return RouteTo(peer).copy_progress; }

  // Handles a record of this group. Errors: InvalidArgument if it is malformed.
  absl::Status Deliver(const TransportRecord& record);
  // Prefetches into the CPU cache the state that a record from `peer` is going to use.
  void Prefetch(NodeId peer) const;
  // Handles a notification from CatchUpLimiter that this group has gained or lost its catch-up permit (slot).
  void OnSlotChanged(bool has_slot);
  // Reports MessageReceiver::OnPeerGone for the replicas on `process`.
  void OnProcessGone(NodeId process);

 private:
  // Permission says whether this replica, as a leader, may send catch-up traffic to a peer.
  enum class Permission : uint8_t { kNone, kRequested, kDeferred, kGranted };

  // A Route holds the state for one other replica of the group.
  struct Route {
    Route(ReplicaTransport& owner, NodeId peer_id);

    const NodeId peer;
    SendQueues::Queue control;
    SendQueues::Queue bulk;
    std::string address;    // Holds the address that this group has for the peer's process.
    bool was_lost = false;  // Contact with the peer was lost after the last record for it was queued.
    uint64_t received_bytes = 0;
    uint32_t application_version = 0;
    // Identifies the connection on which the peer reported its application version (see MultiTransport::accepted_).
    uint64_t version_connection = 0;
    Permission permission = Permission::kNone;
    int64_t requested_micros = 0;
    uint64_t copy_progress = 0;
  };

  // A Slot tracks this follower's progress while it holds a catch-up permit from the CatchUpLimiter.
  struct Slot {
    // The catch-up is complete when this follower's log reaches this index. The index is unset until catch-up
    // traffic has arrived.
    std::optional<Index> target;
    Index match_index = 0;
    std::optional<uint64_t> snapshot_offset;
  };

  Route* FindRoute(NodeId peer) const;
  Route& RouteTo(NodeId peer);
  Route& PrepareRoute(NodeId peer);
  void OfferAddress(const Route& route);
  void LoseContact(Route& route);
  void QueueNote(Topic topic, NodeId dest, std::string_view bytes, bool is_bulk);
  void SendControl(Route& route, TransportRecordKind kind);
  absl::Status CheckVersion(const Route& route) const;
  void RecordVersion(Route& route, uint32_t version);
  absl::Status DeliverMessage(Route& route, const TransportRecord& record);
  absl::Status DeliverNote(const TransportRecord& record);

  // The following methods are defined in replica_catch_up.cc.
  SendQueues::Purpose PurposeOf(const Message& message) const;
  bool AdmitCatchUp(Route& route);
  void RequestSlot(Route& route);
  void RenewRequest(Route& route);
  void SetPermission(Route& route, Permission permission);
  void OnSlotRequested(Route& route);
  void OnCatchUpReceived(Route& route, const Message& message);
  void TrackProgress(const Message& reply);
  void RecordProgress();
  int64_t now_micros() const { return shared_.host_.clock.ReadMonotonic().micros; }

  MultiTransport& shared_;
  const uint64_t group_;
  const NodeId self_;
  const uint32_t application_version_;
  uint32_t application_version_min_ = 0;
  MessageReceiver* receiver_ = nullptr;
  std::map<Topic, ReceiveNote> note_receivers_;
  // The routes are in an inline array, because a group has few members and a lookup then causes no CPU cache miss.
  absl::InlinedVector<std::pair<NodeId, std::unique_ptr<Route>>, 4> routes_;
  std::optional<Slot> slot_;
  // Identifies the leader that last asked this replica for a permit (slot) to send it catch-up data.
  NodeId slot_requester_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_TRANSPORT_H_
