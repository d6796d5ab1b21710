// This file converts between etcd's member ids and Raft node ids, and names new members.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_

#include <algorithm>
#include <cstdint>

#include "core/types.h"
#include "kvsm/members.h"
#include "server/telemetry/hex_id.h"

namespace lockstep::server {

constexpr NodeId NodeOf(uint64_t member) { return {kvsm::NumberOf(member), kvsm::IncarnationOf(member)}; }
constexpr uint64_t MemberOf(NodeId node) { return kvsm::MemberId(node.number, node.incarnation); }

// Returns the id of a member that joins as `number`. An older copy of the cluster issues the same numbers again, so 20
// bits of `random` keep its members from passing for the real ones. The bits above them repeat the number, so that
// a later member has a higher id.
constexpr uint64_t NewMemberId(uint32_t number, uint64_t random) {
  constexpr int kRandomBits = 20;
  const uint32_t rank = std::min(number, UINT32_MAX >> kRandomBits);
  return kvsm::MemberId(number, rank << kRandomBits | static_cast<uint32_t>(random >> (64 - kRandomBits)));
}

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_
