// This file implements the connections that other nodes make to Peers: their handshake, and the frames that they bring.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/codec/message_codec.h"
#include "runtime/peers/peers_parts.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kFarewellMicros = 100'000;
constexpr size_t kUnsentEchoBytesMax = 4 << 10;
// A caller that is not believed loses its connection if it goes on sending while this much waits.
constexpr size_t kHeldBytesMax = 8 << 20;

int64_t HandshakeMicros(const PeersOptions& options) {
  return std::max(options.hello_timeout_micros, options.silence_micros);
}

}  // namespace

Peers::Incoming::Incoming(Peers& peers, uint64_t number, std::unique_ptr<Connection> connection)
    : peers_(peers),
      number_(number),
      connection_(std::move(connection)),
      reader_(kHelloFrameLimits),
      timer_(peers.scheduler_),
      doubt_timer_(peers.scheduler_),
      review_timer_(peers.scheduler_) {
  connection_->SetHandler(*this);
  timer_.Set(HandshakeMicros(peers_.options_),
             [this] { peers_.Drop(this, absl::DeadlineExceededError("no hello within the time allowed")); });
}

Peers::Peer* Peers::Incoming::FindPeer() const {
  const auto at = hello_.has_value() ? peers_.peers_.find(hello_->source) : peers_.peers_.end();
  return at == peers_.peers_.end() ? nullptr : at->second.get();
}

void Peers::Incoming::Welcome(const Hello& hello) {
  // A connection is welcomed once, and never if it has been refused or is meant for another cluster.
  LOCKSTEP_CHECK(!hello_.has_value() && !retired_);
  LOCKSTEP_CHECK(hello.cluster == peers_.options_.cluster);
  hello_ = hello;
  is_stranger_ = peers_.IsStranger(hello.source);
  reader_.set_limits(peers_.options_.frames);
  timer_.Stop();
}

bool Peers::Incoming::is_believed() const {
  const Peer* const peer = FindPeer();
  return is_established() && (peer == nullptr || peer->instance == hello_->instance);
}

bool Peers::Incoming::is_other_process() const {
  const Peer* const peer = FindPeer();
  return peer != nullptr && peer->instance.has_value() && *peer->instance != hello_->instance;
}

void Peers::Incoming::Review() {
  if (!is_established()) return;
  if (!is_believed()) {
    // Another process has taken the address since. If this one still runs, it calls again, and is told why.
    if (was_believed_ && is_other_process()) return Retire();
    if (!doubt_timer_.is_set()) doubt_timer_.Set(HandshakeMicros(peers_.options_), [this] { Disbelieve(); });
    return peers_.ChannelTo(hello_->source, *FindPeer(), Channel::kMessages).Open();
  }
  doubt_timer_.Stop();
  const bool is_new = !std::exchange(was_believed_, true);
  if (is_new && peers_.multiplexer_ != nullptr && hello_->channel == Channel::kMessages)
    peers_.multiplexer_->OnAccepted(hello_->source);
  while (!held_.empty() && is_believed()) {
    const Frame frame = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= kFramePrefixBytes + frame.header.size() + frame.payload.size();
    Deliver(frame);
  }
}

void Peers::Incoming::ReviewSoon() {
  review_timer_.Set(0, [this] { Review(); });
}

// The refusal follows a reply that has accepted the hello. Release 0.4.0 closes the connection without reading it.
void Peers::Incoming::Disbelieve() {
  if (is_believed()) return Review();
  const Peer& peer = *FindPeer();
  const std::string found = !peer.trouble.ok()   ? absl::StrCat("which does not answer (", peer.trouble.message(), ")")
                            : is_other_process() ? "where another process answers"
                                                 : "which has not answered yet";
  const std::string reason = absl::StrCat(
      "node ", ToString(hello_->source), " is registered at ", peer.address, ", ", found, ", so the caller at ",
      hello_->address,
      " takes no part. Stop it if it is a copy. If the member has moved, run 'etcdctl member update'; a program passes "
      "the new address to AddMember, or in `addresses`");
  Write(EncodeHelloReply({0, reason, peers_.options_.self}));
  peers_.Drop(this, absl::PermissionDeniedError(reason));
}

void Peers::Incoming::Retire() {
  // A copy's connection says nothing about the link to the peer.
  if (Peer* const peer = FindPeer(); peer != nullptr && (was_believed_ || !is_other_process())) ++peer->link.losses;
  retired_ = true;
  doubt_timer_.Stop();
  timer_.Set(kFarewellMicros, [this] { peers_.incoming_.erase(number_); });
}

void Peers::Incoming::OnClosed(const absl::Status& why) {
  if (!retired_) peers_.Drop(this, why);
}

