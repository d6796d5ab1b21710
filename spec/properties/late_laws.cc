// Each check in this file examines a single step of a Raft node that receives a stale message: a reply to an
// outdated request, or TimeoutNow from a former leader.
#include "absl/strings/str_cat.h"
#include "spec/properties/step_laws.h"

namespace lockstep::spec {
namespace {

// Returns false if the message is a reply to a request from an earlier term or election.
bool IsAwaited(const NodeShadow& before, const Message& message) {
  if (const auto* reply = std::get_if<RequestVoteReply>(&message.body)) {
    return reply->election_term == before.term + (reply->pre_vote ? 1 : 0);
  }
  const bool answers = std::holds_alternative<AppendEntriesReply>(message.body) ||
                       std::holds_alternative<HeartbeatReply>(message.body) ||
                       std::holds_alternative<InstallSnapshotReply>(message.body);
  return !answers || message.term >= before.term;
}

bool Campaigns(Role role) { return role == Role::kPreCandidate || role == Role::kCandidate; }

}  // namespace

uint64_t AnswersCounted(const State& state) {
  uint64_t digest = 0;
  const auto add = [&digest](uint64_t value) { digest = (digest ^ value) * 0x9e3779b97f4a7c15 + 1; };
  for (const Peer& peer : state.leading.peers) {
    add(peer.progress.match_index);
    add(peer.progress.acked_round << 1 | (peer.progress.recently_active ? 1 : 0));
  }
  for (const Vote& vote : state.candidacy.votes) add(uint64_t{vote.voter.number} << 1 | (vote.granted ? 1 : 0));
  return digest;
}

bool CheckLateAnswer(StepView& view) {
  const NodeShadow& before = view.before;
  if (view.message == nullptr || view.message->term > before.term || IsAwaited(before, *view.message)) return true;
  if (AnswersCounted(view.state) == before.answers_counted) return true;
  return view.Fail(Property::kLateAnswerIgnoredProp, absl::StrCat("counts a late response, in term ", before.term, ": ",
                                                                  lockstep::ToString(*view.message)));
}

bool CheckCampaignReason(StepView& view) {
  const State& state = view.state;
  NodeShadow& before = view.before;
  const bool told = view.body<TimeoutNow>() != nullptr && view.message->term >= before.term;
  const bool goes_on = Campaigns(before.role) && before.term == state.current_term && before.role == state.role;
  const bool is_preferred = state.candidacy.leader_transfer;
  const bool was_preferred = before.campaigns_as_told && goes_on;
  before.campaigns_as_told = is_preferred;
  if (is_preferred && !told && !was_preferred) {
    return view.Fail(Property::kCampaignReasonProp,
                     absl::StrCat("bypasses the protection of a live leader in term ", state.current_term,
                                  ", though no leader told it to campaign in that term"));
  }
  if (!Campaigns(state.role) || goes_on || told || view.event<input::ElectionTimeout>() != nullptr) return true;
  if (before.role == Role::kPreCandidate && view.body<RequestVoteReply>() != nullptr) return true;
  if (view.body<RequestVote>() != nullptr && state.configuration().learners.contains(state.id)) return true;
  return view.Fail(Property::kCampaignReasonProp,
                   absl::StrCat("becomes a ", ToString(state.role), " of term ", state.current_term, " by ",
                                lockstep::ToString(view.input.event),
                                ": its election timer has not expired, and the leader of its term has not told it to"));
}

}  // namespace lockstep::spec
