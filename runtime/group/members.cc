#include "runtime/group/members.h"

#include <array>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/number_line.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "runtime/group/promotion.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime {
namespace {

constexpr int kPollsWithoutLeader = 4;
constexpr int kJoinPolls = 10;
constexpr int kJoinTries = 25;
constexpr size_t kAddressBytesMax = 300;

// The first byte of a message is its kind.
constexpr char kProbe = '?';          // The payload is the address being probed.
constexpr char kProbeResponse = '!';  // The payload echoes the probed address.
constexpr char kAmIMember = 'm';
// Release 0.4.0 ignores these two. The request has the index of the sender's configuration. Each response has the
// index of a later one, and a member's number, incarnation and address in it.
constexpr char kAddressRequest = 'a';
constexpr char kAddressResponse = 'A';
constexpr char kRemoved = '-';  // The payload is the log index of the membership change that removed the receiver.

}  // namespace

Members::Members(Host host) : host_(std::move(host)), poll_timer_(host_.scheduler) {
  host_.peers.SetNoteReceiver(host_.group, Topic::kMembers,
                              [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
  poll_timer_.Set(0, [this] { Poll(); });
}

Members::~Members() {
  lifetime_.End();
  host_.peers.SetNoteReceiver(host_.group, Topic::kMembers, nullptr);
  for (const auto& [node, joining] : std::exchange(joining_, {})) {
    joining.done({absl::CancelledError("this node is stopping"), effect::Reason::kHalted, kNoNode, 0, ""});
  }
}

absl::Status Members::CheckAdmitted(NodeId node) const {
  return host_.check_admitted == nullptr ? absl::OkStatus() : host_.check_admitted(node);
}

void Members::Send(NodeId dest, char kind, std::string_view text) {
  // The check begins a handshake if there has been none, so that the handshake arrives before this message.
  CheckAdmitted(dest).IgnoreError();
  host_.peers.SendNote(host_.group, Topic::kMembers, dest, std::string(1, kind).append(text));
}

// ---- Joining and leaving -------------------------------------------------------------------------------

void Members::Refuse(const absl::Status& why, AnswerDone done) {
  host_.scheduler.RunAfter(0, [this, alive = lifetime_.alive(), why, done = std::move(done)] {
    done({why, effect::Reason::kNone, *alive ? host_.state().leader : kNoNode, 0, ""});
  });
}

// Refuses the request and returns true unless this node leads. Only the leader knows which members are reachable and
// which have caught up.
bool Members::RefusesHere(const AnswerDone& done) {
  const State& state = host_.state();
  if (state.role == Role::kLeader) return false;
  const absl::Status why = StatusOf({0, effect::OutcomeKind::kRejected, effect::Reason::kNotLeader, state.leader});
  host_.scheduler.RunAfter(0, [why, leader = state.leader, done] {
    done({why, effect::Reason::kNotLeader, leader, 0, ""});
  });
  return true;
}

void Members::Change(const ConfigurationChange& change, const AnswerDone& done) {
  const auto asked = host_.change(change, done);
  if (!asked.ok()) Refuse(asked.status(), done);
}

void Members::Add(NodeId node, const std::string& address, AnswerDone done) {
  if (node.number == 0 || address.empty() || address.size() > kAddressBytesMax) {
    return Refuse(absl::InvalidArgumentError("a member needs a number of at least 1 and an address (HOST:PORT)"),
                  std::move(done));
  }
  if (RefusesHere(done)) return;
  if (joining_.contains(node))
    return Refuse(absl::UnavailableError("the node is already being added"), std::move(done));
  joining_[node] = {.address = address,
                    .done = std::move(done),
                    .timer = std::make_unique<Timer>(host_.scheduler),
                    .previous_address = host_.peers.AddressOf(node),
                    .previous_was_set = host_.peers.IsAddressSet(node)};
  // Skip the reachability probe when the leader changes its own address, because a node cannot connect to itself.
  if (node == host_.state().id) return Join(node);
  host_.peers.SetAddress(node, address);
  AskJoining(node);
}

void Members::AskJoining(NodeId node) {
  Joining& joining = joining_.at(node);
  if (++joining.tries > kJoinTries) return AbandonJoin(node);
  Send(node, kProbe, joining.address);
  joining.timer->Set(host_.poll_micros * kJoinPolls / kJoinTries, [this, node] { AskJoining(node); });
}

// Fails an Add whose node has not responded at the new address. Restores the node's previous address, so that a typo
// does not cut off a member.
void Members::AbandonJoin(NodeId node) {
  Joining joining = std::move(joining_.extract(node).mapped());
  const absl::Status trouble = host_.peers.trouble(node);
  host_.peers.UnsetAddress(node);
  if (joining.previous_was_set) {
    host_.peers.SetAddress(node, joining.previous_address);
  } else if (!joining.previous_address.empty()) {
    host_.peers.SuggestAddress(node, joining.previous_address);
  }
  // Reapply the configuration's addresses, which may have changed while the probe was running.
  UseAddresses(host_.state().configuration().addresses);
  if (const absl::Status objection = CheckAdmitted(node); absl::IsFailedPrecondition(objection)) {
    return Refuse(objection, std::move(joining.done));
  }
  Refuse(absl::UnavailableError(
             absl::StrCat("no response from node ", ToString(node), " at ", joining.address, ": start it, then add it",
                          EpochOf(host_.state().current_term) != 0 ? ". It needs release 0.4.0 or later" : "",
                          trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")"))),
         std::move(joining.done));
}

// Proposes the membership change that adds `node`, once the node has responded to the reachability probe.
void Members::Join(NodeId node) {
  auto joining = joining_.extract(node);
  added_addresses_[node] = joining.mapped().address;
  const Configuration& now = host_.state().configuration();
  ConfigurationChange change;
  // An existing voter stays a voter; only its address changes.
  change.members.push_back({now.IsVoter(node) ? ChangeKind::kAddVoter : ChangeKind::kAddLearner, node});
  for (NodeId member : now.Members()) {
    // A concurrent Add call for `member` may still be probing a new address. Replicate the member's previous address in
    // that case, because the new one is not confirmed yet.
    const auto tried = joining_.find(member);
    const std::string known = tried == joining_.end() ? host_.peers.AddressOf(member) : tried->second.previous_address;
    const bool is_anywhere = known.starts_with("0.0.0.0:") || known.starts_with("[::]:");
    if (member != node && !known.empty() && !is_anywhere) change.addresses.push_back({member, known});
  }
  change.addresses.push_back({node, joining.mapped().address});
  Change(change, joining.mapped().done);
}

void Members::Promote(NodeId node, AnswerDone done) {
  if (RefusesHere(done)) return;
  const State& state = host_.state();
  if (!state.configuration().learners.contains(node)) {
    return Refuse(absl::FailedPreconditionError(absl::StrCat("node ", ToString(node), " is not a learner")),
                  std::move(done));
  }
  Index has = 0;
  for (const Peer& peer : state.leading.peers) {
    if (peer.id != node) continue;
    // Each check of the quorum clears `recently_active`, also for a peer that has just responded.
    const bool is_active =
        peer.progress.recently_active || (host_.is_responsive != nullptr && host_.is_responsive(node));
    if (is_active) has = peer.progress.match_index;
  }
  const Index last = state.log.last_index();
  if (has == 0 || has + kPromotionLagMax < last || !HasCaughtUp(state, node)) {
    return Refuse(absl::UnavailableError(absl::StrCat("node ", ToString(node), " has ", has, " of ", last,
                                                      " entries: try again when it has caught up")),
                  std::move(done));
  }
  Change({{{ChangeKind::kAddVoter, node}}, Transition::kAuto, {}}, done);
}

absl::Status Members::CheckQuorumWithout(NodeId removed) const {
  const State& state = host_.state();
  if (host_.is_responsive == nullptr || !state.configuration().voters.contains(removed)) return absl::OkStatus();
  size_t remaining = 0;
  size_t responsive = 0;
  std::string silent;
  for (const NodeId voter : state.configuration().voters) {
    if (voter == removed) continue;
    ++remaining;
    if (voter == state.id || host_.is_responsive(voter)) {
      ++responsive;
    } else {
      absl::StrAppend(&silent, silent.empty() ? "" : ", ", ToString(voter));
    }
  }
  // The case of removing the last voter (`remaining` is 0) is left to the Raft core, which rejects that change.
  if (remaining == 0 || responsive > remaining / 2) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("without node ", ToString(removed), ", only ", responsive, " of ", remaining,
                   " voters would respond, which is not a quorum: first restart or remove ", silent));
}

