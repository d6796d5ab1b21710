// Batcher collects the records (session opens, writes and expiries) of one event loop iteration into a batch
// (kvsm/znodes/batch.h), and proposes it to the Raft log. When this member applies one of these batches, the
// batcher learns which earlier batches were lost, and tells the server's Lease.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_BATCHER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_BATCHER_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "kvsm/znodes/batch.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/limits/admission_queue.h"
#include "server/zookeeper/lease.h"
#include "server/zookeeper/replica.h"

namespace lockstep::zookeeper {

class Batcher {
 public:
  // An OnLost callback is called, in a task of its own, when the batches numbered up to `sequence` may have been
  // lost on their way into the Raft log, for example after a leader change. Any record in those batches that is
  // still unapplied may never be applied, so the caller must add it again or abandon it.
  using OnLost = std::function<void(int64_t sequence)>;

  // The references must outlive the batcher. `owner` is a random, negative id that is new at each server start.
  Batcher(runtime::Clock& clock, runtime::Scheduler& scheduler, Replica& replica, znodes::OwnerId owner,
          int32_t lease_millis, Lease::Callbacks lease_callbacks, OnLost on_lost);

  znodes::OwnerId owner() const { return owner_; }

  // Adds a record to the next batch, and returns that batch's sequence number. The batch is submitted in a later task.
  // The record's `turn` in the queue of writes lasts while the batch is on its way, even if its connection ends.
  int64_t Add(const znodes::Record& record, runtime::AdmissionQueue::Turn turn = nullptr);
  // Renews the server's lease. Any batch does that, so this submits one without records, unless a batch was started
  // within the last quarter of a lease period. A late lease is renewed more often, because the gaps between the
  // batches shorten it.
  void RenewLease();

  // Must be called when this member begins to apply a batch that this batcher has submitted.
  void OnApplied(int64_t sequence);
  // Reports all batches submitted so far as possibly lost, for example after a leader change.
  void SuspectAll();

  // Returns true if a batch that may have been lost has also failed. Until then, the member may still bring it in.
  bool IsGivenUp(int64_t sequence) const { return sequence <= std::min(last_suspected_, last_failed_); }

  // Returns when the last batch was submitted that the leader has reported as applied, or INT64_MIN.
  int64_t accepted_micros() const { return accepted_micros_; }

  const Lease& lease() const { return lease_; }

 private:
  struct Started {
    int64_t sequence = 0;
    int64_t micros = 0;
    std::vector<runtime::AdmissionQueue::Turn> turns = {};
  };
  struct Unsubmitted {
    int64_t sequence = 0;
    int32_t lease_millis = 0;
    std::string bytes;
  };

  // The batch asks for a lease of `lease_millis`, or of the usual length if that is longer.
  void StartBatch(int64_t lease_millis = 0);
  void SubmitAll();
  void Suspect(int64_t sequence);

  runtime::Clock& clock_;
  Replica& replica_;
  const znodes::OwnerId owner_;
  Lease lease_;
  const OnLost on_lost_;

  Started last_started_;
  std::vector<Unsubmitted> unsubmitted_;
  std::deque<Started> unapplied_;  // Lists the unapplied batches of the last lease period, oldest first.
  int64_t last_applied_ = 0;
  int64_t last_suspected_ = 0;
  int64_t last_failed_ = 0;
  int64_t accepted_micros_ = INT64_MIN;
  runtime::Timer submit_;
  runtime::Timer probe_;
  runtime::Timer report_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_BATCHER_H_
