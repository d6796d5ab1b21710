// Peers: a node's connections to the other nodes of its cluster.
//
//     this node --- messages ---> peer        one connection for each peer, direction and channel: what this node says
//     this node --- snapshots --> peer        goes over those it made, what it hears comes over those made to it
//
// A connection begins with a hello, in which cluster, names and versions are checked. Messages that only matter now
// (votes, heartbeats, answers) overtake entries that wait to be sent; snapshots have a channel of their own.
// Whatever a peer's budget does not allow is dropped, and the receiver is told that contact was lost: the core sends
// again. A connection that breaks is made again, later and later, with jitter.
//
// A copy of a node can claim anything in its hello. So a caller is believed only if the same process answers at the
// address that this node has for it. Until then, its frames wait.
#ifndef LOCKSTEP_RUNTIME_PEERS_PEERS_H_
#define LOCKSTEP_RUNTIME_PEERS_PEERS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/codec/frame.h"
#include "runtime/codec/hello.h"
#include "runtime/entropy.h"
#include "runtime/message_sender.h"
#include "runtime/network.h"
#include "runtime/observers.h"
#include "runtime/peers/group_transport.h"
#include "runtime/peers/topic.h"

namespace lockstep::runtime {

class NoticeBuffer;
class Outgoing;

struct PeersOptions {
  ClusterId cluster = 0;
  NodeId self;
  std::string listen_address;     // "host:port"; port 0: any.
  std::string announced_address;  // Where others reach this node; empty: where it listens.
  // Whether a node's certificate must bear its name, rather than any name the authority has signed.
  bool checks_names = true;
  // Whether a node's certificate must be valid for the host at which this one reaches that node. Nodes whose address
  // nobody has set are refused then.
  bool checks_hosts = false;
  FrameLimits frames;
  uint64_t send_bytes_max = 128 << 20;  // Waiting for one peer and channel; more is dropped.
  uint64_t unsent_bytes_max = 1 << 20;  // Handed to a connection and not sent: what nothing can overtake any more.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t hello_timeout_micros = 2'000'000;
  int64_t ping_micros = 250'000;       // How often a connection is tested ...
  int64_t silence_micros = 1'000'000;  // ... and how long the other side may not answer.
  uint32_t application_version = 0;    // Peers are told this version in each hello (codec/hello.h).
  // Limits how long a commit notice waits for other traffic to the same peer (notice_buffer.h). An idle follower learns
  // of a commit this much later. 0 sends every notice at once.
  int64_t notice_delay_micros = 1'000;
  // While this function returns true, `checks_hosts` lets a node with an unknown address show its roster, and nothing
  // else. Its certificate must be valid for the address that it announces. The function may be null.
  std::function<bool()> hears_strangers;
  // This function is told of a hello for another node of this cluster. It may be null, and must not call the peers.
  std::function<void(const Hello&)> on_misdirected;

  // Derives the intervals of pings and reconnections from the election timeout. A node that returns is reached before
  // it can elect itself, so that it learns in time if it has forgotten its peers.
  void FitToElectionTimeout(int64_t micros);
};

// A program's own state machine states version N as this number plus N, so that it can count from 1 although a peer
// that states no version counts as version 2.
inline constexpr uint32_t kMachineVersionBase = 1 << 16;

// The name that a node's certificate must have, where connections are authenticated: "lockstep-node-3".
std::string CertificateName(NodeId node);

// A Multiplexer encodes and queues the messages of many groups itself, and uses Peers only for the connections.
class Multiplexer {
 public:
  virtual ~Multiplexer() = default;
  // Handles a frame from `peer`. An error closes the connection.
  virtual absl::Status OnFrame(NodeId peer, const Frame& frame) = 0;
  // Reports that `peer` has made a new connection for messages to this node.
  virtual void OnAccepted(NodeId peer) = 0;
  // Reports that this node's connection to `peer` is up.
  virtual void OnConnected(NodeId peer, Channel channel) = 0;
  // Reports that Peers::IsWritable holds.
  virtual void OnWritable(NodeId peer, Channel channel) = 0;
  // Reports that frames which were sent to `peer` may have been lost.
  virtual void OnLost(NodeId peer, Channel channel) = 0;
  // Reports what MessageReceiver::OnPeerGone does.
  virtual void OnGone(NodeId /*peer*/) {}
};

class Peers final : public GroupTransport {
 public:
  // `observer` may be null. Everything outlives this object.
  Peers(Scheduler& scheduler, Entropy& entropy, Network& network, const PeersOptions& options, PeersObserver* observer);
  ~Peers() override;

  // Begins to listen. Errors: those of the address.
  absl::Status Listen();
  // Where this node listens.
  std::string address() const override;

