// MultiTransport carries the Raft messages and the non-Raft messages (notes) of all groups of a process over one
// set of connections.
//
//     replica --> its queues --.                  .-- control connection: votes, heartbeats, replies, small notes
//     replica --> its queues ---+-- fair shares --+
//     replica --> its queues --'                  '-- bulk connection: entries, snapshots, large notes
//
// The small messages of one event loop iteration share a frame, and large payloads are never copied. If the queues
// exceed their budget, the longest one is dropped and only its replica is notified. A process receives snapshots and
// large backlogs of entries for a limited number of groups at a time.
//
// All calls and callbacks happen on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_MULTI_TRANSPORT_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_MULTI_TRANSPORT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/host/transport/catch_up_options.h"
#include "extras/groups/host/transport/replica_id.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/network.h"
#include "runtime/peers/group_transport.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class CatchUpLimiter;
class ReplicaTransport;
class SendQueues;
struct TransportRecord;

struct MultiTransportOptions {
  // `peers.self` is the id of the process. `peers.send_bytes_max` and `peers.application_version` are ignored.
  PeersOptions peers;
  // Limits the total size of the entries, snapshot chunks and large non-Raft messages that wait to be sent, across
  // all groups and peers. Choose several times core.inflight_bytes_max.
  uint64_t bulk_bytes_max = 256 << 20;
  // Limits the total size of the votes, heartbeats, replies and small non-Raft messages that wait to be sent.
  uint64_t control_bytes_max = 16 << 20;
  CatchUpOptions catch_up;
};

// Returns InvalidArgument, naming the option, if no transport can run with `options`.
absl::Status ValidateMultiTransportOptions(const MultiTransportOptions& options);

struct MultiTransportStatistics {
  // These counters are cumulative. A frame is the unit that is written to a connection, and holds one or more
  // records. A record is a Raft message, a non-Raft message (note) or one of the transport's control messages.
  uint64_t sent_frames = 0;
  uint64_t sent_records = 0;
  uint64_t dropped_over_budget = 0;        // Counts records dropped because the send queues exceeded their byte limit.
  uint64_t dropped_unknown_group = 0;      // Counts records received for a group without a replica here.
  uint64_t dropped_other_incarnation = 0;  // Counts records received for an earlier or later replica of the group.
  // Counts records dropped because the sender's application version is below the group's minimum (its cluster version).
  uint64_t dropped_old_version = 0;
  // The remaining fields are gauges of the current state.
  uint64_t queued_bytes = 0;
  size_t catching_up = 0;
  size_t waiting_to_catch_up = 0;
};

class MultiTransport final : private Multiplexer {
 public:
  struct Host {
    Clock& clock;
    Scheduler& scheduler;
    Entropy& entropy;
    Network& network;
    PeersObserver* observer = nullptr;  // The observer receives the ids of processes, not of replicas.
  };
  // The objects in `host` must outlive this object. Requires: ValidateMultiTransportOptions(options) is OK.
  MultiTransport(const Host& host, const MultiTransportOptions& options);
  // Requires: every GroupTransport that Attach returned has been destroyed.
  ~MultiTransport() override;

  // Starts to listen. Returns an error if the address cannot be used.
  absl::Status Listen() { return peers_.Listen(); }

  // Returns the transport of this process's replica of `group`. Records for the group are dropped before this call and
  // after the result has been destroyed. The other replicas see `application_version` in ApplicationVersionOf.
  //
  // All groups share the connections to a peer's process, and one group's wrong address must not disconnect the
  // others. The returned transport therefore treats SetAddress like SuggestAddress: it uses the given address only
  // while the peer's process has no working one.
  //
  // Requires: group != 0, ProcessOf(replica) is this process, and no other replica of `group` is attached.
  std::unique_ptr<GroupTransport> Attach(uint64_t group, NodeId replica, uint32_t application_version = 0);

  // Returns the shared connections, whose methods take process ids rather than replica ids. Use them for addresses
  // and status only. An address that is set here takes precedence over those that individual groups supply.
  Peers& peers() { return peers_; }
  const Peers& peers() const { return peers_; }
  // Closes the connections to a process that has left permanently, and stops advertising its address to clients.
  void Forget(NodeId process);

  // These two methods carry notes (non-Raft messages) between processes rather than between replicas. Such a
  // message may be lost, and is limited to 64 KiB.
  void SetNoteReceiver(Topic topic, GroupTransport::ReceiveNote receive);
  void SendNote(Topic topic, NodeId process, std::string_view bytes);

  // Announces the address at which this process serves clients to its peer processes. `changed` is called, within this
  // call and later, with the sorted client addresses of this process and its peers. `changed` may be null.
  void ExchangeClientAddresses(std::string own, std::function<void(std::vector<std::string>)> changed);

  MultiTransportStatistics statistics() const;

 private:
  friend class ReplicaTransport;
  using Replicas = std::vector<std::pair<uint64_t, ReplicaTransport*>>;
  struct ClientAddress {
    uint32_t incarnation = 0;
    std::string address;
    uint64_t connection = 0;  // Holds the process's count in `accepted_` when it last sent the address.
  };

  absl::Status OnFrame(NodeId process, const Frame& frame) override;
  void OnAccepted(NodeId process) override;
  void OnConnected(NodeId process, Channel channel) override;
  void OnWritable(NodeId process, Channel channel) override;
  void OnLost(NodeId process, Channel channel) override;
  void OnGone(NodeId process) override;

  // Returns the position in `replicas_` at which the replica of `group` is, or would be inserted.
  Replicas::iterator PlaceOf(uint64_t group);
  absl::Status Deliver(const TransportRecord& record);
  void ReportTrouble(NodeId process, const absl::Status& why) const;
  void SendClientAddress(NodeId process);
  void LearnClientAddress(NodeId process, std::string address);
  void ReportClientAddresses();

  const Host host_;
  const MultiTransportOptions options_;
  Peers peers_;
  MultiTransportStatistics statistics_;
  const std::unique_ptr<SendQueues> queues_;
  const std::unique_ptr<CatchUpLimiter> limiter_;
  // This vector is sorted by group. Every received record needs a lookup here, and a tree would cause a CPU cache
  // miss at each level.
  Replicas replicas_;
  std::map<NodeId, uint64_t> accepted_;  // Counts the control connections accepted from each process.
  std::map<Topic, GroupTransport::ReceiveNote> note_receivers_;
  std::string client_address_;
  std::map<uint32_t, ClientAddress> client_addresses_;  // The key is the number of the process.
  std::function<void(std::vector<std::string>)> client_addresses_changed_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_MULTI_TRANSPORT_H_
