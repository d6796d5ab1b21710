#include "extras/groups/host/transport/replica_transport.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/host/transport/catch_up_limiter.h"
#include "runtime/prefetch.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kNoteBytesMax = 4 << 20;

// An AppendEntries without entries also uses the bulk connection, because it must not overtake earlier entries.
bool IsBulk(const Message& message) {
  return std::holds_alternative<AppendEntries>(message.body) || std::holds_alternative<InstallSnapshot>(message.body);
}

}  // namespace

ReplicaTransport::Route::Route(ReplicaTransport& owner, NodeId peer_id)
    : peer(peer_id),
      control(*owner.shared_.queues_, ProcessOf(peer), Channel::kMessages,
              [this, &owner] { owner.LoseContact(*this); }),
      bulk(*owner.shared_.queues_, ProcessOf(peer), Channel::kSnapshots, [this, &owner] { owner.LoseContact(*this); }) {
}

ReplicaTransport::ReplicaTransport(MultiTransport& shared, uint64_t group, NodeId self, uint32_t application_version)
    : shared_(shared), group_(group), self_(self), application_version_(application_version) {
  const auto place = shared_.PlaceOf(group);
  LOCKSTEP_CHECK(place == shared_.replicas_.end() || place->first != group);
  shared_.replicas_.emplace(place, group, this);
}

ReplicaTransport::~ReplicaTransport() {
  receiver_ = nullptr;
  shared_.replicas_.erase(shared_.PlaceOf(group_));
  shared_.limiter_->Release(group_);
}

// ---- Sending -------------------------------------------------------------------------------------------

ReplicaTransport::Route* ReplicaTransport::FindRoute(NodeId peer) const {
  for (const auto& [id, route] : routes_) {
    if (id == peer) return route.get();
  }
  return nullptr;
}

ReplicaTransport::Route& ReplicaTransport::RouteTo(NodeId peer) {
  if (Route* const route = FindRoute(peer); route != nullptr) return *route;
  return *routes_.emplace_back(peer, std::make_unique<Route>(*this, peer)).second;
}

void ReplicaTransport::Forget(NodeId peer) {
  const auto at = std::ranges::find_if(routes_, [peer](const auto& each) { return each.first == peer; });
  if (at != routes_.end()) routes_.erase(at);
}

// Returns the route to `peer` for a message that is about to be sent. If the connection was lost, it suggests the
// peer's address to the connection layer again. It also repeats an unanswered request for permission to send
// catch-up data. Doing both here means that neither needs a timer.
ReplicaTransport::Route& ReplicaTransport::PrepareRoute(NodeId peer) {
  Route& route = RouteTo(peer);
  if (std::exchange(route.was_lost, false)) OfferAddress(route);
  if (route.permission == Permission::kRequested) RenewRequest(route);
  return route;
}

void ReplicaTransport::Send(Envelope envelope) {
  const Message& message = envelope.message;
  LOCKSTEP_CHECK(envelope.group == group_ && message.source == self_);
  // A destination on this same process can only be another incarnation of this replica, which has been removed.
  if (ProcessOf(message.dest) == ProcessOf(self_)) return LoseContact(RouteTo(message.dest));
  Route& route = PrepareRoute(message.dest);
  const SendQueues::Purpose purpose = PurposeOf(message);
  if (purpose != SendQueues::Purpose::kOther && !AdmitCatchUp(route)) return;
  OutgoingRecord record = EncodeMessageRecord(envelope, application_version_, shared_.options_.peers.frames);
  record.transit_token = std::move(envelope.transit_token);
  (IsBulk(message) ? route.bulk : route.control).Push(std::move(record), purpose);
  if (slot_.has_value()) TrackProgress(message);
}

void ReplicaTransport::SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) {
  LOCKSTEP_CHECK(group == group_);
  QueueNote(topic, dest, bytes, bytes.size() > kControlNoteBytesMax);
}

