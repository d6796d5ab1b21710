// This file implements leadership transfers, both on a caller's request and when the leader cannot serve requests.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/progress.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/pace.h"

namespace lockstep::runtime {

absl::StatusOr<RequestId> Driver::TransferLeadership(NodeId target, AnswerDone done) {
  const auto id = Ask({RequestKind::kOther, 0, "", std::move(done)});
  if (!id.ok()) return id;
  held_transfers_.push_back({*id, target, state_.commit_index});
  ReleaseHeldTransfers();
  if (held_transfers_.empty()) return id;
  host_.scheduler.RunAfter(
      peer_activity_.IsResponsive(target) ? pace_->TargetLagMicrosMax() : options_.election_timeout_micros,
      lifetime_.Guard([this, id = *id] { ExpireHeldTransfer(id); }));
  return id;
}

int64_t Driver::MicrosNeededAfterHandover() const { return pace_->MicrosNeededAfterHandover(state_, peer_activity_); }

// Passes the transfers whose targets are ready to the core, and also those that the core will refuse.
void Driver::ReleaseHeldTransfers() {
  std::erase_if(held_transfers_, [this](const HeldTransfer& held) {
    const Peer* const peer = state_.role == Role::kLeader ? FindPeer(state_.leading.peers, held.target) : nullptr;
    const bool is_valid = peer != nullptr && state_.configuration().IsVoter(held.target);
    if (is_valid && (!peer_activity_.IsResponsive(held.target) || peer->progress.match_index < held.commit_index)) {
      return false;
    }
    if (requests_.Find(held.id) != nullptr) Enqueue(input::TransferLeadership{held.id, held.target});
    return true;
  });
}

void Driver::ExpireHeldTransfer(RequestId id) {
  const auto held = std::ranges::find(held_transfers_, id, &HeldTransfer::id);
  if (held == held_transfers_.end()) return;
  const char* const obstacle = peer_activity_.IsResponsive(held->target) ? " lags behind" : " does not respond";
  const absl::Status why = absl::DeadlineExceededError(
      absl::StrCat("node ", ToString(held->target), obstacle, ", so leadership was not transferred to it"));
  held_transfers_.erase(held);
  Finish(id, {.status = why, .reason = effect::Reason::kTimedOut, .leader = state_.leader});
}

void Driver::OnStallChanged() {
  if (!stopped_.ok()) return;
  machine_status_ = absl::OkStatus();
  if (stalls_.is_stalled()) {
    machine_status_ = absl::UnavailableError(
        absl::StrCat("the state machine is stalled: a call after index ", applier_.applied(), " has not returned for ",
                     options_.apply_timeout_micros / 1000, " ms (`apply_timeout_micros`)"));
  }
  if (observer_ != nullptr) observer_->OnMachineStalled(machine_status_);
  if (!stalls_.is_stalled()) return;
  HandOverIfUnfit();
  // Fail the pending stale reads, since another member can answer them. Their ids are collected first, because a
  // read's callback may add a read to `asking_` or `lookups_` during the iteration.
  std::vector<RequestId> stale;
  for (const std::vector<Lookup>* const lookups : {&asking_, &lookups_}) {
    for (const Lookup& lookup : *lookups) {
      if (lookup.is_stale) stale.push_back(lookup.id);
    }
  }
  for (const RequestId id : stale) Finish(id, {.status = machine_status_, .leader = state_.leader});
}

// Transfers leadership if this leader cannot serve. That is the case if:
// - its state machine is stalled, has no disk space or is being restored, since it would answer no request;
// - it cannot make the snapshot that a follower needs, since that follower would never catch up;
// - a failed transfer has revoked its lease, because OnLeading would not be called again in this term.
void Driver::HandOverIfUnfit() {
  // A busy state machine is blocked for moments too, so it must have applied nothing since the previous check.
  const bool is_blocked = applier_.is_full() || snapshotter_.restoring();
  const std::optional<Index> blocked_at = is_blocked ? std::optional(applier_.applied()) : std::nullopt;
  const bool stays_blocked = std::exchange(blocked_at_, blocked_at) == blocked_at && is_blocked;
  const bool fails_follower = snapshotter_.TakePeerFailure();
  if (state_.role != Role::kLeader || state_.transfer.has_value()) return;
  const bool has_lost_lease = state_.options.lease_micros > 0 && state_.leading.lease_revoked;
  if (!stalls_.is_stalled() && !stays_blocked && !fails_follower && !has_lost_lease) return;
  const int64_t now = ReadClock().micros;
  const NodeId successor = peer_activity_.FindSuccessor(state_, avoided_successor_);
  if (successor == kNoNode || now < next_handover_micros_ || pace_->AwaitsTransferTarget(now)) return;
  // A single command may have stalled the state machine of every member. This minimum interval between transfers keeps
  // the members from passing leadership around in a tight loop.
  constexpr int64_t kElectionTimeoutsBetweenHandovers = 10;
  next_handover_micros_ = now + kElectionTimeoutsBetweenHandovers * options_.election_timeout_micros;
  avoided_successor_ = successor;
  Enqueue(input::TransferLeadership{requests_.ReserveId(), successor});
}

}  // namespace lockstep::runtime
