// Patience decides whether a request whose timeout has passed is stuck, or only slow. A timeout thus measures lack of
// progress, and need not grow with a request's size or with the speed of the disks and links.
#ifndef LOCKSTEP_SERVER_COMMON_PATIENCE_H_
#define LOCKSTEP_SERVER_COMMON_PATIENCE_H_

#include <algorithm>
#include <cstdint>
#include <utility>

#include "runtime/driver/consensus.h"

namespace lockstep::server {

class Patience {
 public:
  // A request may wait for an election, for the write that is under way, and then for its own.
  static constexpr int64_t kLatenciesPerRequest = 4;
  // A follower campaigns at most this many election timeouts after it has last heard its leader.
  static constexpr int64_t kTimeoutsPerElection = 2;

  Patience() = default;
  // The request is sent at `now_micros`, when its node has this `headway`.
  Patience(int64_t now_micros, const runtime::Headway& headway) : progress_micros_(now_micros), link_(headway.link) {}

  // Call this when the request is sent again, perhaps to another leader.
  void Reroute(const runtime::Headway& headway) { link_ = headway.link; }
  // Call this each time that the request's timeout has passed. Returns true if the request gets that time again,
  // because a link has worked off data that it may be part of or behind, or because entries or elections take that
  // long.
  bool Extends(int64_t now_micros, const runtime::Headway& headway) {
    const bool has_moved = std::exchange(link_.backlog_steps, headway.link.backlog_steps) != headway.link.backlog_steps;
    // The data of others must not keep a lost request waiting.
    if (has_moved && link_.losses == headway.link.losses) progress_micros_ = now_micros;
    return now_micros - progress_micros_ <=
           std::max(kLatenciesPerRequest * headway.latency_micros, kTimeoutsPerElection * headway.timeout_micros);
  }

 private:
  int64_t progress_micros_ = 0;
  runtime::LinkReport link_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_PATIENCE_H_
