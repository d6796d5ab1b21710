#include "server/common/accepted_requests.h"

#include <algorithm>

namespace lockstep::server {

bool AcceptedRequests::Accept(const PeerCalls::Source& source) {
  Origin& origin = OriginOf(source);
  if (source.id <= origin.last_withdrawn) return false;
  origin.accepted.insert(origin.accepted.end(), source.id);
  if (origin.accepted.size() > kRequestsMax) {
    origin.last_forgotten = std::max(origin.last_forgotten, *origin.accepted.begin());
    origin.accepted.erase(origin.accepted.begin());
  }
  return true;
}

void AcceptedRequests::Release(const PeerCalls::Source& source) {
  const auto at = origins_.find({source.node, source.start});
  if (source.term == term_ && at != origins_.end()) at->second.accepted.erase(source.id);
}

bool AcceptedRequests::Withdraw(const PeerCalls::Source& source) {
  Origin& origin = OriginOf(source);
  if (source.id <= origin.last_forgotten || origin.accepted.contains(source.id)) return false;
  origin.last_withdrawn = std::max(origin.last_withdrawn, source.id);
  return true;
}

AcceptedRequests::Origin& AcceptedRequests::OriginOf(const PeerCalls::Source& source) {
  if (std::exchange(term_, source.term) != source.term) origins_.clear();
  Origin& origin = origins_[{source.node, source.start}];
  origin.last_use = ++uses_;
  // An origin that has been silent while this many others started has no request under way.
  if (origins_.size() > kOriginsMax) {
    origins_.erase(std::ranges::min_element(origins_, {}, [](const auto& entry) { return entry.second.last_use; }));
  }
  return origin;
}

}  // namespace lockstep::server