void ReplicaTransport::SendBulkNote(Topic topic, NodeId dest, std::string_view bytes) {
  QueueNote(topic, dest, bytes, /*is_bulk=*/true);
}

void ReplicaTransport::QueueNote(Topic topic, NodeId dest, std::string_view bytes, bool is_bulk) {
  if (bytes.size() > kNoteBytesMax) {
    return shared_.ReportTrouble(
        ProcessOf(dest),
        absl::InvalidArgumentError(absl::StrCat("group ", group_, ": a note of ", bytes.size(),
                                                " bytes exceeds the limit of ", kNoteBytesMax, " and is not sent")));
  }
  if (ProcessOf(dest) == ProcessOf(self_)) return;
  Route& route = PrepareRoute(dest);
  (is_bulk ? route.bulk : route.control)
      .Push(EncodeNoteRecord({group_, self_, dest, application_version_}, topic, bytes, shared_.options_.peers.frames));
}

void ReplicaTransport::SendControl(Route& route, TransportRecordKind kind) {
  route.control.Push(EncodeControlRecord(kind, {group_, self_, route.peer, application_version_}));
}

void ReplicaTransport::LoseContact(Route& route) {
  route.was_lost = true;
  if (receiver_ != nullptr) receiver_->LoseContact(route.peer);
}

void ReplicaTransport::OnProcessGone(NodeId process) {
  for (const auto& [peer, route] : routes_) {
    if (receiver_ != nullptr && ProcessOf(peer) == process) receiver_->OnPeerGone(peer);
  }
}

// ---- Receiving -----------------------------------------------------------------------------------------

void ReplicaTransport::SetReceiver(uint64_t group, MessageReceiver* receiver) {
  LOCKSTEP_CHECK(group == group_);
  receiver_ = receiver;
}

void ReplicaTransport::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  LOCKSTEP_CHECK(group == group_);
  if (receive == nullptr) {
    note_receivers_.erase(topic);
  } else {
    note_receivers_[topic] = std::move(receive);
  }
}

void ReplicaTransport::Prefetch(NodeId peer) const {
  PrefetchLine(receiver_);
  if (const Route* const route = FindRoute(peer); route != nullptr) PrefetchObjects(route);
}

absl::Status ReplicaTransport::Deliver(const TransportRecord& record) {
  if (record.label.dest != self_) {
    ++shared_.statistics_.dropped_other_incarnation;
    return absl::OkStatus();
  }
  Route& route = RouteTo(record.label.source);
  route.received_bytes += record.bytes;
  RecordVersion(route, record.label.application_version);
  if (route.application_version < application_version_min_) {
    ++shared_.statistics_.dropped_old_version;
    return absl::OkStatus();
  }
  switch (record.kind) {
    case TransportRecordKind::kMessage:
    case TransportRecordKind::kHeartbeat:
    case TransportRecordKind::kHeartbeatReply:
      return DeliverMessage(route, record);
    case TransportRecordKind::kNote:
      return DeliverNote(record);
    case TransportRecordKind::kCatchUpRequest:
      OnSlotRequested(route);
      break;
    case TransportRecordKind::kCatchUpGranted:
      SetPermission(route, Permission::kGranted);
      break;
    case TransportRecordKind::kCatchUpDeferred:
      SetPermission(route, Permission::kDeferred);
      break;
    case TransportRecordKind::kCatchUpEnded:
      if (route.permission == Permission::kGranted) SetPermission(route, Permission::kNone);
      break;
    case TransportRecordKind::kClientAddress:
      return absl::InvalidArgumentError("a client address names a group");
  }
  return absl::OkStatus();
}

absl::Status ReplicaTransport::DeliverMessage(Route& route, const TransportRecord& record) {
  absl::StatusOr<Envelope> envelope = DecodeMessageRecord(record);
  if (!envelope.ok()) return envelope.status();
  if (receiver_ == nullptr) return absl::OkStatus();
  if (PurposeOf(envelope->message) != SendQueues::Purpose::kOther) OnCatchUpReceived(route, envelope->message);
  receiver_->Receive(*std::move(envelope));
  return absl::OkStatus();
}

