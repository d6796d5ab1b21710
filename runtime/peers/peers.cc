#include "runtime/peers/peers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/codec/message_codec.h"
#include "runtime/little_endian.h"
#include "runtime/peers/notice_buffer.h"
#include "runtime/peers/outgoing.h"

namespace lockstep::runtime {
namespace {

// What is larger does not go before others.
constexpr size_t kUrgentNoteBytesMax = 64 << 10;

// A note's label is its group and its topic (topic.h).
constexpr size_t kNoteLabelBytes = sizeof(uint64_t) + sizeof(Topic);

// Whether a message may overtake others. What AppendEntries builds on comes with the ones before it, so that those keep
// their order, even without entries.
bool IsUrgent(const Message& message) { return !std::holds_alternative<AppendEntries>(message.body); }

bool IsRosterNote(const Frame& frame) {
  if (frame.kind != FrameKind::kNote || frame.header.size() < sizeof(uint64_t)) return false;
  const std::string_view label = frame.payload.view();
  const uint64_t group = label.size() < kNoteLabelBytes ? 0 : LoadLittle<uint64_t>(label.data());
  return LoadLittle<uint64_t>(frame.header.view().data()) == NoteKey(group, Topic::kAcknowledgedPositions);
}

}  // namespace

std::string CertificateName(NodeId node) { return absl::StrCat("lockstep-node-", node.number); }

void PeersOptions::FitToElectionTimeout(int64_t micros) {
  silence_micros = micros;
  ping_micros = micros / 4;
  reconnect_max_micros = std::max(reconnect_min_micros, std::min(reconnect_max_micros, micros / 3));
}

struct Peers::Peer {
  // Returns the channel for a small frame that may overtake others: that of the messages, unless only it `is_slow`.
  Channel Detour(bool (Outgoing::*is_slow)() const) const {
    const auto holds = [&](Channel channel) {
      const std::unique_ptr<Outgoing>& outgoing = channels[static_cast<size_t>(channel)];
      return outgoing != nullptr && (*outgoing.*is_slow)();
    };
    return holds(Channel::kMessages) && !holds(Channel::kSnapshots) ? Channel::kSnapshots : Channel::kMessages;
  }

  std::string address;
  bool is_set = false;  // By SetAddress, not by the peer's own hello.
  absl::Status trouble;
  std::unique_ptr<Outgoing> channels[2];
  std::string suggested;  // Whatever its hello says.
  // The chunk of a snapshot that was sent last, and its group.
  std::pair<uint64_t, InstallSnapshot> chunk;
  uint64_t received_bytes = 0;
  std::unique_ptr<NoticeBuffer> notices;  // The first message creates it.
  std::weak_ptr<const void> ordered_note;  // Holds the token of the last large note of SendNoteInOrder.
};

// A connection that another node made to this one.
class Peers::Incoming final : public ConnectionHandler {
 public:
  Incoming(Peers& peers, uint64_t number, std::unique_ptr<Connection> connection)
      : peers_(peers),
        number_(number),
        connection_(std::move(connection)),
        reader_(kHelloFrameLimits),
        timer_(peers.scheduler_) {
    connection_->SetHandler(*this);
    timer_.Set(peers_.options_.hello_timeout_micros,
               [this] { peers_.Drop(this, absl::DeadlineExceededError("no hello within the time allowed")); });
  }

  uint64_t number() const { return number_; }
  const std::optional<Hello>& hello() const { return hello_; }
  const Connection& connection() const { return *connection_; }
  bool is_established() const { return hello_.has_value() && !retired_; }

