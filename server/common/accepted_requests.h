// AcceptedRequests records which forwarded requests a leader has accepted in its term. A follower whose connection has
// broken can thus withdraw a request that never arrived, and send it again without having it carried out twice.
#ifndef LOCKSTEP_SERVER_COMMON_ACCEPTED_REQUESTS_H_
#define LOCKSTEP_SERVER_COMMON_ACCEPTED_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/container/btree_set.h"
#include "core/types.h"
#include "server/common/peer_calls.h"

namespace lockstep::server {

// Accept and Withdraw require that this node leads in `source.term`.
class AcceptedRequests {
 public:
  static constexpr size_t kRequestsMax = 16'384;  // This many requests of each origin are remembered.
  static constexpr size_t kOriginsMax = 256;      // Each start of a follower is an origin.

  // Records the request and returns true, unless it may have been withdrawn.
  bool Accept(const PeerCalls::Source& source);
  // Notes that an accepted request has ended without an effect.
  void Release(const PeerCalls::Source& source);
  // Returns true if the request has had no effect. Accept then refuses it, and all earlier ones of its origin.
  bool Withdraw(const PeerCalls::Source& source);

 private:
  struct Origin {
    absl::btree_set<uint64_t> accepted;
    uint64_t last_forgotten = 0;  // Requests up to this id may have been accepted without being listed.
    uint64_t last_withdrawn = 0;
    uint64_t last_use = 0;
  };

  Origin& OriginOf(const PeerCalls::Source& source);

  Term term_ = 0;
  uint64_t uses_ = 0;
  std::map<std::pair<NodeId, uint64_t>, Origin> origins_;  // The key is a node and its start.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_ACCEPTED_REQUESTS_H_
