// Roles and elections. [Raft §5.1, §5.2, §5.4.1; Thesis §4.2.3, §9.6]
#include <algorithm>

#include "spec/model/operators.h"

namespace lockstep::model {

void BecomeFollower(Context& c, NodeId leader) {
  Node& n = c.node;
  if (n.role == Role::kLeader) {
    RejectReads(c);
    RejectLeaseReads(c);
    n.term_start = 0;
    n.peers.clear();
    n.round = 0;
    n.confirmed_round = 0;
  }
  n.role = Role::kFollower;
  n.leader = leader;
  n.granted.clear();
  n.refused.clear();
}

void UpdateTerm(Context& c, Term term) {
  Node& n = c.node;
  if (c.options.leases && n.role == Role::kFollower && n.leader != kNoNode) n.vote_withheld = true;
  BecomeFollower(c, kNoNode);
  SetTermAndVote(n, term, kNoNode);
  n.forwarded.clear();
  n.verified_index = 0;
  n.acked_index = 0;
  if (!n.Installing()) n.incoming.reset();
}

void Halt(Context& c) {
  Node& n = c.node;
  n.halted = true;
  n.reads.clear();
  n.forwarded.clear();
  n.confirmed.clear();
  n.transfer.reset();
}

bool AcceptLeader(Context& c, const Message& m) {
  Node& n = c.node;
  if (n.role == Role::kLeader || (n.leader != kNoNode && n.leader != m.source)) {
    Halt(c);
    return false;
  }
  if (n.role != Role::kFollower) BecomeFollower(c, kNoNode);
  if (n.leader == kNoNode) {
    n.leader = m.source;
    n.transfer.reset();
  }
  n.vote_withheld = false;
  RetryWrites(c);
  return true;
}

bool HearsElection(const Context& c, const Message& m) {
  if (m.transfer) return true;
  return !c.node.vote_withheld && (!c.options.check_quorum || c.node.leader == kNoNode);
}

void StopFollowing(Node& n) {
  n.forwarded.clear();
  n.verified_index = 0;
  n.acked_index = 0;
  n.incoming.reset();
}

namespace {

// [TLA MayVote]
bool MayVote(const Node& n) {
  const Index certain = n.log.ConfigurationIndexAt(std::max(n.commit_index, n.log.base_index()));
  for (Index index = n.log.last_index();; --index) {
    const Index at = n.log.ConfigurationIndexAt(index);
    if (n.log.ConfigurationAt(at)->IsVoter(n.id)) return true;
    if (at <= certain) return false;
    index = at;
  }
}

}  // namespace

bool MayCampaign(const Node& n) { return MayVote(n) && !n.Installing() && !n.failing; }

namespace {

void RecordVote(Node& n, NodeId voter, bool granted) {
  if (Contains(n.granted, voter) || Contains(n.refused, voter)) return;
  Insert(granted ? n.granted : n.refused, voter);
}

Message VoteRequest(const Node& n, NodeId voter, bool transfer) {
  Message request = Compose(n, MessageKind::kRequestVote, voter);
  request.pre_vote = n.role == Role::kPreCandidate;
  request.election_term = n.current_term + (request.pre_vote ? 1 : 0);
  request.position = {n.log.last_index(), n.log.last_term()};
  request.transfer = transfer;
  return request;
}

void AskForVote(Context& c, NodeId voter, bool transfer) { Send(c, VoteRequest(c.node, voter, transfer)); }

void AskForVotes(Context& c, bool transfer) {
  const Node& n = c.node;
  for (NodeId id : n.configuration().Members()) {
    if (id != n.id && n.configuration().IsVoter(id)) AskForVote(c, id, transfer);
  }
}

void BecomeLeader(Context& c) {
  Node& n = c.node;
  n.role = Role::kLeader;
  n.leader = n.id;
  n.granted.clear();
  n.refused.clear();
  n.incoming.reset();
  n.transfer.reset();
  n.term_start = n.log.last_index() + 1;
  for (NodeId id : n.configuration().Members()) {
    if (id != n.id) n.peers.push_back({id, 0, 0});
  }
  n.log.Append({n.current_term, 0, EntryKind::kNoOp, nullptr});
  WriteLog(c);
  BroadcastAppend(c);
}

void CountVotes(Context& c) {
  Node& n = c.node;
  if (HasQuorum(n.configuration(), [&n](NodeId id) { return Contains(n.granted, id); })) {
    if (n.role == Role::kPreCandidate) {
      StartElection(c, false);
    } else {
      BecomeLeader(c);
    }
  } else if (!HasQuorum(n.configuration(), [&n](NodeId id) { return !Contains(n.refused, id); })) {
    BecomeFollower(c, kNoNode);
  }
}

void Campaign(Context& c) {
  Node& n = c.node;
  StopFollowing(n);
  if (!c.options.pre_vote) return StartElection(c, false);
  n.role = Role::kPreCandidate;
  n.granted = {n.id};
  n.refused.clear();
  AskForVotes(c, false);
  CountVotes(c);
}

void CampaignIfBlocking(Context& c, const Message& m) {
  const Node& n = c.node;
  const bool blocks = Contains(n.configuration().learners, n.id) && !MayVote(n) && !n.log.IsUpToDate(m.position) &&
                      m.position.index > n.commit_index;
  const bool is_free =
      n.role == Role::kFollower && n.leader == kNoNode && !n.vote_withheld && !n.Installing() && !n.failing;
  if (blocks && is_free && m.pre_vote == c.options.pre_vote) Campaign(c);
}

}  // namespace

void StartElection(Context& c, bool transfer) {
  Node& n = c.node;
  SetTermAndVote(n, n.current_term + 1, n.id);
  n.role = Role::kCandidate;
  n.leader = kNoNode;
  n.granted.clear();
  n.refused.clear();
  SaveVote(c);
  AskForVotes(c, transfer);
}

bool RepeatsRequest(const Node& n, const Message& m) {
  if (m.kind == MessageKind::kReadRequest) {
    return m.dest == n.leader && m.term == n.current_term &&
           std::any_of(n.forwarded.begin(), n.forwarded.end(), [&m](const auto& read) { return read.key == m.read; });
  }
  return n.role == Role::kPreCandidate && n.configuration().IsVoter(m.dest) && !Contains(n.granted, m.dest) &&
         m == VoteRequest(n, m.dest, false);
}

void CountOwnVote(Context& c) {
  if (c.node.role != Role::kCandidate || !c.node.VoteDurable()) return;
  RecordVote(c.node, c.node.id, true);
  CountVotes(c);
}

bool ElectionTimeout(Context& c, bool stalled, bool lags) {
  Node& n = c.node;
  if (n.halted || n.role == Role::kLeader || (stalled && !n.WriteUnderWay())) return false;
  const bool leaves_it = lags && n.leader != kNoNode;
  n.failing = n.failing || stalled;
  n.vote_withheld = false;
  n.leader = kNoNode;
  n.transfer.reset();
  std::erase_if(n.confirmed, [&n](const ConfirmedRead& read) { return read.index > n.commit_index; });
  const bool asks_again = n.role == Role::kPreCandidate && !n.Installing() && !n.failing;
  if (leaves_it || !(MayCampaign(n) || asks_again)) {
    RetryWrites(c);
    if (n.role != Role::kFollower) BecomeFollower(c, kNoNode);
    n.forwarded.clear();
    return EndOfStep(c);
  }
  Campaign(c);
  return EndOfStep(c);
}

void AnswerRequestVote(Context& c, const Message& m) {
  Node& n = c.node;
  const bool up_to_date = n.log.IsUpToDate(m.position);
  Message reply = Compose(n, MessageKind::kRequestVoteReply, m.source);
  reply.election_term = m.election_term;
  reply.pre_vote = m.pre_vote;
  if (m.pre_vote) {
    reply.granted = up_to_date && m.election_term > n.current_term && HearsElection(c, m);
    Send(c, std::move(reply));
    if (n.role == Role::kPreCandidate && !up_to_date && Contains(n.refused, m.source)) {
      Erase(n.refused, m.source);
      AskForVote(c, m.source, false);
    }
    return CampaignIfBlocking(c, m);
  }
  const bool free = n.voted_for == kNoNode && n.leader == kNoNode && HearsElection(c, m);
  reply.granted = m.election_term == n.current_term && up_to_date &&
                  (n.role == Role::kFollower || n.role == Role::kPreCandidate) && (free || n.voted_for == m.source);
  if (reply.granted) {
    SetTermAndVote(n, n.current_term, m.source);
    if (n.role == Role::kPreCandidate) BecomeFollower(c, kNoNode);
  }
  Send(c, std::move(reply));
  CampaignIfBlocking(c, m);
}

void CountReply(Context& c, const Message& m) {
  Node& n = c.node;
  const bool awaited = m.pre_vote ? n.role == Role::kPreCandidate && m.election_term == n.current_term + 1
                                  : n.role == Role::kCandidate && m.election_term == n.current_term;
  if (!awaited) return;
  RecordVote(n, m.source, m.granted);
  CountVotes(c);
}

void ObeyTimeoutNow(Context& c) {
  Node& n = c.node;
  if (n.role == Role::kLeader || !MayCampaign(n)) return;
  StopFollowing(n);
  StartElection(c, true);
}

bool QuorumCheckTimeout(Context& c, bool give_up, bool step_down, bool stalled, bool probe) {
  Node& n = c.node;
  if (n.halted || n.role != Role::kLeader) return false;
  if ((give_up && !n.transfer.has_value()) || (step_down && !c.options.check_quorum)) return false;
  const auto is_other = [&n](NodeId id) { return id != n.id; };
  if (stalled && (step_down || !HasQuorum(n.configuration(), is_other))) return false;
  if (probe && (step_down || stalled || n.failing || n.WriteUnderWay())) return false;
  if (give_up) n.transfer.reset();
  if (step_down) BecomeFollower(c, kNoNode);
  if (probe) WriteVote(c);
  if (stalled) {
    n.failing = true;
    HandOverAndStepDown(c);
  }
  return EndOfStep(c);
}

}  // namespace lockstep::model