  void Welcome(const Hello& hello) {
    hello_ = hello;
    is_stranger_ = peers_.IsStranger(hello.source);
    reader_.set_limits(peers_.options_.frames);
    timer_.Stop();
  }
  void Write(SharedBytes bytes) { connection_->Write({std::move(bytes)}); }
  // Hears nothing more, and is let go once what was written has had time to leave.
  void Retire() {
    retired_ = true;
    timer_.Set(kFarewellMicros, [this] { peers_.incoming_.erase(number_); });
  }

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    if (!retired_) peers_.Drop(this, why);
  }
  void OnBytes(size_t count) override {
    if (hello_.has_value()) {
      const auto peer = peers_.peers_.find(hello_->source);
      if (peer != peers_.peers_.end()) peer->second->received_bytes += count;
    }
    if (is_established() && hello_->progress_millis != 0 && !timer_.is_set()) {
      timer_.Set(int64_t{hello_->progress_millis} * 1000, [this] { Answer(FrameKind::kProgress); });
    }
    reader_.Filled(count);
    while (!retired_) {
      const auto frame = reader_.Next();
      if (!frame.ok()) return peers_.Drop(this, frame.status());
      if (!frame->has_value()) return;
      Take(**frame);
    }
    reader_ = FrameReader(peers_.options_.frames);
  }

 private:
  static constexpr int64_t kFarewellMicros = 100'000;
  static constexpr size_t kUnsentEchoBytesMax = 4 << 10;

  // Sends the echo of a ping, or a progress report.
  void Answer(FrameKind kind) {
    timer_.Stop();
    // A peer that has not read the earlier answers learns nothing from another one.
    if (connection_->unsent_bytes() < kUnsentEchoBytesMax) Write(EncodeFrameHead(kind, "", 0));
  }

  void Take(const Frame& frame) {
    if (!hello_.has_value()) {
      const auto hello = DecodeHello(frame);
      if (!hello.ok()) return peers_.Drop(this, hello.status());
      return peers_.Greet(this, *hello);
    }
    if (is_stranger_ && !(peers_.IsStranger(hello_->source) && peers_.options_.hears_strangers())) {
      return peers_.Drop(this, absl::UnavailableError("the members have changed, so its certificate is checked again"));
    }
    if (frame.kind == FrameKind::kPing) return Answer(FrameKind::kPing);
    if (peers_.multiplexer_ != nullptr) {
      const absl::Status status = peers_.multiplexer_->OnFrame(hello_->source, frame);
      if (!status.ok()) peers_.Drop(this, status);
      return;
    }
    if (is_stranger_ && !IsRosterNote(frame)) return;
    if (frame.kind == FrameKind::kNote) return peers_.DeliverNote(hello_->source, frame);
    if (frame.kind != FrameKind::kMessage) {
      return peers_.Drop(this, absl::InvalidArgumentError("a second hello"));
    }
    auto envelope = DecodeMessage(frame);
    if (!envelope.ok()) return peers_.Drop(this, envelope.status());
    if (envelope->message.source != hello_->source || envelope->message.dest != peers_.options_.self) {
      return peers_.Drop(this, absl::InvalidArgumentError("a message from or to somebody else"));
    }
    peers_.Deliver(*std::move(envelope));
  }

  Peers& peers_;
  const uint64_t number_;
  const std::unique_ptr<Connection> connection_;
  FrameReader reader_;
  std::optional<Hello> hello_;
  bool is_stranger_ = false;
  bool retired_ = false;
  Timer timer_;  // Ends the wait for the hello, then sends each progress report, and finally ends the farewell.
};

Peers::Peers(Scheduler& scheduler, Entropy& entropy, Network& network, const PeersOptions& options,
             PeersObserver* observer)
    : scheduler_(scheduler), entropy_(entropy), network_(network), options_(options), observer_(observer) {}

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

std::optional<uint32_t> Peers::ApplicationVersionOf(NodeId peer) const {
  for (const auto& [number, incoming] : incoming_) {
    if (!incoming->is_established()) continue;
    const Hello& hello = *incoming->hello();
    if (hello.source == peer && hello.channel == Channel::kMessages) return ApplicationVersion(hello);
  }
  // A node of the first release connects only when it has a Raft message to send, so its reply to a hello counts too.
  const auto at = peers_.find(peer);
  if (at == peers_.end()) return std::nullopt;
  const std::unique_ptr<Outgoing>& outgoing = at->second->channels[static_cast<size_t>(Channel::kMessages)];
  if (outgoing != nullptr && outgoing->reaches_first_release()) return kProtocolVersionMin;
  return std::nullopt;
}

