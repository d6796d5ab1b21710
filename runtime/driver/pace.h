// Pace lets a node's timeouts follow the speed of the cluster's disks and links, so that slow does not pass for dead.
//
// It measures how long this node's writes take, and how long a quorum takes to elect it or to commit its entries. A
// timer that waits for one of these is postponed until twice the measured time has passed. The configured election
// timeout is the floor: no timer ever ends earlier, so leases, which rely only on that, stay safe however the members'
// measurements differ. Heartbeats wait for no disk, so a follower still notices a lost leader after the configured
// time.
#ifndef LOCKSTEP_RUNTIME_DRIVER_PACE_H_
#define LOCKSTEP_RUNTIME_DRIVER_PACE_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/peer_activity.h"

namespace lockstep::runtime {

class Pace {
 public:
  explicit Pace(int64_t election_timeout_micros) : floor_micros_(election_timeout_micros) {}

  // Call this after each step of the core, with the new state. Heartbeats and their replies may be left out, unless
  // they change the node's role, term or leader.
  void OnStep(const Input& input, const State& state, const EffectSink& effects);

  // Returns how much longer an election timer must run, because the node has campaigned or voted in an election that
  // may still succeed. Returns 0 if the timeout is due. `drawn_micros` is the duration for which the timer was set.
  int64_t ElectionDelay(int64_t now_micros, int64_t drawn_micros, const State& state) const;

  // Returns true if `event` is a pre-vote that the node must forgo, because a better rival has asked for pre-votes at
  // the same time. On a long link both would otherwise campaign, and split the vote. A node forgoes one attempt in a
  // term.
  bool Forgoes(const Event& event) const;

  // Returns true if a leader's quorum check must wait, because the quorum or the target of a transfer may still be at
  // work, or because the leader would give up over its disk although no other member would do better.
  bool PostponesQuorumCheck(int64_t now_micros, const State& leader, const PeerActivity& activity) const;

  // Returns how much longer a leader's next heartbeat must wait. Only the answers to the latest round extend a lease,
  // so on a link whose round trip exceeds the heartbeat interval, the rounds must be further apart.
  int64_t HeartbeatDelay(int64_t now_micros, const State& leader, const PeerActivity& activity) const;

  // Returns true if a follower may send its read at `position` to the leader again, and records that. The core repeats
  // its open reads, in order, after each heartbeat, and each repetition may begin a round of heartbeats. Unless time
  // limits the repetitions, the two multiply on a link that is longer than the quorum's.
  bool AdmitRepeatedRead(int64_t now_micros, uint64_t position);

  // Returns how far the target of a transfer may be behind the quorum. Writes pause for as long while it catches up.
  int64_t TargetLagMicrosMax() const;

  // Returns true while the target of this leader's last transfer may still be storing the last entries or its own vote.
  // A new entry would then cost it the election, and a second target would split the vote with it.
  bool AwaitsTransferTarget(int64_t now_micros) const { return now_micros < target_due_micros_; }

  // Returns true if the target of this leader's transfer still follows it, an election timeout after it was told to
  // campaign. The target has then lost or ignored that message, so writes need not wait for it.
  bool HasTargetDeclined(int64_t now_micros, const State& leader, const PeerActivity& activity) const;

  // Returns how much longer a former leader that cannot serve must leave the election to the others, or 0. They may
  // need slower voters than it does, so the time doubles whenever it has been elected as its own successor.
  int64_t SuccessionDelay(int64_t now_micros) const;

  // Returns Driver::MicrosNeededAfterHandover.
  int64_t MicrosNeededAfterHandover(const State& leader, const PeerActivity& activity) const;

  // Returns Headway::latency_micros. Until an entry of the current leader has been timed, it is that of two writes.
  int64_t latency_micros() const { return apply_micros_.value_or(2 * write_micros_); }

 private:
  // A Probe is a write or a log entry whose completion is being timed.
  struct Probe {
    uint64_t position = 0;
    int64_t since_micros = 0;
  };

  struct Follower {
    std::optional<Probe> entry;
    int64_t store_micros = 0;  // The follower took this long to acknowledge the last timed entry.
  };

  void TimeFollowers(int64_t now, const State& leader, bool has_new_entry);
  void TakeEvent(int64_t now, const Event& event, const State& state);
  void TakeVote(int64_t now, Term term, const State& state);
  void TakeRole(int64_t now, const effect::RoleChanged& changed);
  void Measure(int64_t& estimate, int64_t sample) const;
  // Returns the time allowed for something that has not been timed, which is the most that a first sample can count.
  int64_t UntimedMicros() const;
  int64_t PatienceFor(int64_t micros) const;

  const int64_t floor_micros_;
  int64_t write_micros_ = 0;   // The last timed write of this node took this long.
  int64_t quorum_micros_ = 0;  // The last timed election or commit of this node took this long.
  std::optional<int64_t> apply_micros_;
  int64_t last_apply_micros_ = 0;  // Unlike `apply_micros_`, this outlasts a change of the leader.
  Index last_index_ = UINT64_MAX;  // The log ended here after the previous step.
  std::optional<Probe> write_;
  std::optional<Probe> apply_;
  std::optional<Probe> commit_;
  std::map<NodeId, Follower> followers_;
  int64_t target_due_micros_ = INT64_MIN;
  // This node told a target to campaign at this time, and has seen no leader since.
  std::optional<int64_t> handed_over_micros_;
  uint64_t handed_over_round_ = 0;  // This was its last round of heartbeats before that.
  int64_t succession_micros_ = 0;   // The others get this long after a handover.

  int64_t election_timer_set_micros_ = 0;
  int64_t quorum_check_set_micros_ = 0;
  int64_t role_since_micros_ = 0;
  Role role_ = Role::kFollower;
  Term term_ = 0;
  bool takes_part_ = false;  // The node has campaigned or granted a vote since its election timer was set.
  bool yields_ = false;      // The node has split the vote with a rival, which shall try again first.
  bool defers_ = false;      // The node forgoes its pre-votes until its election timer is set again.
  Term deferred_for_ = 0;    // It last did so for this election term.
  // The node has voted for the target of a transfer since its election timer was set.
  bool elects_target_ = false;
  // A vote for a term in (late_after_, late_through_] shows that a candidacy was given up too early.
  Term late_after_ = 0;
  Term late_through_ = 0;
  // These hold the start of each of this node's candidacies, and the longest that a vote has taken, since the commit
  // index last advanced.
  std::map<Term, int64_t> candidacies_;
  int64_t slowest_vote_micros_ = 0;
  Index commit_index_ = 0;

  // Until this time, only the reads from `next_repeated_read_` on may be repeated.
  int64_t reads_repeated_until_micros_ = INT64_MIN;
  uint64_t next_repeated_read_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_PACE_H_
