// Line: a queue for something that many clients want and one can have. It consists of keys below a name, each under the
// lease of its owner; the oldest key has it.
//
//     name/a1  created at 7   has it
//     name/b2  created at 9   waits for the deletion of the one before it: nobody else is woken
//
// All calls with one lease share one key, on whichever member they run. These rules keep the clean-up of a failed call
// from deleting a key on which another call relies:
//
// - Every call writes the key when it enters. That write is its claim.
// - A claim on an existing key that is first in line pins the key. A call succeeds only if it has pinned the key, or if
//   it has created the key and nobody has written it since.
// - A failed call deletes the key only if it has not pinned it, and only if its own claim is still the last write.
// - A call whose key such a clean-up has deleted enters again.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LINE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LINE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "kvsm/api/kv.pb.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/watch_hub.h"

namespace lockstep::server {

// A place in a line.
struct Place {
  std::string key;
  kvsm::Revision created = 0;  // Tells it from other places under the same key.
  int64_t lease = 0;
};

class Line {
 public:
  Line(ServiceContext& context, WatchHub& hub) : context_(context), hub_(hub), look_(context.scheduler) {}

  // Takes a place below `name`, or finds the one that the lease has, and waits until it is the first. Without a lease
  // one is granted. When the call ends before, the place is given up. Errors: those of the keys; kUnknown if the lease
  // ends meanwhile.
  using Done = std::function<void(const RpcStatus& status, const Place& place, kvsm::Revision revision)>;
  void Enter(const std::string& name, const std::string& value, int64_t lease, std::shared_ptr<RpcControl> call,
             Done done);
  // From now on, a call that is not first in line ends with kStopped, and gives its place up.
  void Dismiss();
  // Returns true while a call is open, or its key may have yet to be deleted.
  bool has_waiters() const { return presence_.use_count() > 1; }

  // What `name` asks for: all keys below it.
  static std::string PrefixOf(const std::string& name) { return name + "/"; }
  // The first key behind those with this prefix, as a request says it.
  static std::string EndOf(const std::string& prefix);
  // Who is first, or waits, is for those who may read all of it.
  static kvsm::Error MayRead(const kvsm::Machine& keys, const kvsm::Asker& asker, const std::string& prefix);
  // Runs `scan`, which reads a whole line, now or in the first later time slice that has room. Many calls can become
  // ready in one event loop iteration, and their scans together would delay heartbeats. `scan` returns false if it has
  // missed the cache (kvsm/cache_misses.h), and then runs again.
  static void ScanSoon(ServiceContext& context, std::function<bool()> scan);

 private:
  class Waiter;

  // At those who came after `last`, and later at the others.
  void Look(uint64_t last);

  ServiceContext& context_;
  WatchHub& hub_;
  std::map<uint64_t, std::shared_ptr<Waiter>> waiters_;  // In the order in which they came.
  std::set<std::pair<std::string, uint64_t>> by_key_;    // Holds the key and the number of each waiter.
  uint64_t last_waiter_ = 0;
  bool dismisses_ = false;
  const std::shared_ptr<void> presence_ = std::make_shared<bool>();  // Each Waiter has a copy of this pointer.
  runtime::Timer look_;                                              // For calls that have ended.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LINE_H_