void Peers::RequireApplicationVersion(uint32_t minimum) {
  if (std::exchange(application_version_min_, minimum) >= minimum) return;
  for (const auto& [number, incoming] : incoming_) {
    if (!incoming->is_established()) continue;
    const absl::Status status =
        CheckApplicationVersion(incoming->hello()->source, ApplicationVersion(*incoming->hello()));
    if (!status.ok()) Drop(incoming.get(), status);
  }
  for (const auto& [id, peer] : peers_) {
    for (const auto& channel : peer->channels) {
      if (channel != nullptr) channel->CheckVersion();
    }
  }
}

absl::Status Peers::CheckApplicationVersion(NodeId peer, uint32_t version) const {
  if (version >= application_version_min_) return absl::OkStatus();
  const uint32_t base = application_version_min_ > kMachineVersionBase ? kMachineVersionBase : 0;
  return absl::FailedPreconditionError(absl::StrCat("node ", ToString(peer), " supports cluster version ",
                                                    std::max(version, base) - base, ", but the cluster is at version ",
                                                    application_version_min_ - base, ": upgrade that node"));
}

void Peers::Send(Envelope envelope) {
  const NodeId dest = envelope.message.dest;
  const auto at = peers_.find(dest);
  if (at == peers_.end()) return LoseContact(dest);
  if (may_send_ != nullptr && !may_send_(envelope)) return;
  if (NoticesTo(dest, *at->second).Hold(envelope)) return;
  Channel channel =
      std::holds_alternative<InstallSnapshot>(envelope.message.body) ? Channel::kSnapshots : Channel::kMessages;
  const bool urgent = IsUrgent(envelope.message);
  // On a slow link, one large entry or note ahead of the heartbeats and replies would otherwise cause an election.
  if (urgent && channel == Channel::kMessages) channel = at->second->Detour(&Outgoing::is_loaded);
  Outgoing& outgoing = ChannelTo(dest, *at->second, channel);
  if (const auto* const chunk = std::get_if<InstallSnapshot>(&envelope.message.body); chunk != nullptr) {
    // The core asks again while a slow network still takes it: once is enough.
    std::pair<uint64_t, InstallSnapshot> sent{envelope.group, *chunk};
    if (outgoing.is_sending() && at->second->chunk == sent) return;
    at->second->chunk = std::move(sent);
  }
  outgoing.Send(EncodeMessage(envelope), urgent, envelope.transit_token);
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
  std::unique_ptr<Outgoing>& outgoing = peer.channels[static_cast<size_t>(channel)];
  if (outgoing == nullptr) {
    Hello hello{.cluster = options_.cluster, .source = options_.self, .dest = dest, .channel = channel};
    hello.address = options_.announced_address.empty() ? address() : options_.announced_address;
    hello.application_version = options_.application_version;
    hello.progress_millis = static_cast<uint32_t>(std::max<int64_t>(1, 3 * options_.ping_micros / 2000));
    if (multiplexer_ != nullptr) hello.version_min = hello.version_max = kMultiGroupProtocolVersion;
    outgoing = std::make_unique<Outgoing>(
        scheduler_, entropy_, network_, peer.address,
        OutgoingOptions{hello, options_.checks_names ? CertificateName(dest) : "", options_.frames,
                        options_.send_bytes_max, options_.unsent_bytes_max, options_.reconnect_min_micros,
                        options_.reconnect_max_micros, options_.hello_timeout_micros, options_.ping_micros,
                        options_.silence_micros},
        Outgoing::Callbacks{[this, dest, &peer, channel] {
                              peer.trouble = absl::OkStatus();
                              if (observer_ != nullptr) observer_->OnConnected(dest, channel);
                              if (multiplexer_ != nullptr) multiplexer_->OnConnected(dest, channel);
                            },
                            [this, dest, channel](const absl::Status&) {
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
                            }});
  }
  return *outgoing;
}

void Peers::SetNoteReceiver(uint64_t group, ReceiveNote receive) {
  SetNoteReceiver(group, Topic::kApplication, std::move(receive));
}

void Peers::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  if (receive == nullptr) {
    note_receivers_.erase({group, topic});
  } else {
    note_receivers_[{group, topic}] = std::move(receive);
  }
}

void Peers::SendNote(uint64_t group, NodeId dest, std::string_view bytes) {
  SendNote(group, Topic::kApplication, dest, bytes);
}

