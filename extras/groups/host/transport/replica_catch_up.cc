// This file implements both sides of the catch-up protocol of ReplicaTransport.
#include <algorithm>

#include "extras/groups/host/transport/catch_up_limiter.h"
#include "extras/groups/host/transport/replica_transport.h"

namespace lockstep::runtime {
namespace {

// A leader that waits for permission to send catch-up data repeats its request this many times per
// CatchUpOptions::stall_micros.
constexpr int64_t kRequestsPerStall = 4;
// When a follower's lag is estimated in bytes, each log entry counts as this many bytes plus its command's size.
constexpr uint64_t kEntryOverheadBytes = 16;

}  // namespace

// Classifies `message` as a snapshot chunk, as entries for a follower that is far behind, or as ordinary traffic.
// The follower's lag in bytes is estimated from the average size of the entries in the message.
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

// Returns true if a snapshot chunk, or log entries for a follower that is far behind the commit index, may be queued.
bool ReplicaTransport::AdmitCatchUp(Route& route) {
  if (DefersCatchUp(route.peer)) return false;
  if (route.permission == Permission::kNone) {
    SetPermission(route, Permission::kRequested);
    RequestSlot(route);
  }
  return true;
}

bool ReplicaTransport::DefersCatchUp(NodeId peer) {
  Route* const found = FindRoute(peer);
  if (found == nullptr) return false;
  Route& route = *found;
  if (route.permission == Permission::kDeferred &&
      now_micros() - route.requested_micros > shared_.options_.catch_up.stall_micros) {
    // This leader asked the follower for permission to send catch-up data so long ago that the request has
    // expired there. The follower may no longer need the data, so the leader stops waiting.
    SetPermission(route, Permission::kNone);
  }
  if (route.permission == Permission::kRequested || route.permission == Permission::kDeferred) RenewRequest(route);
  return route.permission == Permission::kDeferred;
}

void ReplicaTransport::RequestSlot(Route& route) {
  route.requested_micros = now_micros();
  SendControl(route, TransportRecordKind::kCatchUpRequest);
}

// Repeats the leader's request for permission to send catch-up data, if a repeat is due. The bulk queue is paused
// while a request is unanswered, so the leader now acts as if the follower had answered "not yet" (kDeferred).
// That discards the queued catch-up data and resumes the queue, so that its other messages can be sent.
void ReplicaTransport::RenewRequest(Route& route) {
  if (now_micros() - route.requested_micros < shared_.options_.catch_up.stall_micros / kRequestsPerStall) return;
  SetPermission(route, Permission::kDeferred);
  RequestSlot(route);
}

// Pauses the bulk queue while a catch-up request is unanswered, and discards the queued catch-up records if the
// request is deferred. The Raft core is not notified of the discarded records, because it would restart the
// snapshot transfer from the beginning.
void ReplicaTransport::SetPermission(Route& route, Permission permission) {
  route.permission = permission;
  if (permission == Permission::kDeferred) route.bulk.DiscardCatchUp();
  route.bulk.SetPaused(permission == Permission::kRequested);
}

// ---- The follower's side -------------------------------------------------------------------------------

void ReplicaTransport::OnSlotRequested(Route& route) {
  slot_requester_ = route.peer;
  if (slot_.has_value()) return SendControl(route, TransportRecordKind::kCatchUpGranted);
  // Until a message receiver is registered, this replica cannot accept messages, so it requests no catch-up permit.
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

// Records the progress that this follower's `reply` shows. A follower needs one of its process's limited slots to
// receive catch-up data, and this function frees the slot once the follower has caught up. The slot is kept after
// a snapshot has been installed, because the entries after the snapshot are sent next. If they had to wait for a
// new slot, the leader could compact them meanwhile.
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

// Tells the CatchUpLimiter that this follower is advancing, which keeps its permit to receive catch-up data from
// expiring. It does nothing until such data has arrived, so that ordinary traffic cannot keep an unused permit.
void ReplicaTransport::RecordProgress() {
  if (slot_.has_value() && slot_->target.has_value()) shared_.limiter_->RecordProgress(group_);
}

}  // namespace lockstep::runtime
