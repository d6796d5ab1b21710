// Latencies measures the speed of a node's disk and of its cluster, so that slow does not pass for dead. It decides
// nothing. One operation of each kind is timed at a time, and estimate.h has the rules for the results.
//
//   write    from the request for one of this node's writes until it is durable
//   entry    from an entry's arrival in this node's log until it is applied
//   store    on a leader, from an entry's arrival in its log until one follower has acknowledged it
//   quorum   an election or a commit (quorum_time.h)
#ifndef LOCKSTEP_RUNTIME_DRIVER_LATENCIES_H_
#define LOCKSTEP_RUNTIME_DRIVER_LATENCIES_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/estimate.h"
#include "runtime/driver/quorum_time.h"

namespace lockstep::runtime {

class Latencies {
 public:
  explicit Latencies(int64_t election_timeout_micros)
      : timeout_micros_(election_timeout_micros), quorum_(election_timeout_micros) {}

  // Call this after each step of the core, with the new state. Heartbeats and their replies may be left out, unless
  // they change the node's role, term or leader.
  void OnStep(const Input& input, const State& state, const EffectSink& effects);

  int64_t write_micros() const { return write_micros_; }
  // Returns Headway::latency_micros. Until an entry of the current leader has been timed, it is that of two writes.
  int64_t entry_micros() const { return entry_micros_.value_or(2 * write_micros_); }
  // Returns 0 for a follower that has not been timed.
  int64_t store_micros(NodeId follower) const;
  const QuorumTime& quorum() const { return quorum_; }

 private:
  struct Follower {
    std::optional<Stopwatch> entry;
    int64_t store_micros = 0;
  };

  void OnInput(const Input& input, const State& state);
  void OnRoleChanged(int64_t now_micros, const effect::RoleChanged& changed);
  void TimeFollowers(int64_t now_micros, const State& leader, bool has_new_entry);

  const int64_t timeout_micros_;
  std::optional<Stopwatch> write_;
  int64_t write_micros_ = 0;
  Index last_index_ = UINT64_MAX;  // The log ended here after the previous step.
  std::optional<Stopwatch> entry_;
  std::optional<int64_t> entry_micros_;
  int64_t last_entry_micros_ = 0;  // Unlike `entry_micros_`, this outlasts a change of the leader.
  std::map<NodeId, Follower> followers_;
  QuorumTime quorum_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LATENCIES_H_