void Peers::Incoming::OnBytes(size_t count) {
  if (Peer* const peer = FindPeer()) peer->received_bytes += count;
  if (is_established() && hello_->progress_millis != 0 && !timer_.is_set()) {
    timer_.Set(int64_t{hello_->progress_millis} * 1000, [this] { ReportProgress(); });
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

// Bytes have arrived, but no ping. A long round trip explains that too, unless a frame is still incomplete.
void Peers::Incoming::ReportProgress() {
  Peer* const peer = FindPeer();
  if (peer != nullptr && reader_.needed_bytes() > kFramePrefixBytes) ++peer->link.backlog_steps;
  Answer(FrameKind::kProgress);
}

void Peers::Incoming::Answer(FrameKind kind) {
  // In any other state, the timer is the one that closes this connection.
  LOCKSTEP_CHECK(is_established());
  timer_.Stop();
  // A peer that has not read the earlier answers learns nothing from another one.
  if (connection_->unsent_bytes() < kUnsentEchoBytesMax) Write(EncodeFrameHead(kind, "", 0));
}

void Peers::Incoming::Take(const Frame& frame) {
  if (!hello_.has_value()) {
    const auto hello = DecodeHello(frame);
    if (!hello.ok()) return peers_.Drop(this, hello.status());
    return peers_.Greet(this, *hello);
  }
  if (is_stranger_ && !(peers_.IsStranger(hello_->source) && peers_.options_.hears_strangers())) {
    return peers_.Drop(this, absl::UnavailableError("the members have changed, so its certificate is checked again"));
  }
  if (frame.kind == FrameKind::kPing) {
    Answer(FrameKind::kPing);
    return Review();
  }
  if (was_believed_ && held_.empty() && is_believed()) return Deliver(frame);
  if (held_bytes_ > kHeldBytesMax && !is_believed()) return Disbelieve();
  held_.push_back(frame);
  held_bytes_ += kFramePrefixBytes + frame.header.size() + frame.payload.size();
  Review();
}

void Peers::Incoming::Deliver(const Frame& frame) {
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
    reply.instance = instance_;
    absl::Status status = CheckCertificate(*incoming, hello);
    if (status.ok()) status = CheckApplicationVersion(hello.source, ApplicationVersion(hello));
    if (!status.ok()) reply = {0, std::string(status.message()), options_.self};
  }
  incoming->Write(EncodeHelloReply(reply));
  // A leader that adds this node asks for its id in this way.
  if (hello.cluster == options_.cluster && hello.dest == kNoNode) return incoming->Retire();
  const bool is_misdirected = hello.cluster == options_.cluster && hello.dest != options_.self;
  if (is_misdirected && options_.on_misdirected != nullptr && CheckCertificate(*incoming, hello).ok()) {
    options_.on_misdirected(hello);
  }
  if (reply.version == 0) {
    Trouble(absl::StrCat("node ", ToString(hello.source)), absl::PermissionDeniedError(reply.reason));
    return incoming->Retire();
  }
  // The caller has made a new connection: the old one, if it still seems to be there, is dead. After a pause of this
  // node, the hellos of both may be read in either order, so the order of their acceptance decides.
  bool is_later = false;
  for (const auto& [number, other] : incoming_) {
    is_later = is_later || other.get() == incoming;
    const bool replaced = other->hello().has_value() && other->hello()->source == hello.source &&
                          other->hello()->instance == hello.instance && other->hello()->channel == hello.channel;
    if (replaced && is_later && other->is_established()) return incoming->Retire();
    if (replaced) other->Retire();
  }
  incoming->Welcome(hello);
  if (!hello.address.empty() && !peers_.contains(hello.source))
    peers_[hello.source] = std::make_unique<Peer>(Peer{.address = hello.address});
  if (const auto peer = peers_.find(hello.source); peer != peers_.end()) {
    for (const auto& channel : peer->second->channels) {
      if (channel != nullptr) channel->PeerIsThere();
    }
  }
  incoming->Review();
}

void Peers::Drop(Incoming* incoming, const absl::Status& why) {
  const std::string whom = incoming->hello().has_value() ? absl::StrCat("node ", ToString(incoming->hello()->source))
                                                         : std::string("a connection without a hello");
  Trouble(whom, why);
  incoming->Retire();
}

std::multimap<NodeId, std::string> Peers::CallersFromElsewhere() const {
  std::multimap<NodeId, std::string> callers;
  for (const auto& [number, incoming] : incoming_) {
    if (!incoming->is_established() || incoming->is_believed()) continue;
    const Hello& hello = *incoming->hello();
    if (!hello.address.empty() && hello.address != AddressOf(hello.source))
      callers.emplace(hello.source, hello.address);
  }
  return callers;
}

std::optional<uint32_t> Peers::ApplicationVersionOf(NodeId peer) const {
  for (const auto& [number, incoming] : incoming_) {
    if (!incoming->is_from(peer) || !incoming->is_believed()) continue;
    if (incoming->hello()->channel == Channel::kMessages) return ApplicationVersion(*incoming->hello());
  }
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

}  // namespace lockstep::runtime