  // Messages of `group` go to `receiver` from now on; null: to nobody.
  void SetReceiver(uint64_t group, MessageReceiver* receiver) override;
  // Where a peer is reached. A peer whose address nobody has set is reached where its first hello says.
  void SetAddress(NodeId peer, const std::string& address) override;
  // The same, as the cluster remembers it: only until somebody sets it, or suggests another.
  void SuggestAddress(NodeId peer, const std::string& address) override;
  void Forget(NodeId peer) override;
  // Undoes SetAddress. If the peer has a connection to this node, it is reached where that connection's hello says.
  void UnsetAddress(NodeId peer) override;
  // Where a node is reached, this one included, as far as is known here; else empty.
  std::string AddressOf(NodeId node) const override;
  // Returns true if the peer's address comes from SetAddress.
  bool IsAddressSet(NodeId peer) const override;
  // Why the last attempt to reach a peer failed, or its last connection ended; OK while there is one, or none was
  // needed.
  absl::Status trouble(NodeId peer) const override;
  std::map<NodeId, PeerTraffic> traffic() const override;
  // Returns the announced address of each caller that is not believed, and announces another one than AddressOf.
  std::multimap<NodeId, std::string> CallersFromElsewhere() const;

  // Returns the application version of a peer that has a believed connection to this node, and nothing otherwise.
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const override;
  // Closes and refuses all connections with peers whose application version is below `minimum`. Must not be called from
  // a callback of this object.
  void RequireApplicationVersion(uint32_t minimum) override;
  // Drops the Raft messages for which `may_send` returns false. Null lets all pass.
  void FilterMessages(std::function<bool(const Envelope&)> may_send) { may_send_ = std::move(may_send); }

  void Send(Envelope envelope) override;
  LinkReport link(NodeId peer) const override;

  // ---- Notes: bytes that hosts say to each other beside the log. They go the way of messages and, like them, may get
  // lost. `receive` hears those of `group` and `topic` from now on; null: nobody. A note is below 4 MB.
  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override;
  // These two use Topic::kApplication.
  void SetNoteReceiver(uint64_t group, ReceiveNote receive);
  void SendNote(uint64_t group, NodeId dest, std::string_view bytes);
  // Works like the previous function, but the note overtakes no large one that this function has sent.
  void SendNoteInOrder(uint64_t group, NodeId dest, std::string_view bytes);
  // Sends a note that outlasts the loss of one connection, and may therefore arrive twice.
  void SendRepeatableNote(uint64_t group, NodeId dest, std::string_view bytes);

  // ---- Multiplexing. These replace messages, notes and their receivers.

  // Makes this object speak kMultiGroupProtocolVersion. Call it before Listen. `multiplexer` outlives this object.
  void SetMultiplexer(Multiplexer& multiplexer) { multiplexer_ = &multiplexer; }
  // Returns true if no earlier frame waits for the connection.
  bool IsWritable(NodeId dest, Channel channel) const;
  // Queues a frame, and connects if necessary. Returns false if the address of `dest` is unknown.
  bool SendFrame(NodeId dest, Channel channel, std::vector<SharedBytes> frame, TransitToken token = nullptr);

 private:
  class Incoming;
  struct Peer;

  void LoseContact(NodeId peer);
  void OnReached(NodeId dest, Peer& peer, Channel channel);
  void OnRefused(NodeId peer);
  void Deliver(Envelope&& envelope);
  enum class NoteMode : uint8_t { kPlain, kInOrder, kRepeatable };
  void QueueNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes, NoteMode mode);
  void DeliverNote(NodeId source, const Frame& frame);
  Outgoing& ChannelTo(NodeId dest, Peer& peer, Channel channel);
  NoticeBuffer& NoticesTo(NodeId dest, Peer& peer);
  void Accept(std::unique_ptr<Connection> connection);
  void Greet(Incoming* incoming, const Hello& hello);
  bool IsStranger(NodeId node) const;
  absl::Status CheckCertificate(const Incoming& incoming, const Hello& hello) const;
  absl::Status CheckApplicationVersion(NodeId peer, uint32_t version) const;
  void Drop(Incoming* incoming, const absl::Status& why);
  void Trouble(const std::string& whom, const absl::Status& why);

  Scheduler& scheduler_;
  Entropy& entropy_;
  Network& network_;
  const PeersOptions options_;
  PeersObserver* const observer_;
  Multiplexer* multiplexer_ = nullptr;
  std::unique_ptr<Listener> listener_;
  std::map<uint64_t, MessageReceiver*> receivers_;
  std::map<uint64_t, Term> sent_terms_;  // Holds the highest term in which each group has sent a message.
  std::map<std::pair<uint64_t, Topic>, ReceiveNote> note_receivers_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  std::map<uint64_t, std::unique_ptr<Incoming>> incoming_;  // By a number of their own.
  uint64_t next_incoming_ = 1;
  uint32_t application_version_min_ = 0;
  std::function<bool(const Envelope&)> may_send_;
  const uint64_t instance_;  // See Hello::instance.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_PEERS_H_
