// PeerActivity records which peers respond to this node as their leader.
//
// The Raft core's flag Progress::recently_active cannot show whether a peer is alive right now: it is cleared at every
// quorum check, and it stays set after a connection closes.
#ifndef LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
#define LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "core/state.h"
#include "runtime/clock.h"

namespace lockstep::runtime {

class PeerActivity {
 public:
  // A peer counts as responsive for `window_micros` after its last response.
  PeerActivity(const Clock& clock, int64_t window_micros) : clock_(clock), window_micros_(window_micros) {}

  void OnResponse(NodeId peer) {
    const int64_t now = clock_.ReadMonotonic().micros;
    for (Response& response : responses_) {
      if (response.peer != peer) continue;
      response.micros = now;
      return;
    }
    responses_.push_back({peer, now});
  }
  void OnContactLost(NodeId peer) {
    const auto at = std::ranges::find(responses_, peer, &Response::peer);
    if (at != responses_.end()) responses_.erase(at);
  }

  bool IsResponsive(NodeId peer) const { return HasRespondedWithin(peer, window_micros_); }
  bool HasRespondedWithin(NodeId peer, int64_t micros) const {
    const auto at = std::ranges::find(responses_, peer, &Response::peer);
    return at != responses_.end() && clock_.ReadMonotonic().micros - at->micros <= micros;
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
  struct Response {
    NodeId peer;
    int64_t micros = 0;
  };

  const Clock& clock_;
  const int64_t window_micros_;
  absl::InlinedVector<Response, 4> responses_;  // Holds the last response of each peer.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
