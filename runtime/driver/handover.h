// Handover decides when a leader passes its leadership on, and to whom. The core carries the transfer out.
//
//   a caller asks for a transfer    it is held until the target responds, has the log, and can serve as soon as this
//                                   leader, because the core pauses writes meanwhile; it fails if that takes too long
//   the leader cannot serve         it transfers to the fittest responsive voter, at most once in 10 timeouts
//   no quorum promises it a lease   it transfers to a voter that promises none
//   the target is told to campaign  it gets twice the time that it took to store an entry, unless it goes on following
//   the leader is elected again     it leaves the next election to the others for twice as long, up to 64 timeouts
#ifndef LOCKSTEP_RUNTIME_DRIVER_HANDOVER_H_
#define LOCKSTEP_RUNTIME_DRIVER_HANDOVER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/latencies.h"
#include "runtime/driver/peer_activity.h"

namespace lockstep::runtime {

class Handover {
 public:
  // Fitness lists what may keep a leader from serving, beside its Raft state.
  struct Fitness {
    bool is_stalled = false;          // A call of its state machine does not return.
    std::optional<Index> blocked_at;  // It can apply nothing after this index, for lack of space or during a restore.
    bool fails_follower = false;      // It cannot make the snapshot that a follower needs.
  };

  // `latencies` and `activity` outlive this object.
  Handover(int64_t election_timeout_micros, const Latencies& latencies, const PeerActivity& activity)
      : timeout_micros_(election_timeout_micros), latencies_(latencies), activity_(activity) {}

  // Call this after Latencies::OnStep, with the same arguments.
  void OnStep(const Input& input, const State& state, const EffectSink& effects);

  // Holds a caller's transfer. Returns the time after which the caller must call Expire.
  int64_t Hold(const input::TransferLeadership& transfer, const State& state);
  bool holds_transfers() const { return !held_.empty(); }
  // Returns the transfers whose targets are ready, and also those that the core will refuse. `is_behind` says whether
  // this node itself could not serve at once.
  std::vector<input::TransferLeadership> Release(const State& state, bool is_behind);
  // Drops a transfer, and returns its target. Returns kNoNode if the transfer is no longer held.
  NodeId Expire(RequestId id);

  // Returns the node to which an unfit leader must transfer now, or kNoNode. Call it at each quorum check.
  NodeId ChooseIfUnfit(int64_t now_micros, const State& state, const Fitness& fitness);
  // Does the same for a leader that is still far from applying its first entry. It chooses only a voter that can serve.
  NodeId ChooseWhileReplaying(int64_t now_micros, const State& leader);

  // Returns true while the target of this leader's last transfer may still be storing the last entries or its own vote.
  // A new entry would then cost it the election, and a second target would split the vote with it.
  bool AwaitsTarget(int64_t now_micros) const { return now_micros < target_due_micros_; }
  // Returns true if writes need not wait for the target of this leader's transfer any longer. Either it is silent
  // although its time is up, or it still follows an election timeout after it was told to campaign.
  bool HasTargetFailed(int64_t now_micros, const State& leader) const;
  // Returns how much longer a former leader that cannot serve must leave the election to the others, or 0.
  int64_t SuccessionDelay(int64_t now_micros, const State& state) const;
  // Returns Driver::MicrosNeededAfterHandover.
  int64_t MicrosNeededAfterwards(const State& leader) const;

 private:
  struct Held {
    input::TransferLeadership transfer;
    Index commit_index = 0;  // The target must have stored what was committed at the time of the request.
  };
  // This node has told a target to campaign, and has seen no leader since.
  struct Told {
    int64_t micros = 0;
    uint64_t round = 0;  // This was its last round of heartbeats before that.
  };

  void OnRoleChanged(int64_t now_micros, const effect::RoleChanged& changed);
  NodeId FindVoterWithoutPromise(const State& leader) const;
  // Returns `successor` and records the transfer, or returns kNoNode if it is too early for one.
  NodeId Choose(int64_t now_micros, const State& leader, NodeId successor);

  const int64_t timeout_micros_;
  const Latencies& latencies_;
  const PeerActivity& activity_;
  std::vector<Held> held_;
  NodeId avoided_;                   // This node was the last leader before this one, or the last target of a handover.
  std::optional<Index> blocked_at_;  // This is Fitness::blocked_at of the previous check.
  int64_t next_choice_micros_ = INT64_MIN;
  int64_t target_due_micros_ = INT64_MIN;
  std::optional<Told> told_;
  int64_t succession_micros_ = 0;  // The others get this long after a handover.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_HANDOVER_H_
