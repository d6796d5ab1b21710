// Contender acquires and holds a lock or the leadership of an election, with the keys that etcd's clients use for them.
//
// Each contender writes the key NAME/LEASE, and the key with the lowest create revision owns the lock. That revision is
// the fencing token. A waiter watches the key just before its own, so a release wakes only one waiter.
//
// Every contender has a lease of its own, and releases the lock by revoking it. So a delayed request cannot create the
// key again after the release, and a release that fails takes effect when the lease expires.
//
// A contender that shares a lease also creates its key under a lease of its own, which makes the key unique and stops
// delayed requests in the same way. It then moves the key to the shared lease and revokes its own. It releases the lock
// by deleting the key, and keeps trying, because the shared lease does not expire.
#ifndef LOCKSTEP_SERVER_KV_CONTENDER_H_
#define LOCKSTEP_SERVER_KV_CONTENDER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "server/kv/caller.h"
#include "server/kv/lease_keeper.h"
#include "server/kv/types.h"
#include "server/kv/watch_stream.h"

namespace lockstep::kv::internal {

class Contender;

struct LockRequest {
  std::string name;
  std::string value;
  int64_t ttl_seconds = 0;
  bool waits = true;
  LeaseId shared_lease = 0;
};

struct Ownership {
  std::string key;
  LeaseId lease = 0;
  int64_t token = 0;
  std::weak_ptr<Contender> contender;

  // Returns a transaction condition that is true only while the lock is held.
  Compare Guard() const { return Compare::CreateRevision(key, Relation::kEqual, token); }
};

class Contender final : public Activity, public std::enable_shared_from_this<Contender> {
 public:
  // `events.lost` is called only after `acquired` has reported a success.
  Contender(Caller& caller, LockRequest request, LeaseEvents events, int64_t deadline, Done<Ownership> acquired);

  // Releases the lock. Errors: FailedPrecondition if the lock has already been lost or released.
  void Release(int64_t deadline, Done<Empty> done);

 private:
  void Start() override;
  void OnAborted(const absl::Status& why) override;

  void Grant();
  void Enter();
  void MoveToSharedLease();
  void Check();
  void OnChecked(const TxnResponse& response);
  // Runs `step` again if `why` is a timeout. After any other error, it aborts this Contender.
  void OnStepFailed(const absl::Status& why, void (Contender::*step)());
  // Handles the loss of this contender's key. If it was waiting for the lock, it rejoins the queue with a new lease. If
  // it held the lock, it reports the loss.
  void OnKeyLost(const absl::Status& why);
  void StopWatching();
  // Gives up the key and the contender's own lease, in the background.
  void DropLease();
  void RevokeOwnLease();

  const LockRequest request_;
  const LeaseEvents events_;
  const int64_t deadline_;
  Done<Ownership> acquired_;  // Reports the result of acquiring the lock, and is null afterwards.
  Ownership ownership_;
  int64_t expiry_micros_ = 0;
  LeaseId own_lease_ = 0;
  bool must_delete_key_ = false;  // The flag is set while the key may be attached to the shared lease.
  std::shared_ptr<LeaseKeeper> shared_keeper_;
  uint64_t subscription_ = 0;
  std::shared_ptr<LeaseKeeper> keeper_;
  std::shared_ptr<WatchStream> watch_;
  runtime::Lifetime lease_lifetime_;  // Disables the current lease's callbacks when that lease is given up.
  runtime::Lifetime watch_lifetime_;
  runtime::Timer deadline_timer_;
};

// Replaces the value that an election's leader publishes in its key. Errors: FailedPrecondition if the key no longer
// exists.
void Proclaim(Caller& caller, const Ownership& ownership, std::string value, int64_t deadline, Done<Empty> done);

// Reads the key of the current leader of election `name`.
void Leader(Caller& caller, const std::string& name, int64_t deadline, Done<GetResponse> done);

// Waits until election `name` has a leader whose key's `mod_revision` differs from `known_revision`.
class LeaderWaiter final : public Activity {
 public:
  LeaderWaiter(Caller& caller, std::string name, int64_t known_revision, int64_t deadline, Done<Record> done);

 private:
  void Start() override;
  void OnAborted(const absl::Status& why) override { Finish(Failure{why}); }

  void Check();
  void Finish(Result<Record> result);

  const std::string name_;
  const int64_t known_revision_;
  const int64_t deadline_;
  const Done<Record> done_;
  std::shared_ptr<WatchStream> watch_;
  runtime::Timer deadline_timer_;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_CONTENDER_H_
