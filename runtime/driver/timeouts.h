// Timeouts decides when a timer of the core really ends. The election timer runs for its random draw, scaled to:
//
//   the node                                                     waits for
//   has campaigned or voted, and knows no leader yet             twice what an election takes (latencies.h)
//   has evidence that its leader is gone, and is not bound       1/8 of the configured timeout
//   has stepped down for lack of answers                         the same; its pre-vote is evidence for the others
//   has just started, and has promised nothing                   DriverOptions::first_election_micros
//   does anything else                                           the timeout in force (silence.h)
//
// Only pre-votes follow a shortened timer, so false evidence deposes no leader that a quorum still hears. A lease binds
// a node for the configured timeout, unless its leader has allowed an early election (Envelope, payload.h).
//
// A quorum check waits for the timeout in force, and beyond that while a quorum that responds is as slow as measured.
// A leader with a lease spaces its heartbeats by their round trip.
#ifndef LOCKSTEP_RUNTIME_DRIVER_TIMEOUTS_H_
#define LOCKSTEP_RUNTIME_DRIVER_TIMEOUTS_H_

#include <cstdint>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/latencies.h"
#include "runtime/driver/peer_activity.h"
#include "runtime/driver/silence.h"

namespace lockstep::runtime {

class AppendQueue;

// Returns true if the node leads, but no quorum has answered it since its last quorum check.
bool LeadsWithoutAnswers(const State& state);

// Returns true if the node's own leader asks for a pre-vote or grants one, and so has stepped down. After a cut, its
// last heartbeats arrive just before that.
bool ShowsResignation(const Event& event, const State& state);

class Timeouts {
 public:
  // `latencies` and `activity` outlive this object. `first_election_micros` is FirstElectionMicros (host.h).
  Timeouts(int64_t election_timeout_micros, int64_t first_election_micros, const Latencies& latencies,
           const PeerActivity& activity);

  // Call this after each step of the core, with the new state.
  void OnStep(const Input& input, const State& state, const EffectSink& effects);

  // Returns the election timeout in force.
  int64_t timeout_micros() const { return silence_.timeout_micros(); }

  // Begins an election timer that was drawn for the configured timeout. Returns when to call ElectionDelay.
  int64_t BeginElectionTimer(int64_t drawn_micros, const State& state);
  // Returns how much longer the election timer must run before the next call, or 0 if the timeout is due.
  int64_t ElectionDelay(const State& state);
  // Takes the evidence that the node's leader has crashed, so that its silence lengthens no timeout.
  void OnLeaderGone() { silence_.OnLeaderGone(); }
  // Call this if the node's leader seems to have crashed or stepped down. Returns true if the election timer must then
  // begin again. `is_released` says that the leader has allowed an early election.
  bool Hasten(const State& state, bool is_released);

  // Returns how much longer a leader's next heartbeat must wait. Only the answers to the latest round extend a lease,
  // so on a link whose round trip exceeds the heartbeat interval, the rounds must be further apart.
  int64_t HeartbeatDelay(int64_t now_micros, const State& leader) const;

  // Returns true if a leader's quorum check must wait, because the quorum or the target of a transfer may still be at
  // work, or because the leader would give up over its disk although no other member would do better.
  // `awaits_target` is Handover::AwaitsTarget. `unsent` may be null.
  bool PostponesQuorumCheck(int64_t now_micros, const State& leader, bool awaits_target,
                            const AppendQueue* unsent = nullptr) const;
  // Returns how much longer a quorum check must wait that would find no quorum, or 0. A delay that the followers
  // tolerate strikes both a heartbeat and its answer, so a leader tolerates two configured timeouts of silence.
  int64_t StepDownDelay(const State& leader) const;

 private:
  enum class Part : uint8_t { kNone, kInElection, kInTransfer };
  // The node is in haste while it knows that there is no live leader.
  struct Haste {
    int64_t timeout_micros = 0;
    int64_t left_micros = 0;   // The haste ends once timers have run for this long, since the others may be away too.
    bool is_released = false;  // The leader has allowed an early election.
  };

  bool IsInHaste(const State& state) const;
  // Returns the election timeout that applies in `state`.
  int64_t ElectionTimeoutOf(const State& state) const;

  const int64_t floor_micros_;
  const Latencies& latencies_;
  const PeerActivity& activity_;
  Silence silence_;
  Haste haste_;
  Part part_ = Part::kNone;    // The node has taken this part in an election since its timer began.
  int64_t drawn_micros_ = 0;   // The election timer was drawn for this long,
  int64_t waited_micros_ = 0;  // and will have run for this long at the next call of ElectionDelay.
  int64_t check_set_micros_ = 0;
  bool is_first_check_ = false;  // No quorum check has passed in this leadership.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_TIMEOUTS_H_
