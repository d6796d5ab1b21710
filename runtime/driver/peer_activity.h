// PeerActivity records which peers respond to this node as their leader.
//
// The Raft core's flag Progress::recently_active cannot show whether a peer is alive right now: it is cleared at every
// quorum check, and it stays set after a connection closes.
#ifndef LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
#define LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_

#include <algorithm>
#include <cstdint>
#include <tuple>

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

  // Records what the peer's last response has said (Envelope::is_behind).
  void SetBehind(NodeId peer, bool is_behind) {
    const auto at = std::ranges::find(responses_, peer, &Response::peer);
    if (at != responses_.end()) at->is_behind = is_behind;
  }
  // Makes the window this much longer than it was at first.
  void ExtendWindow(int64_t micros) { extension_micros_ = micros; }

  bool IsBehind(NodeId peer) const {
    const auto at = std::ranges::find(responses_, peer, &Response::peer);
    return at != responses_.end() && at->is_behind;
  }
  bool IsResponsive(NodeId peer) const { return HasRespondedWithin(peer, window_micros_ + extension_micros_); }
  bool HasRespondedWithin(NodeId peer, int64_t micros) const {
    const auto at = std::ranges::find(responses_, peer, &Response::peer);
    return at != responses_.end() && clock_.ReadMonotonic().micros - at->micros <= micros;
  }

  // Returns a responsive voter, or kNoNode. It prefers one that is not behind, then one that is not `avoided`, and then
  // the one with the longest log.
  NodeId FindSuccessor(const State& leader, NodeId avoided) const {
    NodeId best;
    std::tuple<bool, bool, Index> best_rank;
    for (const Peer& peer : leader.leading.peers) {
      if (!leader.configuration().voters.contains(peer.id) || !IsResponsive(peer.id)) continue;
      const std::tuple rank(!IsBehind(peer.id), peer.id != avoided, peer.progress.match_index);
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
    bool is_behind = false;
  };

  const Clock& clock_;
  const int64_t window_micros_;
  int64_t extension_micros_ = 0;
  absl::InlinedVector<Response, 4> responses_;  // Holds the last response of each peer.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_PEER_ACTIVITY_H_
