// Lease says for how long the cluster certainly keeps the sessions of this server alive.
// spec/SessionLease.tla specifies the rule.
//
// The leader expires a server's sessions only after that server's last batch has become a lease period old, and another
// server that takes a session over waits as long. So a batch proves a lease from its start on, once this server knows
// all that precedes the batch in the log. It knows that when it applies the batch. If disks are slow, it looks ahead
// instead: a quorum confirms the leader, and the server finds its batch among the entries that it has received.
//
// An election may cut those entries off anywhere, and log time then resumes from the last one that is left. Looking
// ahead therefore proves only as much as is left of the lease at the worst of those places.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_LEASE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_LEASE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "kvsm/znodes/batch.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "server/zookeeper/replica.h"

namespace lockstep::zookeeper {

class Lease {
 public:
  struct Callbacks {
    std::function<bool(znodes::SessionId)> owns;  // Returns true if the applied state gives this server the session.
    std::function<void()> extended;               // Reports that looking ahead has extended the lease.
  };
  // The references must outlive the lease.
  Lease(runtime::Clock& clock, Replica& replica, znodes::OwnerId owner, int32_t millis, Callbacks callbacks);

  int32_t millis() const { return millis_; }
  // Returns how long ago the lease has ended. The result is negative while it is held.
  int64_t overdue_micros() const;
  // Returns true if the lease is held, or if renewals keep arriving although each comes too late.
  bool is_renewing() const;
  // These return the start, on the monotonic clock, of the last batch that has proved a lease and of the last one that
  // has been applied. They return INT64_MIN if there is none.
  int64_t proved_micros() const { return proof_.has_value() ? proof_->start_micros : INT64_MIN; }
  int64_t applied_micros() const { return applied_micros_; }

  // These report the start and the application of the batch numbered `sequence`.
  void OnStarted(int64_t sequence);
  void OnApplied(int64_t sequence);
  // Returns true if the batches are applied so late that the lease depends on looking ahead.
  bool is_late() const;
  // Looks ahead if the batches are applied too late to keep the lease. Call it several times in each lease period.
  void MaybeLookAhead();

 private:
  // An Instant holds both monotonic and wall time, because a monotonic clock can stop while the computer is suspended.
  struct Instant {
    int64_t monotonic_micros = 0;
    int64_t wall_millis = 0;
  };
  struct Started {
    int64_t sequence = 0;
    Instant time;
  };
  struct Proof {
    int64_t start_micros = 0;
    Instant end;
  };
  // A Sighting describes the last of this server's unapplied batches that nothing doubtful precedes.
  struct Sighting {
    int64_t sequence = 0;     // The number is 0 if there is no such batch.
    int64_t left_millis = 0;  // At least this much is left of the lease at every entry before the batch.
  };

  Instant Now() const { return {clock_.ReadMonotonic().micros, clock_.ReadWallMillis()}; }
  // Returns until when the server may rely on a lease that lasts for `millis` from `start` on.
  static Instant EndOf(const Instant& start, int64_t millis);
  Sighting FindUnapplied() const;
  void LookAhead(const Instant& asked);
  void Extend(const Proof& proof);

  runtime::Clock& clock_;
  Replica& replica_;
  const znodes::OwnerId owner_;
  const int32_t millis_;
  const Callbacks callbacks_;

  std::deque<Started> unapplied_;  // Lists batches that may yet be applied, oldest first.
  std::optional<Proof> proof_;
  int64_t extended_micros_ = INT64_MIN;  // The end of `proof_` has last moved at this time.
  int64_t applied_micros_ = INT64_MIN;
  int confirmations_ = 0;  // Counts the unanswered calls of Replica::ConfirmLeader.
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_LEASE_H_
