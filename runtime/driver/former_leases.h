// FormerLeases lets a cluster replace a crashed leader before its lease has ended, if that lease guards only OnLeading.
// The evidence of a crash may be false, so the successor serves at once, but its own OnLeading waits.
// spec/LeaderLease.tla specifies the rule.
//
//   a leader serves no lease reads, and all voters promise   its heartbeats allow an early election
//   a follower acts on evidence of that leader's crash       it counts on a former lease for one election timeout
//   a node votes, or speaks as a leader                      its message says how much is left of that time
//   a candidate or a follower receives such a message        it counts on a former lease for as long
//
// Releases up to 0.3.0 do not know this rule, and state no promise.
#ifndef LOCKSTEP_RUNTIME_DRIVER_FORMER_LEASES_H_
#define LOCKSTEP_RUNTIME_DRIVER_FORMER_LEASES_H_

#include <cstdint>

#include "core/input.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/payload.h"

namespace lockstep::runtime {

class FormerLeases {
 public:
  // `clock` outlives this object. `serves_lease_reads` is that of DriverOptions.
  FormerLeases(const Clock& clock, bool serves_lease_reads) : clock_(clock), serves_lease_reads_(serves_lease_reads) {}

  // Fills in an outgoing message. `now` is the time of the step that has led to `state`.
  void Describe(Now now, const State& state, Envelope& envelope) const;
  // Call this before the core receives the message.
  void OnReceived(const State& state, const Envelope& envelope);

  // Returns true if the node's leader has allowed it to time out within its promise.
  bool AllowsEarlyElection(const State& state) const {
    return !serves_lease_reads_ && allowing_term_ == state.current_term;
  }
  // Counts on a former lease for at least `micros` from now on.
  void Expect(int64_t micros);
  // Returns true if an earlier leader may still be within OnLeading.
  bool MayHold(Now now) const { return now.micros - now.error_micros < until_micros_; }

 private:
  const Clock& clock_;
  const bool serves_lease_reads_;
  Term allowing_term_ = 0;  // The last heartbeat was of this term and allowed an early election, unless this is 0.
  int64_t until_micros_ = INT64_MIN;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_FORMER_LEASES_H_