void Peers::SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) {
  QueueNote(group, topic, dest, bytes, /*keeps_order=*/false);
}

void Peers::SendNoteInOrder(uint64_t group, NodeId dest, std::string_view bytes) {
  QueueNote(group, Topic::kApplication, dest, bytes, /*keeps_order=*/true);
}

void Peers::QueueNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes, bool keeps_order) {
  const auto at = peers_.find(dest);
  std::string header;
  AppendLittle(header, NoteKey(group, topic));
  header.append(bytes);
  if (header.size() > options_.frames.header_bytes_max) {
    return Trouble("node " + ToString(dest), absl::InvalidArgumentError(absl::StrCat(
                                                 "a note of ", bytes.size(), " bytes is not sent, at most ",
                                                 options_.frames.header_bytes_max - sizeof group, " can be")));
  }
  if (at == peers_.end()) return;
  // A note may answer a forwarded write, whose commit the follower should know before it answers its client.
  if (at->second->notices != nullptr) at->second->notices->Flush();
  std::vector<SharedBytes> parts = {EncodeFrameHead(FrameKind::kNote, header, group == 0 ? 0 : kNoteLabelBytes)};
  if (group != 0) {
    std::string label;
    AppendLittle(label, group);
    label.push_back(static_cast<char>(topic));
    parts.emplace_back(std::move(label));
  }
  const bool is_large = bytes.size() > kUrgentNoteBytesMax;
  const bool is_urgent = !is_large && (!keeps_order || at->second->ordered_note.expired());
  TransitToken token;
  if (is_large && keeps_order) at->second->ordered_note = token = std::make_shared<char>();
  // On a slow link, the answer to a forwarded renewal would otherwise wait for entries that the socket has taken.
  const bool may_detour = is_urgent && topic == Topic::kApplication;
  const Channel channel = may_detour ? at->second->Detour(&Outgoing::lags) : Channel::kMessages;
  ChannelTo(dest, *at->second, channel).Send(std::move(parts), is_urgent, std::move(token));
}

void Peers::DeliverNote(NodeId source, const Frame& frame) {
  const std::string_view header = frame.header.view();
  const std::string_view label = frame.payload.view();
  if (header.size() < sizeof(uint64_t) || (!label.empty() && label.size() < kNoteLabelBytes)) {
    return Trouble("node " + ToString(source), absl::InvalidArgumentError("a truncated note is dropped"));
  }
  const auto key = LoadLittle<uint64_t>(header.data());
  const std::string_view note = header.substr(sizeof key);
  if (label.empty()) {
    if (const ReceiveNote* const receive = FindUnlabelledReceiver(key)) (*receive)(source, note);
    return;
  }
  const auto group = LoadLittle<uint64_t>(label.data());
  const auto topic = static_cast<Topic>(label[sizeof group]);
  const auto at = note_receivers_.find({group, topic});
  if (at == note_receivers_.end()) return;
  // A frame's checksum covers the key but not the label.
  if (NoteKey(group, topic) != key) {
    return Trouble("node " + ToString(source), absl::InvalidArgumentError("a note with a damaged label is dropped"));
  }
  at->second(source, note);
}

// A note without a label is of group 0, or comes from a released node of any group. If this process has group 0, a key
// of that group never reaches another one.
const Peers::ReceiveNote* Peers::FindUnlabelledReceiver(uint64_t key) const {
  const bool has_group_zero = !note_receivers_.empty() && note_receivers_.begin()->first.first == 0;
  const bool is_of_group_zero =
      has_group_zero && std::ranges::any_of(kTopics, [key](Topic topic) { return NoteKey(0, topic) == key; });
  for (const auto& [label, receive] : note_receivers_) {
    const auto& [group, topic] = label;
    if (NoteKey(group, topic) == key && (group == 0 || !is_of_group_zero)) return &receive;
  }
  return nullptr;
}

void Peers::LoseContact(NodeId peer) {
  for (const auto& [group, receiver] : receivers_) receiver->LoseContact(peer);
}

void Peers::Deliver(Envelope&& envelope) {
  const auto at = receivers_.find(envelope.group);
  if (at != receivers_.end()) at->second->Receive(std::move(envelope));
}