void Members::Remove(NodeId node, AnswerDone done) {
  if (RefusesHere(done)) return;
  if (!host_.state().configuration().IsMember(node)) {
    return Refuse(absl::FailedPreconditionError(absl::StrCat("node ", ToString(node), " is not a member")),
                  std::move(done));
  }
  if (absl::Status status = CheckQuorumWithout(node); !status.ok()) return Refuse(status, std::move(done));
  Change({{{ChangeKind::kRemove, node}}, Transition::kAuto, {}}, done);
}

AnswerDone Members::TellingTheRemoved(const ConfigurationChange& change, AnswerDone done) {
  return [this, alive = lifetime_.alive(), members = change.members, done = std::move(done)](const Answer& answer) {
    if (*alive && answer.status.ok()) {
      for (const MemberChange& member : members) {
        if (member.kind == ChangeKind::kRemove && member.node != host_.state().id) TellIfRemoved(member.node);
      }
    }
    done(answer);
  };
}

void Members::TellIfRemoved(NodeId node) {
  const State& state = host_.state();
  const ConfigurationEntry committed = state.log.ConfigurationAt(state.commit_index);
  if (committed.index != 0 && !committed.configuration.IsMember(node)) {
    Send(node, kRemoved, absl::StrCat(committed.index));
  }
}

// ---- Addresses -----------------------------------------------------------------------------------------

