#include "core/election.h"

#include <algorithm>

#include "core/membership.h"
#include "core/progress.h"
#include "core/read.h"
#include "core/replication.h"
#include "core/stalled_peers.h"
#include "core/storage.h"
#include "core/transfer.h"

namespace lockstep {
namespace {

bool Installing(const State& state) { return state.incoming.has_value() && state.incoming->installing; }

// Whether this node is a voter, as far as is certain: while the latest configuration is not committed, the ones before
// it may still be the ones that hold, and only this node's log may be able to win. It counts itself only where it is a
// voter of the latest. [Thesis §4.2.2]
bool MayCampaign(const State& state) {
  const auto& configurations = state.log.configurations();
  for (size_t at = configurations.size(); at > 0; --at) {
    if (configurations[at - 1].configuration.IsVoter(state.id)) return true;
    if (configurations[at - 1].index <= state.commit_index) return false;
  }
  return false;
}

void RecordVote(CandidateState& candidacy, NodeId voter, bool granted) {
  auto& votes = candidacy.votes;
  auto at =
      std::lower_bound(votes.begin(), votes.end(), voter, [](const Vote& vote, NodeId id) { return vote.voter < id; });
  if (at != votes.end() && at->voter == voter) return;  // A voter has one vote, however often it speaks.
  votes.insert(at, {voter, granted});
}

VoteResult Tally(const State& state) {
  return state.configuration().QuorumVote([&state](NodeId id) {
    for (const Vote& vote : state.candidacy.votes) {
      if (vote.voter == id) return vote.granted ? VoteResult::kWon : VoteResult::kLost;
    }
    return VoteResult::kPending;
  });
}

RequestVote RequestOf(const State& state) {
  RequestVote request;
  request.pre_vote = state.role == Role::kPreCandidate;
  request.election_term = state.current_term + (request.pre_vote ? 1 : 0);
  request.last_log = state.last_log();
  request.leader_transfer = state.candidacy.leader_transfer;
  return request;
}

void AskForVotes(Context& context) {
  State& state = context.state;
  const RequestVote request = RequestOf(state);
  for (NodeId id : state.configuration().Members()) {
    if (id != state.id && state.configuration().IsVoter(id)) Send(context, id, request);
  }
}

void BecomeLeader(Context& context) {
  State& state = context.state;
  state.role = Role::kLeader;
  state.leader = state.id;
  state.candidacy = {};
  state.incoming.reset();
  state.leading.term_start_index = state.log.last_index() + 1;
  ReconcilePeers(state.configuration(), state.id, state.log.last_index(), state.leading.peers);
  state.leading.uncommitted_bytes = state.log.BytesAfter(state.commit_index);
  FinishTransfer(context, state.id);
  state.log.Append({state.current_term, 0, EntryKind::kNoOp});
  WriteLog(context);
  SetTimer(context, effect::Timer::kHeartbeat);
  SetTimer(context, effect::Timer::kQuorumCheck);
  BroadcastAppend(context);
}

void StartElection(Context& context, bool leader_transfer) {
  State& state = context.state;
  SetTermAndVote(state, state.current_term + 1, state.id);
  state.role = Role::kCandidate;
  state.leader = kNoNode;
  state.candidacy = {};
  state.candidacy.leader_transfer = leader_transfer;
  SaveVote(context);
  AskForVotes(context);
}

void CountVotes(Context& context) {
  State& state = context.state;
  switch (Tally(state)) {
    case VoteResult::kPending:
      return;
    case VoteResult::kLost:
      BecomeFollower(context, kNoNode, effect::Reason::kNone);
      return;
    case VoteResult::kWon:
      if (state.role == Role::kPreCandidate) {
        SetTimer(context, effect::Timer::kElection);
        StartElection(context, /*leader_transfer=*/false);
      } else {
        BecomeLeader(context);
      }
      return;
  }
}

// Asks `voter` again, which may have refused a pre-vote for its leader's sake. It has now lost that leader too, and
// this node is the better candidate of the two. Up to 0.3.0, a node counted refusals, and asked only those who refused.
void AskAgain(Context& context, NodeId voter) {
  State& state = context.state;
  if (state.role != Role::kPreCandidate || state.candidacy.defers || !state.configuration().IsVoter(voter)) return;
  std::vector<Vote>& votes = state.candidacy.votes;
  const auto refused = [voter](const Vote& vote) { return vote.voter == voter && !vote.granted; };
  if (state.options.rules_revision == 0 && std::erase_if(votes, refused) == 0) return;
  if (std::any_of(votes.begin(), votes.end(), [voter](const Vote& vote) { return vote.voter == voter; })) return;
  Send(context, voter, RequestOf(state));
}

// Two pre-candidates that grant each other's pre-votes would both campaign. The one with the earlier log, or else the
// higher id, stays out. It does so only once in a term, because the rival may be unable to win. The other one must
// then go on, even if its rival has refused it before.
void SettleRivalry(Context& context, const Message& message, const RequestVote& request) {
  State& state = context.state;
  const bool is_rival = state.role == Role::kPreCandidate && message.term == state.current_term;
  if (!state.options.defers_to_rivals || !is_rival) return;
  if (request.last_log == state.last_log() && state.id < message.source) {
    AskAgain(context, message.source);
  } else if (state.deferred_term <= state.current_term) {
    state.candidacy.defers = true;
    state.deferred_term = state.current_term + 1;
  }
}

// Leaves following behind; a half received snapshot would only be in the way.
void StopFollowing(Context& context) {
  RejectForwardedReads(context, effect::Reason::kLeadershipLost);
  context.state.following = {};
  context.state.incoming.reset();
}

void StartPreElection(Context& context) {
  State& state = context.state;
  state.role = Role::kPreCandidate;
  state.candidacy = {};
  RecordVote(state.candidacy, state.id, true);
  AskForVotes(context);
  CountVotes(context);
}

// A learner can block an election that only it could win. The candidate's log promotes the learner in an uncommitted
// entry, so the candidate needs its vote, and the learner's log has an entry of a later term instead, so it refuses.
// The learner then campaigns in the candidate's place, without counting its own vote. Like any leader that is not a
// voter, it hands over as soon as it has committed an entry, which discards the promotion.
void CampaignIfBlocking(Context& context, const RequestVote& request) {
  State& state = context.state;
  const bool blocks = state.configuration().learners.contains(state.id) && !MayCampaign(state) &&
                      !state.log.IsUpToDate(request.last_log) && request.last_log.index > state.commit_index;
  const bool is_free = state.role == Role::kFollower && state.leader == kNoNode && !state.vote_withheld &&
                       !Installing(state) && !state.storage.failing;
  if (!blocks || !is_free || request.pre_vote != state.options.pre_vote) return;
  StopFollowing(context);
  if (request.pre_vote) {
    StartPreElection(context);
  } else {
    SetTimer(context, effect::Timer::kElection);
    StartElection(context, /*leader_transfer=*/false);
  }
}

}  // namespace

void ElectionTimeout(Context& context, bool lags) {
  State& state = context.state;
  if (state.role == Role::kLeader) return;
  // The others have lost the same leader. If none of them can follow it, this node tries all the same, next time.
  const bool leaves_it = lags && state.leader != kNoNode;
  // A learner that has begun to campaign goes on like a voter, because its pre-votes may take longer than a timeout.
  const bool asks_again = state.role == Role::kPreCandidate && state.options.rules_revision != 0;
  const bool is_eligible = MayCampaign(state) || asks_again;
  SetTimer(context, effect::Timer::kElection);
  state.vote_withheld = false;
  state.leader = kNoNode;
  FinishTransfer(context, kNoNode);
  RejectUnreachableReads(context);
  // A vote for itself would not become durable either.
  if (state.storage.waiting) state.storage.failing = true;
  const bool may_campaign = !leaves_it && is_eligible && !Installing(state) && !state.storage.failing;
  if (state.storage.failing) RetryWrites(context);
  if (!may_campaign) {
    if (state.role != Role::kFollower) BecomeFollower(context, kNoNode, effect::Reason::kNone);
    RejectForwardedReads(context, effect::Reason::kTimedOut);
    return;
  }
  StopFollowing(context);
  if (state.options.pre_vote) {
    StartPreElection(context);
  } else {
    StartElection(context, /*leader_transfer=*/false);
  }
}

void QuorumCheckTimeout(Context& context) {
  State& state = context.state;
  if (state.role != Role::kLeader) return;
  SetTimer(context, effect::Timer::kQuorumCheck);
  AgeTransfer(context);
  const VoteResult active = state.configuration().QuorumVote([&state](NodeId id) {
    if (id == state.id) return VoteResult::kWon;
    const Peer* peer = FindPeer(state.leading.peers, id);
    return peer != nullptr && peer->progress.recently_active ? VoteResult::kWon : VoteResult::kLost;
  });
  if (state.options.check_quorum && active != VoteResult::kWon) {
    BecomeFollower(context, kNoNode, effect::Reason::kLeadershipLost);
    return;
  }
  // What it has been asked to write it can neither apply nor answer; others can, unless they need its disk for that.
  const VoteResult others = state.configuration().QuorumVote(
      [&state](NodeId id) { return id == state.id ? VoteResult::kLost : VoteResult::kWon; });
  if (state.storage.waiting && others == VoteResult::kWon) {
    state.storage.failing = true;
    HandOverAndStepDown(context, effect::Reason::kStorageFailed);
    return;
  }
  CountStalledChecks(state);
  if (QuorumIsStalled(state)) {
    BecomeFollower(context, kNoNode, effect::Reason::kLeadershipLost);
    return;
  }
  ProbeDisk(context);
  for (Peer& peer : state.leading.peers) peer.progress.recently_active = false;
}

bool HearsElection(const State& state, const RequestVote& request) {
  if (request.leader_transfer) return true;
  if (state.vote_withheld) return false;
  return !state.options.check_quorum || state.leader == kNoNode;
}

void ReceiveRequestVote(Context& context, const Message& message, const RequestVote& request) {
  State& state = context.state;
  RequestVoteReply reply{request.election_term, request.pre_vote, false};
  const bool up_to_date = state.log.IsUpToDate(request.last_log);
  if (request.pre_vote) {
    reply.granted = up_to_date && request.election_term > state.current_term && HearsElection(state, request);
  } else if (request.election_term == state.current_term && up_to_date &&
             (state.role == Role::kFollower || state.role == Role::kPreCandidate)) {
    const bool free = state.voted_for == kNoNode && state.leader == kNoNode && HearsElection(state, request);
    reply.granted = free || state.voted_for == message.source;
    if (reply.granted) {
      SetTermAndVote(state, state.current_term, message.source);
      if (state.role == Role::kPreCandidate) BecomeFollower(context, kNoNode, effect::Reason::kNone);
      SetTimer(context, effect::Timer::kElection);
    }
  }
  Send(context, message.source, reply);
  if (request.pre_vote && reply.granted) SettleRivalry(context, message, request);
  if (request.pre_vote && !up_to_date) AskAgain(context, message.source);
  CampaignIfBlocking(context, request);
}

void ReceiveRequestVoteReply(Context& context, const Message& message, const RequestVoteReply& reply) {
  State& state = context.state;
  const bool awaited = reply.pre_vote
                           ? state.role == Role::kPreCandidate && reply.election_term == state.current_term + 1
                           : state.role == Role::kCandidate && reply.election_term == state.current_term;
  if (!awaited) return;
  if (reply.granted && state.candidacy.defers) return;
  // The refusal of a pre-vote is not final, because the voter may be about to miss its leader too.
  if (reply.pre_vote && !reply.granted && state.options.rules_revision != 0) return;
  RecordVote(state.candidacy, message.source, reply.granted);
  CountVotes(context);
}

void ReceiveTimeoutNow(Context& context) {
  State& state = context.state;
  if (state.role == Role::kLeader || !MayCampaign(state)) return;
  if (Installing(state) || state.storage.failing) return;
  SetTimer(context, effect::Timer::kElection);
  StopFollowing(context);
  StartElection(context, /*leader_transfer=*/true);
}

void UpdateTerm(Context& context, Term term) {
  State& state = context.state;
  // A lease rests on the promise to a leader not to vote for some time, whatever the term is meanwhile.
  const bool promised = state.options.lease_micros > 0 && state.role == Role::kFollower && state.leader != kNoNode;
  if (promised) state.vote_withheld = true;
  BecomeFollower(context, kNoNode, effect::Reason::kLeadershipLost);
  SetTermAndVote(state, term, kNoNode);
  RejectForwardedReads(context, effect::Reason::kLeadershipLost);
  state.following = {};
  if (!Installing(state)) state.incoming.reset();
}

void BecomeFollower(Context& context, NodeId leader, effect::Reason reason) {
  State& state = context.state;
  const bool led = state.role == Role::kLeader;
  if (led) {
    EndProposals(context, reason);
    RejectReads(context, reason);
    RejectLeaseReads(context, reason);  // From now on this node itself may vote for another.
    state.leading = {};
    SetTimer(context, effect::Timer::kElection);
  }
  state.role = Role::kFollower;
  state.leader = leader;
  state.candidacy = {};
}

void CountOwnVote(Context& context) {
  State& state = context.state;
  if (state.role != Role::kCandidate || !VoteDurable(state)) return;
  RecordVote(state.candidacy, state.id, true);
  CountVotes(context);
}

}  // namespace lockstep
