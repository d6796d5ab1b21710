// PeerActivity records which peers respond to this node as their leader.
//
// The core's own flag is cleared at every quorum check and survives a closed connection, so it cannot tell whether a
// peer is alive right now.
#ifndef LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
#define LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_

#include <cstdint>
#include <map>
#include <utility>

#include "core/state.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class PeerActivity {
 public:
  // A peer counts as responsive for `window_micros` after its last response.
  PeerActivity(const Clock& clock, int64_t window_micros) : clock_(clock), window_micros_(window_micros) {}

  void OnResponse(NodeId peer) { responded_micros_[peer] = clock_.ReadMonotonic().micros; }
  void OnContactLost(NodeId peer) { responded_micros_.erase(peer); }

  bool IsResponsive(NodeId peer) const {
    const auto at = responded_micros_.find(peer);
    return at != responded_micros_.end() && clock_.ReadMonotonic().micros - at->second <= window_micros_;
  }

  // Returns the responsive voter with the longest log, or kNoNode. It returns `avoided` only if there is no other.
  NodeId FindSuccessor(const State& leader, NodeId avoided) const {
    NodeId best;
    std::pair<bool, Index> best_rank;
    for (const Peer& peer : leader.leading.peers) {
      if (!leader.configuration().voters.contains(peer.id) || !IsResponsive(peer.id)) continue;
      const std::pair rank(peer.id != avoided, peer.progress.match_index);
      if (best != kNoNode && rank <= best_rank) continue;
      best = peer.id;
      best_rank = rank;
    }
    return best;
  }

 private:
  const Clock& clock_;
  const int64_t window_micros_;
  std::map<NodeId, int64_t> responded_micros_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
