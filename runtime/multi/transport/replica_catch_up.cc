// This file implements both sides of the catch-up protocol of ReplicaTransport.
#include <algorithm>

#include "runtime/multi/transport/catch_up_limiter.h"
#include "runtime/multi/transport/replica_transport.h"

namespace lockstep::runtime {
namespace {

// A waiting leader repeats its request this many times within CatchUpOptions::stall_micros.
constexpr int64_t kRequestsPerStall = 4;
// An entry costs the receiver about as much as this many bytes, in addition to its command.
constexpr uint64_t kEntryOverheadBytes = 16;

}  // namespace

// The size of the entries that remain to be sent is estimated from those in the message.
SendQueues::Purpose ReplicaTransport::PurposeOf(const Message& message) const {
  if (std::holds_alternative<InstallSnapshot>(message.body)) return SendQueues::Purpose::kSnapshotChunk;
  const auto* append = std::get_if<AppendEntries>(&message.body);
  if (append == nullptr || append->entries.empty() || append->commit_index <= append->last_index()) {
    return SendQueues::Purpose::kOther;
  }
  uint64_t bytes = 0;
  for (const EntryMeta& entry : append->entries) bytes += entry.bytes;
  const uint64_t entry_bytes = bytes / append->entries.size() + kEntryOverheadBytes;
  const bool is_far_behind =
      append->commit_index - append->last_index() > shared_.options_.catch_up.lag_bytes / entry_bytes;
  return is_far_behind ? SendQueues::Purpose::kOldEntries : SendQueues::Purpose::kOther;
}

// ---- The leader's side ---------------------------------------------------------------------------------

// Returns true if `message`, which holds a snapshot chunk or old entries, should be queued.
bool ReplicaTransport::AdmitCatchUp(Route& route, const Message& message) {
  if (DefersCatchUp(route.peer)) return false;
  if (route.permission == Permission::kNone) {
    SetPermission(route, Permission::kRequested);
    RequestSlot(route);
  }
  const auto* chunk = std::get_if<InstallSnapshot>(&message.body);
  if (chunk == nullptr) return true;
  // The core resends a chunk even if it is only delayed. One copy in the queue is enough.
  const std::pair<LogPosition, uint64_t> id{chunk->last_included, chunk->offset};
  return std::exchange(route.last_chunk, id) != id || !route.bulk.Contains(SendQueues::Purpose::kSnapshotChunk);
}

bool ReplicaTransport::DefersCatchUp(NodeId peer) {
  Route* const found = FindRoute(peer);
  if (found == nullptr) return false;
  Route& route = *found;
  if (route.permission == Permission::kDeferred &&
      now_micros() - route.requested_micros > shared_.options_.catch_up.stall_micros) {
    // The request has expired, so the peer may need no catch-up any more.
    SetPermission(route, Permission::kNone);
  }
  if (route.permission == Permission::kRequested || route.permission == Permission::kDeferred) RenewRequest(route);
  return route.permission == Permission::kDeferred;
}

void ReplicaTransport::RequestSlot(Route& route) {
  route.requested_micros = now_micros();
  SendControl(route, TransportRecordKind::kCatchUpRequest);
}

// A request without a response counts as deferred, so that it does not hold up the queue's other records.
void ReplicaTransport::RenewRequest(Route& route) {
  if (now_micros() - route.requested_micros < shared_.options_.catch_up.stall_micros / kRequestsPerStall) return;
  SetPermission(route, Permission::kDeferred);
  RequestSlot(route);
}

// Discarded records are not reported to this replica's Raft core as lost, because the core would restart a snapshot
// from its beginning.
void ReplicaTransport::SetPermission(Route& route, Permission permission) {
  route.permission = permission;
  if (permission == Permission::kDeferred) route.bulk.DiscardCatchUp();
  route.bulk.SetPaused(permission == Permission::kRequested);
}

// ---- The follower's side -------------------------------------------------------------------------------

void ReplicaTransport::OnSlotRequested(Route& route) {
  slot_requester_ = route.peer;
  if (slot_.has_value()) return SendControl(route, TransportRecordKind::kCatchUpGranted);
  // A replica without a receiver could not use a slot.
  if (receiver_ != nullptr) shared_.limiter_->Request(group_);
  if (!slot_.has_value()) SendControl(route, TransportRecordKind::kCatchUpDeferred);
}

void ReplicaTransport::OnSlotChanged(bool has_slot) {
  slot_ = has_slot ? std::optional(Slot{}) : std::nullopt;
  SendControl(RouteTo(slot_requester_),
              has_slot ? TransportRecordKind::kCatchUpGranted : TransportRecordKind::kCatchUpEnded);
}

void ReplicaTransport::OnCatchUpReceived(Route& route, const Message& message) {
  if (!slot_.has_value()) OnSlotRequested(route);
  if (!slot_.has_value()) return;
  const auto* chunk = std::get_if<InstallSnapshot>(&message.body);
  slot_->target = chunk != nullptr ? chunk->last_included.index : std::get<AppendEntries>(message.body).commit_index;
}

// The slot is kept after a snapshot has been installed, because the entries after the snapshot follow. If they had to
// wait for another slot, the leader could compact them meanwhile.
void ReplicaTransport::TrackProgress(const Message& reply) {
  if (const auto* stored = std::get_if<InstallSnapshotReply>(&reply.body)) {
    if (std::exchange(slot_->snapshot_offset, stored->next_offset) != stored->next_offset) RecordProgress();
    return;
  }
  const auto* appended = std::get_if<AppendEntriesReply>(&reply.body);
  if (appended == nullptr || !appended->accepted || !slot_->target.has_value()) return;
  if (appended->match_index >= *slot_->target) {
    OnSlotChanged(false);
    shared_.limiter_->Release(group_);
  } else if (appended->match_index > slot_->match_index) {
    slot_->match_index = appended->match_index;
    RecordProgress();
  }
}

// Progress counts only once catch-up traffic has arrived, so that ordinary traffic cannot keep an unused slot.
void ReplicaTransport::RecordProgress() {
  if (slot_.has_value() && slot_->target.has_value()) shared_.limiter_->RecordProgress(group_);
}

}  // namespace lockstep::runtime
