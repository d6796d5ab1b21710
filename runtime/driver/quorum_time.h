// QuorumTime measures how long a quorum takes to elect this node or to commit its entries.
//
//   the node wins an election, or commits an entry  the estimate is the time that this took (estimate.h)
//   a vote comes after the node has given up        the estimate at least doubles; silence changes nothing
//   the node follows a leader                       the estimate is 0, because nothing would correct it
#ifndef LOCKSTEP_RUNTIME_DRIVER_QUORUM_TIME_H_
#define LOCKSTEP_RUNTIME_DRIVER_QUORUM_TIME_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "runtime/driver/estimate.h"

namespace lockstep::runtime {

class QuorumTime {
 public:
  explicit QuorumTime(int64_t election_timeout_micros) : timeout_micros_(election_timeout_micros) {}

  // For each step, call OnInput, then OnRoleChanged if the step has that effect, and then OnLog.
  void OnInput(const Input& input, const State& state);
  void OnRoleChanged(int64_t now_micros, const effect::RoleChanged& changed);
  void OnLog(int64_t now_micros, const State& state, bool has_new_entry);
  // Sets the estimate for an election that the node has had no chance to time.
  void Assume(int64_t micros);

  int64_t micros() const { return micros_; }
  // Returns the longest that a vote has taken since the commit index last advanced.
  int64_t slowest_vote_micros() const { return slowest_vote_micros_; }

 private:
  void OnVote(int64_t now_micros, Term term, const State& state);

  const int64_t timeout_micros_;
  int64_t micros_ = 0;
  std::optional<Stopwatch> commit_;
  Index commit_index_ = 0;
  std::map<Term, int64_t> candidacies_;  // Holds the start of each candidacy since the commit index last advanced.
  int64_t slowest_vote_micros_ = 0;
  Term candidate_term_ = 0;  // The node is a candidate in this term, unless it is 0.
  int64_t role_since_micros_ = 0;
  // A vote for a term in (late_after_, late_through_] shows that a candidacy was given up too early.
  Term late_after_ = 0;
  Term late_through_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_QUORUM_TIME_H_