absl::Status ReplicaTransport::DeliverNote(const TransportRecord& record) {
  const absl::StatusOr<DecodedNote> note = DecodeNoteRecord(record);
  if (!note.ok()) return note.status();
  // These non-Raft messages count as catch-up progress. A state machine may use them to fetch data while it
  // installs a snapshot, and the Raft core reports no progress during that time.
  if (note->topic == Topic::kMachine || note->topic == Topic::kApplication) RecordProgress();
  const auto at = note_receivers_.find(note->topic);
  if (at != note_receivers_.end()) at->second(record.label.source, note->bytes);
  return absl::OkStatus();
}

// ---- Addresses and status ------------------------------------------------------------------------------

void ReplicaTransport::SuggestAddress(NodeId peer, const std::string& address) {
  if (ProcessOf(peer) == ProcessOf(self_)) return;
  Route& route = RouteTo(peer);
  route.address = address;
  OfferAddress(route);
}

// Suggests this group's address for the peer's process, but only while that process is unreachable. Connections
// are shared, so one group's mistyped or outdated address must not disconnect the other groups.
void ReplicaTransport::OfferAddress(const Route& route) {
  const NodeId process = ProcessOf(route.peer);
  Peers& peers = shared_.peers_;
  if (!route.address.empty() && !peers.trouble(process).ok()) peers.SuggestAddress(process, route.address);
}

absl::Status ReplicaTransport::trouble(NodeId peer) const {
  absl::Status status = shared_.peers_.trouble(ProcessOf(peer));
  if (const Route* const route = FindRoute(peer); route != nullptr) status.Update(CheckVersion(*route));
  return status;
}

std::map<NodeId, PeerTraffic> ReplicaTransport::traffic() const {
  std::map<NodeId, PeerTraffic> all;
  for (const auto& [peer, route] : routes_) {
    all[peer] = {route->control.sent_bytes() + route->bulk.sent_bytes(), route->received_bytes};
  }
  return all;
}

// ---- Application versions ------------------------------------------------------------------------------

void ReplicaTransport::RecordVersion(Route& route, uint32_t version) {
  const uint64_t connection = shared_.accepted_[ProcessOf(route.peer)];
  if (route.version_connection == connection && route.application_version == version) return;
  route.version_connection = connection;
  route.application_version = version;
  if (const absl::Status status = CheckVersion(route); !status.ok())
    shared_.ReportTrouble(ProcessOf(route.peer), status);
}

// A version that the peer reported on an earlier connection is ignored, because the peer may have been downgraded
// since.
std::optional<uint32_t> ReplicaTransport::ApplicationVersionOf(NodeId peer) const {
  const Route* const route = FindRoute(peer);
  const auto connection = shared_.accepted_.find(ProcessOf(peer));
  if (route == nullptr || connection == shared_.accepted_.end()) return std::nullopt;
  const bool is_connected = shared_.peers_.ApplicationVersionOf(ProcessOf(peer)).has_value();
  if (!is_connected || route->version_connection != connection->second) return std::nullopt;
  return route->application_version;
}

void ReplicaTransport::RequireApplicationVersion(uint32_t minimum) { application_version_min_ = minimum; }

absl::Status ReplicaTransport::CheckVersion(const Route& route) const {
  if (route.received_bytes == 0 || route.application_version >= application_version_min_) return absl::OkStatus();
  const uint32_t base = application_version_min_ > kMachineVersionBase ? kMachineVersionBase : 0;
  return absl::FailedPreconditionError(absl::StrCat(
      "replica ", ToString(route.peer), " supports cluster version ", std::max(route.application_version, base) - base,
      ", but group ", group_, " is at version ", application_version_min_ - base, ": upgrade its process"));
}

}  // namespace lockstep::runtime