void Peers::Accept(std::unique_ptr<Connection> connection) {
  const uint64_t number = next_incoming_++;
  incoming_[number] = std::make_unique<Incoming>(*this, number, std::move(connection));
}

// Returns true if there is no trusted address against which the certificate of `node` could be checked.
bool Peers::IsStranger(NodeId node) const {
  if (!options_.checks_hosts) return false;
  const auto known = peers_.find(node);
  return known == peers_.end() || (!known->second->is_set && known->second->suggested.empty());
}

// Whether whoever calls is the node that it says it is.
absl::Status Peers::CheckCertificate(const Incoming& incoming, const Hello& hello) const {
  const std::string name = incoming.connection().peer_name();
  if (options_.checks_names && !name.empty() && name != CertificateName(hello.source)) {
    return absl::PermissionDeniedError(
        absl::StrCat("the certificate is of ", name, ", not of ", CertificateName(hello.source)));
  }
  if (!options_.checks_hosts) return absl::OkStatus();
  const auto known = peers_.find(hello.source);
  if (known != peers_.end() && known->second->is_set) return incoming.connection().CheckHost(known->second->address);
  if (known != peers_.end() && !known->second->suggested.empty()) {
    return incoming.connection().CheckHost(known->second->suggested);
  }
  if (options_.hears_strangers != nullptr && options_.hears_strangers()) {
    return incoming.connection().CheckHost(hello.address);
  }
  return absl::PermissionDeniedError(absl::StrCat("node ", ToString(hello.source), " is not known here (yet)"));
}

void Peers::Greet(Incoming* incoming, const Hello& hello) {
  const auto answer = multiplexer_ != nullptr ? AnswerMultiGroupHello : AnswerHello;
  HelloReply reply = answer(hello, options_.cluster, options_.self);
  if (reply.version != 0) {
    reply.application_version = options_.application_version;
    absl::Status status = CheckCertificate(*incoming, hello);
    if (status.ok()) status = CheckApplicationVersion(hello.source, ApplicationVersion(hello));
    if (!status.ok()) reply = {0, std::string(status.message()), options_.self};
  }
  incoming->Write(EncodeHelloReply(reply));
  const bool is_misdirected = hello.cluster == options_.cluster && hello.dest != options_.self;
  if (is_misdirected && options_.on_misdirected != nullptr && CheckCertificate(*incoming, hello).ok()) {
    options_.on_misdirected(hello);
  }
  if (reply.version == 0) {
    Trouble(absl::StrCat("node ", ToString(hello.source)), absl::PermissionDeniedError(reply.reason));
    return incoming->Retire();
  }
  // The caller has made a new connection: the old one, if it still seems to be there, is dead.
  for (const auto& [number, other] : incoming_) {
    const bool replaced = other->hello().has_value() && other->hello()->source == hello.source &&
                          other->hello()->channel == hello.channel;
    if (replaced) other->Retire();
  }
  incoming->Welcome(hello);
  std::unique_ptr<Peer>& peer = peers_[hello.source];
  if (multiplexer_ != nullptr && hello.channel == Channel::kMessages) multiplexer_->OnAccepted(hello.source);
  const bool learn = !hello.address.empty() && (peer == nullptr || (!peer->is_set && peer->address != hello.address));
  if (learn) {
    const std::string suggested = peer == nullptr ? "" : peer->suggested;
    peer = std::make_unique<Peer>(Peer{hello.address, false, {}, {}, suggested});
  }
  if (peer == nullptr) {
    peers_.erase(hello.source);
    return;
  }
  for (const auto& channel : peer->channels) {
    if (channel != nullptr) channel->PeerIsThere();
  }
}

void Peers::Drop(Incoming* incoming, const absl::Status& why) {
  const std::string whom = incoming->hello().has_value() ? absl::StrCat("node ", ToString(incoming->hello()->source))
                                                         : std::string("a connection without a hello");
  Trouble(whom, why);
  incoming->Retire();
}

void Peers::Trouble(const std::string& whom, const absl::Status& why) {
  if (observer_ != nullptr) observer_->OnTrouble(whom, why);
}

}  // namespace lockstep::runtime
