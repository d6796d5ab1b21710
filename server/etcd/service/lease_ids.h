// LeaseIds chooses the ids of new leases on the member that proposes them.
//
// The ids derive from a random number that is drawn at each process start, not from replicated state. So they do not
// recur after a restore or --force-new-cluster has rolled the state back, and a client that still holds an old id
// cannot renew or revoke another client's lease.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_IDS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_IDS_H_

#include <cstdint>

#include "kvsm/machine.h"

namespace lockstep::server {

class LeaseIds {
 public:
  void Seed(uint64_t random) { seed_ = random; }

  // Returns a new lease id, which is always positive.
  kvsm::LeaseId Next() {
    // Multiplying by kSeedSpread keeps similar seeds from producing overlapping sequences of ids.
    const kvsm::LeaseId id = kvsm::SpreadLeaseId(seed_ * kSeedSpread + ++drawn_);
    return id != 0 ? id : Next();
  }

 private:
  static constexpr uint64_t kSeedSpread = 0xd1342543de82ef95;

  uint64_t seed_ = 0;
  uint64_t drawn_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LEASE_IDS_H_
