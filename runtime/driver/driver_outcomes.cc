// This file finds the outcomes of the proposals that were open when this node lost its leadership.
#include <algorithm>
#include <utility>
#include <variant>

#include "runtime/driver/driver.h"
#include "runtime/driver/open_outcomes.h"

namespace lockstep::runtime {
namespace {

// A former leader waits for this many timeouts or latencies without progress, and then answers "unknown".
constexpr int64_t kOutcomeTimeoutsMax = 5;

}  // namespace

void Driver::RecordEntriesOfProposals(Index last_before) {
  const std::vector<PendingProposal>& proposals = state_.leading.proposals;
  for (auto at = proposals.rbegin(); at != proposals.rend() && at->index > last_before; ++at) {
    Request* const request = requests_.Find(at->request_id);
    if (request != nullptr) request->entry = {at->index, state_.current_term};
  }
}

bool Driver::AwaitsOutcome(const effect::Outcome& outcome, const Request& request) {
  // A stalled disk may recover, but after a failed write the caller had better turn to another member at once.
  const bool is_deposed =
      (outcome.reason == effect::Reason::kLeadershipLost || outcome.reason == effect::Reason::kStorageFailed) &&
      !std::holds_alternative<input::WriteFailed>(input_.event);
  // A removed member hears no more from the others.
  if (outcome.kind != effect::OutcomeKind::kUnknown || !is_deposed || request.kind != RequestKind::kProposal ||
      request.is_repeatable || !state_.configuration().IsMember(state_.id)) {
    return false;
  }
  if (open_outcomes_ == nullptr) open_outcomes_ = std::make_unique<OpenOutcomes>();
  if (open_outcomes_->empty()) WatchOpenOutcomes();
  open_outcomes_->Add(outcome.request_id, request.entry);
  return true;
}

void Driver::WatchOpenOutcomes() {
  const Headway now = headway();
  const auto progress = [this] { return std::pair(state_.storage.durable_index, state_.applied_index); };
  outcome_timer_.Set(kOutcomeTimeoutsMax * std::max(now.timeout_micros, now.latency_micros), [=, this,
                                                                                              before = progress()] {
    if (progress() != before) return WatchOpenOutcomes();
    for (const OpenOutcomes::Proposal& proposal : open_outcomes_->TakeAll()) {
      Finish(proposal.id,
             AnswerOf({proposal.id, effect::OutcomeKind::kUnknown, effect::Reason::kLeadershipLost, state_.leader}));
    }
  });
}

void Driver::DecideOpenOutcomes() {
  for (const auto& [id, entry, fate] : open_outcomes_->TakeDecided(state_)) {
    if (!stopped_.ok()) return;
    // The state machine has no reply for an entry that a snapshot has overtaken.
    if (fate == OpenOutcomes::Fate::kCommitted && entry.index > std::max(applier_.applied(), state_.applied_index)) {
      committed_[entry.index] = id;
      continue;
    }
    const auto kind =
        fate == OpenOutcomes::Fate::kLost ? effect::OutcomeKind::kRejected : effect::OutcomeKind::kUnknown;
    Finish(id, AnswerOf({id, kind, effect::Reason::kLeadershipLost, state_.leader}));
  }
  if (open_outcomes_->empty()) outcome_timer_.Stop();
}

}  // namespace lockstep::runtime
