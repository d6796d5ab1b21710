#include "runtime/peers/peers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/codec/message_codec.h"
#include "runtime/peers/peers_parts.h"

namespace lockstep::runtime {
namespace {

// A connection outlasts a hiccup, because a new one loses what was under way, and first needs two round trips.
constexpr int64_t kElectionTimeoutsPerSilence = 4;

// Whether a message may overtake others. What AppendEntries builds on comes with the ones before it, so that those keep
// their order, even without entries.
bool IsUrgent(const Message& message) { return !std::holds_alternative<AppendEntries>(message.body); }

}  // namespace

std::string CertificateName(NodeId node) { return absl::StrCat("lockstep-node-", node.number); }

void PeersOptions::FitToElectionTimeout(int64_t micros) {
  silence_micros = kElectionTimeoutsPerSilence * micros;
  ping_micros = micros / 4;
  reconnect_max_micros = std::max(reconnect_min_micros, std::min(reconnect_max_micros, micros / 3));
}

Peers::Peers(Scheduler& scheduler, Entropy& entropy, Network& network, const PeersOptions& options,
             PeersObserver* observer)
    : scheduler_(scheduler),
      entropy_(entropy),
      network_(network),
      options_(options),
      observer_(observer),
      instance_(std::max<uint64_t>(1, entropy.Draw())) {}

Peers::~Peers() = default;

absl::Status Peers::Listen() {
  auto listener = network_.Listen(options_.listen_address,
                                  [this](std::unique_ptr<Connection> connection) { Accept(std::move(connection)); });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  return absl::OkStatus();
}

std::string Peers::address() const { return listener_ == nullptr ? "" : listener_->address(); }

void Peers::SetReceiver(uint64_t group, MessageReceiver* receiver) {
  if (receiver == nullptr) {
    receivers_.erase(group);
    sent_terms_.erase(group);
  } else {
    receivers_[group] = receiver;
  }
}

void Peers::SetAddress(NodeId peer, const std::string& address) {
  std::unique_ptr<Peer>& entry = peers_[peer];
  if (entry == nullptr || entry->address != address) entry = std::make_unique<Peer>(Peer{address, true, {}, {}, {}});
  entry->is_set = true;
}

void Peers::SuggestAddress(NodeId peer, const std::string& address) {
  std::unique_ptr<Peer>& entry = peers_[peer];
  if (entry != nullptr && (entry->is_set || entry->suggested == address)) return;
  if (entry == nullptr || entry->address != address) entry = std::make_unique<Peer>(Peer{address, false, {}, {}, {}});
  entry->suggested = address;
}

void Peers::Forget(NodeId peer) { peers_.erase(peer); }

void Peers::UnsetAddress(NodeId peer) {
  std::string announced;
  for (const auto& [number, incoming] : incoming_) {
    const std::optional<Hello>& hello = incoming->hello();
    if (!hello.has_value() || !incoming->is_established() || hello->source != peer || hello->address.empty()) continue;
    announced = hello->address;
  }
  if (announced.empty()) return Forget(peer);
  // The connections stay if the address does, because one of them may be carrying a snapshot.
  SetAddress(peer, announced);
  peers_[peer]->is_set = false;
  peers_[peer]->suggested.clear();
}

std::string Peers::AddressOf(NodeId node) const {
  if (node == options_.self) return options_.announced_address.empty() ? address() : options_.announced_address;
  const auto at = peers_.find(node);
  return at == peers_.end() ? "" : at->second->address;
}

bool Peers::IsAddressSet(NodeId peer) const {
  const auto at = peers_.find(peer);
  return at != peers_.end() && at->second->is_set;
}

absl::Status Peers::trouble(NodeId peer) const {
  const auto at = peers_.find(peer);
  return at == peers_.end() ? absl::NotFoundError("nobody has said where it is reached") : at->second->trouble;
}

std::map<NodeId, PeerTraffic> Peers::traffic() const {
  std::map<NodeId, PeerTraffic> all;
  for (const auto& [id, peer] : peers_) {
    PeerTraffic& its = all[id];
    its.received_bytes = peer->received_bytes;
    for (const auto& channel : peer->channels) its.sent_bytes += channel == nullptr ? 0 : channel->sent_bytes();
  }
  return all;
}

LinkReport Peers::link(NodeId peer) const {
  const auto at = peers_.find(peer);
  if (at == peers_.end()) return {};
  LinkReport report = at->second->link;
  for (const auto& channel : at->second->channels) report.backlog_steps += channel ? channel->backlog_steps() : 0;
  return report;
}

void Peers::Send(Envelope envelope) {
  const NodeId dest = envelope.message.dest;
  const auto at = peers_.find(dest);
  if (at == peers_.end()) return LoseContact(dest);
  if (may_send_ != nullptr && !may_send_(envelope)) return;
  Peer& peer = *at->second;
  // A slow link would spend minutes on entries that a new term or a snapshot has made useless.
  if (Term& term = sent_terms_[envelope.group]; term < envelope.message.term) {
    term = envelope.message.term;
    for (const auto& [id, any] : peers_) any->WithdrawEntries(envelope.group);
  }
  const auto* const chunk = std::get_if<InstallSnapshot>(&envelope.message.body);
  // A peer that has answered the first chunk does need the snapshot.
  if (chunk != nullptr && chunk->offset != 0) peer.WithdrawEntries(envelope.group);
  if (NoticesTo(dest, peer).Hold(envelope)) return;
  if (!IsUrgent(envelope.message)) {
    return ChannelTo(dest, peer, Channel::kMessages)
        .SendEntries(EncodeMessage(envelope), envelope.group, envelope.transit_token);
  }
  // On a slow link, one large entry or note ahead of the heartbeats and replies would otherwise cause an election.
  const Channel channel = chunk != nullptr ? Channel::kSnapshots : peer.Detour(&Outgoing::is_loaded);
  ChannelTo(dest, peer, channel).Send(EncodeMessage(envelope), /*urgent=*/true, envelope.transit_token);
}

NoticeBuffer& Peers::NoticesTo(NodeId dest, Peer& peer) {
  if (peer.notices == nullptr) {
    peer.notices = std::make_unique<NoticeBuffer>(
        scheduler_, options_.notice_delay_micros, [this, dest, &peer](const Envelope& notice) {
          ChannelTo(dest, peer, Channel::kMessages).Send(EncodeMessage(notice), IsUrgent(notice.message));
        });
  }
  return *peer.notices;
}

bool Peers::IsWritable(NodeId dest, Channel channel) const {
  const auto at = peers_.find(dest);
  if (at == peers_.end()) return true;
  const std::unique_ptr<Outgoing>& outgoing = at->second->channels[static_cast<size_t>(channel)];
  return outgoing == nullptr || outgoing->queued_bytes() == 0;
}

bool Peers::SendFrame(NodeId dest, Channel channel, std::vector<SharedBytes> frame, TransitToken token) {
  const auto at = peers_.find(dest);
  if (at == peers_.end()) return false;
  ChannelTo(dest, *at->second, channel).Send(std::move(frame), /*urgent=*/false, std::move(token));
  return true;
}

Outgoing& Peers::ChannelTo(NodeId dest, Peer& peer, Channel channel) {
  LOCKSTEP_CHECK(static_cast<size_t>(channel) < std::size(peer.channels));
  std::unique_ptr<Outgoing>& outgoing = peer.channels[static_cast<size_t>(channel)];
  if (outgoing == nullptr) {
    // The callbacks below refer to `peer`, so it must be the entry that owns them.
    LOCKSTEP_CHECK(peers_.at(dest).get() == &peer);
    Hello hello{.cluster = options_.cluster, .source = options_.self, .dest = dest, .channel = channel};
    hello.address = options_.announced_address.empty() ? address() : options_.announced_address;
    hello.application_version = options_.application_version;
    hello.instance = instance_;
    hello.progress_millis = static_cast<uint32_t>(std::max<int64_t>(1, 3 * options_.ping_micros / 2000));
    if (multiplexer_ != nullptr) hello.version_min = hello.version_max = kMultiGroupProtocolVersion;
    outgoing = std::make_unique<Outgoing>(
        scheduler_, entropy_, network_, peer.address,
        OutgoingOptions{hello, options_.checks_names ? CertificateName(dest) : "", options_.frames,
                        options_.send_bytes_max, options_.unsent_bytes_max, options_.reconnect_min_micros,
                        options_.reconnect_max_micros, options_.hello_timeout_micros, options_.ping_micros,
                        options_.silence_micros},
        Outgoing::Callbacks{[this, dest, &peer, channel] { OnReached(dest, peer, channel); },
                            [this, dest, &peer, channel](const absl::Status&) {
                              ++peer.link.losses;
                              if (multiplexer_ != nullptr) multiplexer_->OnLost(dest, channel);
                              LoseContact(dest);
                            },
                            [this, dest, &peer, channel](const absl::Status& why, bool was_up) {
                              peer.trouble = why;
                              if (observer_ != nullptr) observer_->OnDisconnected(dest, channel, why, was_up);
                            },
                            [this, dest](uint32_t version) { return CheckApplicationVersion(dest, version); },
                            [this, dest, channel] {
                              if (multiplexer_ != nullptr) multiplexer_->OnWritable(dest, channel);
                            },
                            [this, dest] { OnRefused(dest); }});
  }
  return *outgoing;
}

void Peers::LoseContact(NodeId peer) {
  for (const auto& [group, receiver] : receivers_) receiver->LoseContact(peer);
}

void Peers::OnReached(NodeId dest, Peer& peer, Channel channel) {
  peer.trouble = absl::OkStatus();
  peer.instance = peer.channels[static_cast<size_t>(channel)]->peer_instance();
  for (const auto& [number, incoming] : incoming_) {
    if (incoming->is_from(dest)) incoming->ReviewSoon();
  }
  if (observer_ != nullptr) observer_->OnConnected(dest, channel);
  if (multiplexer_ != nullptr) multiplexer_->OnConnected(dest, channel);
}

void Peers::OnRefused(NodeId peer) {
  // A peer that is still connected to this node lives, whatever is wrong with its address.
  for (const auto& [number, incoming] : incoming_) {
    if (incoming->is_from(peer) && !incoming->is_other_process()) return;
  }
  if (multiplexer_ != nullptr) multiplexer_->OnGone(peer);
  for (const auto& [group, receiver] : receivers_) receiver->OnPeerGone(peer);
}

void Peers::Deliver(Envelope&& envelope) {
  const auto at = receivers_.find(envelope.group);
  if (at != receivers_.end()) at->second->Receive(std::move(envelope));
}

void Peers::Trouble(const std::string& whom, const absl::Status& why) {
  if (observer_ != nullptr) observer_->OnTrouble(whom, why);
}

}  // namespace lockstep::runtime
