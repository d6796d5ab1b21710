// This file has the methods of RollbackDetector that exchange rosters with a peer, and decide whether to admit it.
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/removal.h"
#include "runtime/group/bootstrap/rollback_detector.h"

namespace lockstep::runtime {
namespace {

// The first byte of a message is its kind.
constexpr char kRosterRequest = 'R';  // The payload is the sender's roster. The receiver answers with its own.
constexpr char kRosterReport = 'r';   // The payload is the sender's roster.
constexpr char kRefused = '-';        // The sender is stopping, because the receiver has proved that it has forgotten.
// This note stops a former member after a forced restart, even if one of the two knows no ancestry.
constexpr std::string_view kSuperseded = "\1superseded";
// Release 0.4.0 sends a request for a position and its census with this prefix. They need no answer.
constexpr std::string_view kIgnoredPrefix = "?\n";
// The payload is the result of removal::EncodeAbsence.
constexpr std::string_view kAbsence = "?\nabsence, format 1: ";

roster::Extent ExtentOf(const State& state) { return {state.current_term, state.log.last_index()}; }

}  // namespace

void RollbackDetector::Greet(NodeId dest, bool asks) {
  const State& state = host_.state();
  Contact& contact = contacts_[dest];
  contact.was_asked = contact.was_asked || asks;
  if (removal::HasRemoved(state, roster_, dest)) {
    host_.peers.SendNote(host_.group, Topic::kAcknowledgedPositions, dest,
                         std::string(kAbsence) + removal::EncodeAbsence(state, roster_, dest));
  }
  roster::Roster told{.group = roster_.group, .replaces = roster_.replaces, .ancestry = roster_.ancestry};
  for (const auto& [node, entry] : roster_.members) {
    if (node == dest || node == state.id || state.configuration().IsMember(node)) told.members.emplace(node, entry);
  }
  if (const auto own = told.members.find(state.id); own != told.members.end()) own->second.heard = {};
  // Until this node has admitted the peer, the peer must see only positions of earlier runs.
  if (contact.is_admitted) {
    roster::Entry& own = told.members[state.id];
    own.seen = roster::PositionOf(state);
    if (has_stored_run_) own.sighting = {roster_.runs.back().id, own.seen};
  }
  host_.peers.SendNote(host_.group, Topic::kAcknowledgedPositions, dest,
                       (asks ? kRosterRequest : kRosterReport) + roster::Encode(told));
}

void RollbackDetector::ReceiveNote(NodeId source, std::string_view bytes) {
  if (bytes.starts_with(kAbsence)) {
    const absl::Status verdict = removal::CheckAbsence(host_.state(), roster_, source, bytes.substr(kAbsence.size()));
    if (absl::IsInvalidArgument(verdict)) callbacks_.news(verdict);
    if (!absl::IsDataLoss(verdict) || refused_ || may_vote_twice_) return;
    SayRefused(source);
    return Refuse(verdict);
  }
  if (bytes.empty() || refused_ || is_inheriting_ || bytes.starts_with(kIgnoredPrefix)) return;
  if (bytes == kSuperseded && callbacks_.superseded != nullptr) return callbacks_.superseded(source);
  if (bytes[0] == kRefused) {
    return callbacks_.news(absl::DataLossError(absl::StrCat(
        "node ", ToString(source), " was started with an older copy of its files or without them, and has stopped")));
  }
  const absl::StatusOr<roster::Roster> theirs = roster::Decode(bytes.substr(1));
  if (!theirs.ok()) {
    return callbacks_.news({theirs.status().code(),
                            absl::StrCat("the handshake of node ", ToString(source), ": ", theirs.status().message())});
  }
  LearnAsLeader();
  const bool was_admitted = contacts_[source].is_admitted;
  Hear(source, *theirs);
  if (refused_) return;
  if (absl::IsAborted(contacts_[source].objection) && callbacks_.superseded != nullptr)
    return callbacks_.superseded(source);
  if (roster::IsFormerMember(host_.state().id, roster_, *theirs)) {
    return host_.peers.SendNote(host_.group, Topic::kAcknowledgedPositions, source, kSuperseded);
  }
  const bool is_admitted_now = !was_admitted && contacts_[source].is_admitted;
  if (bytes[0] == kRosterRequest || is_admitted_now) Greet(source, /*asks=*/false);
}

void RollbackDetector::SayRefused(NodeId dest) {
  host_.peers.SendNote(host_.group, Topic::kAcknowledgedPositions, dest, std::string(1, kRefused));
}

void RollbackDetector::Refuse(const absl::Status& why) {
  if (!std::exchange(refused_, true)) refuse_timer_.Set(0, [this, why] { callbacks_.refused(why); });
}

// The sender need not be in this node's configuration: an older copy does not know the members that joined later.
void RollbackDetector::Hear(NodeId source, const roster::Roster& theirs) {
  const State& state = host_.state();
  Contact& contact = contacts_[source];
  const roster::Extent now = ExtentOf(state);
  const roster::Extent before = contact.was_admitted ? now : at_start_.value_or(now);
  absl::Status verdict = roster::Compare(state.id, roster_, before, now, source, theirs);
  if (absl::IsDataLoss(verdict) && may_vote_twice_) verdict = absl::OkStatus();
  // A removed member knows no more of this node than the remaining ones, unless it has another history.
  const bool is_disbelieved = absl::IsDataLoss(verdict) && removal::HasRemoved(state, roster_, source);
  if (is_disbelieved) {
    verdict = absl::FailedPreconditionError(
        absl::StrCat("node ", ToString(source),
                     " has been removed, but runs with another history of this cluster, as on an older copy of its "
                     "files. Stop it: this cluster lacks the writes that it has acknowledged since"));
  }
  contact.needs_answer = absl::IsUnavailable(verdict);
  contact.is_admitted = verdict.ok();
  const bool is_news = std::exchange(contact.objection, verdict) != verdict;
  if (absl::IsDataLoss(verdict)) {
    SayRefused(source);
    return Refuse(verdict);
  }
  if (absl::IsUnavailable(verdict) && roster::MayInherit(roster_, now, theirs)) return Inherit(source, theirs);
  if (!verdict.ok()) {
    if (is_news && absl::IsFailedPrecondition(verdict)) callbacks_.news(verdict);
    return;
  }
  contact.was_admitted = true;
  contact.identity = theirs.Find(source).identity;
  const std::pair known(roster_.group, roster_.Find(source).identity);
  // A stranger may be of another history of the group, and must not come to pass for a former member.
  if (removal::IsStranger(state, roster_, source)) {
    contact.needs_answer = true;
  } else {
    unsaved_ = roster::Absorb(state.id, roster_, source, theirs) || unsaved_;
  }
  const bool is_new_run = !roster_.runs.empty() && std::exchange(roster_.runs.back().id.nonce, nonce_) == 0;
  unsaved_ = unsaved_ || is_new_run;
  // A new identity or run is saved at once, and a new position with the next periodic save.
  if (!is_new_run && known == std::pair(roster_.group, roster_.Find(source).identity)) return;
  polls_until_save_ = 0;
  Save();
}

}  // namespace lockstep::runtime
