// FormerPromiseCheck checks that a node which restarts with a shorter election timeout keeps its earlier promise, on
// which a leader's lease may still rely (FormerPromiseProp).
//
// OneActsAsLeaderProp would notice a broken promise only if the leader happened to be cut off at that moment.
#ifndef LOCKSTEP_SIM_FULL_FORMER_PROMISE_CHECK_H_
#define LOCKSTEP_SIM_FULL_FORMER_PROMISE_CHECK_H_

#include <cstdint>
#include <variant>

#include "absl/strings/str_cat.h"
#include "core/message.h"
#include "sim/clock.h"
#include "sim/promises.h"
#include "sim/world.h"

namespace lockstep::sim {

class FormerPromiseCheck {
 public:
  // Call this for each message that the node sends. `clock` and `timeout_micros` are the node's.
  void OnSent(World& world, const Clock& clock, int64_t timeout_micros, const Message& message) {
    const auto* const heartbeat = std::get_if<HeartbeatReply>(&message.body);
    if (heartbeat != nullptr && heartbeat->promise_micros > 0) {
      const int64_t end_micros = world.now + clock.TrueDuration(heartbeat->promise_micros);
      if (message.source != node_ || end_micros > end_micros_) {
        node_ = message.source;
        promise_micros_ = heartbeat->promise_micros;
        end_micros_ = end_micros;
      }
    }
    // Within one timeout, the core's own rules apply, and they have exceptions.
    if (message.source != node_ || promise_micros_ <= timeout_micros || world.now >= end_micros_) return;
    Exercise(world, "former promise");
    const auto* const reply = std::get_if<RequestVoteReply>(&message.body);
    if (!std::holds_alternative<RequestVote>(message.body) && (reply == nullptr || !reply->granted)) return;
    world.Fail("FormerPromiseProp", node_,
               absl::StrCat("it takes part in an election ", (end_micros_ - world.now) / 1000,
                            " ms before the end of a promise that it has made with a longer election timeout"));
  }

 private:
  NodeId node_;
  int64_t promise_micros_ = 0;
  int64_t end_micros_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_FORMER_PROMISE_CHECK_H_
