// FormQuorum asks whether some of a leader's peers are enough for a quorum.
#ifndef LOCKSTEP_CORE_PEER_QUORUM_H_
#define LOCKSTEP_CORE_PEER_QUORUM_H_

#include "core/progress.h"
#include "core/state.h"

namespace lockstep {

// Returns true if the peers that satisfy `counts` form a quorum, together with the leader if `with_leader` is true.
template <typename Predicate>
bool FormQuorum(const State& leader, bool with_leader, const Predicate& counts) {
  const auto vote = [&](NodeId id) {
    const Peer* const peer = FindPeer(leader.leading.peers, id);
    return (id == leader.id ? with_leader : peer != nullptr && counts(*peer)) ? VoteResult::kWon : VoteResult::kLost;
  };
  return leader.configuration().QuorumVote(vote) == VoteResult::kWon;
}

}  // namespace lockstep

#endif  // LOCKSTEP_CORE_PEER_QUORUM_H_