void Members::OnConfigurationChanged(const ConfigurationEntry& entry) {
  // Apply the members' addresses in a later task, because the driver may be in the middle of a Raft step.
  host_.scheduler.RunAfter(0, lifetime_.Guard([this, addresses = entry.configuration.addresses] {
    UseAddresses(addresses);
    TrackMembership();
  }));
}

void Members::UseAddresses(const std::vector<MemberAddress>& addresses) {
  for (const auto& [node, address] : addresses) {
    if (node == host_.state().id || joining_.contains(node)) continue;
    const auto added = added_addresses_.find(node);
    if (added != added_addresses_.end() && added->second == host_.peers.AddressOf(node)) {
      added->second = address;
      host_.peers.SetAddress(node, address);
    } else {
      host_.peers.SuggestAddress(node, address);
    }
  }
}

void Members::TellAddresses(NodeId dest, Index known) {
  const ConfigurationEntry committed = host_.state().log.ConfigurationAt(host_.state().commit_index);
  if (committed.index <= known) return;
  for (const auto& [node, address] : committed.configuration.addresses) {
    Send(dest, kAddressResponse,
         absl::StrCat(" ", committed.index, " ", node.number, " ", node.incarnation, "\n", address));
  }
}

void Members::LearnAddress(std::string_view text) {
  std::array<uint64_t, 3> n{};
  if (!TakeLine(text, "", n) || n[0] <= host_.state().log.configuration().index) return;
  UseAddresses({{{static_cast<uint32_t>(n[1]), static_cast<uint32_t>(n[2])}, std::string(text)}});
}

// ---- Detecting this node's removal ---------------------------------------------------------------------

// Sets `joined_` to the index of the configuration that last added this node. Only a later configuration can remove
// the node; earlier ones omit it because it had not joined yet.
void Members::TrackMembership() {
  const State& state = host_.state();
  // The configuration entry at `joined_` may have been truncated, unless it is already compacted. So reset `joined_`,
  // and let the scan below find the entry again.
  if (joined_.has_value() && *joined_ > state.log.base_index()) joined_.reset();
  bool was_member = false;
  for (const ConfigurationEntry& entry : state.log.configurations()) {
    const bool is_member = entry.configuration.IsMember(state.id);
    if (is_member && !was_member) joined_ = entry.index;
    was_member = is_member;
  }
  if (joined_.has_value() && *joined_ > left_) left_ = 0;
}

void Members::Poll() {
  poll_timer_.Set(host_.poll_micros, [this] { Poll(); });
  TrackMembership();
  if (!joined_.has_value() || is_removed()) return;
  const State& state = host_.state();
  const ConfigurationEntry& latest = state.log.configuration();
  if (!latest.configuration.IsMember(state.id) && latest.index <= state.commit_index && state.role != Role::kLeader) {
    return Leave(latest.index);
  }
  // A node that was down during its removal, or did not see it committed, gets no messages from a leader. After several
  // polls without a leader, this node therefore asks the other members whether it is still a member.
  polls_without_leader_ = state.leader == kNoNode ? polls_without_leader_ + 1 : 0;
  if (polls_without_leader_ < kPollsWithoutLeader) return;
  for (NodeId member : latest.configuration.Members()) {
    if (member == state.id) continue;
    Send(member, kAmIMember);
    // A leader that has moved meanwhile is not believed until this node knows its new address.
    if (!latest.configuration.addresses.empty()) Send(member, kAddressRequest, absl::StrCat(latest.index));
  }
}

void Members::Receive(NodeId source, std::string_view bytes) {
  if (bytes.empty() || !CheckAdmitted(source).ok()) return;
  const State& state = host_.state();
  const std::string_view text = bytes.substr(1);
  Index index = 0;
  switch (bytes[0]) {
    case kAddressRequest:
      if (absl::SimpleAtoi(std::string(text), &index)) TellAddresses(source, index);
      return;
    case kAddressResponse:
      return LearnAddress(text);
    case kProbe:
      return Send(source, kProbeResponse, text);
    case kProbeResponse:
      // Ignore a late response to an earlier probe of another address: it does not prove that the new address works.
      if (joining_.contains(source) && text == joining_.at(source).address) Join(source);
      return;
    case kAmIMember:
      return TellIfRemoved(source);
    case kRemoved:
      // Nobody can remove a sole voter without it, so such a notice comes from another history of the group.
      if (IsSoleVoter(state) || !absl::SimpleAtoi(std::string(text), &index)) return;
      return Leave(index);
    default:
      return;
  }
}

void Members::Leave(Index index) {
  TrackMembership();
  if (!joined_.has_value() || index <= *joined_ || is_removed()) return;
  left_ = index;
  host_.scheduler.RunAfter(0, lifetime_.Guard([this, index] {
    host_.removed(absl::CancelledError(absl::StrCat(
        "node ", ToString(host_.state().id), " was removed from the cluster by the configuration at index ", index,
        ": to rejoin, it needs a new directory and the next incarnation")));
  }));
}

}  // namespace lockstep::runtime
