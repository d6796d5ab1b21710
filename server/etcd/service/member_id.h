// This file converts between etcd's member ids and Raft node ids.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_

#include <cstdint>

#include "core/types.h"
#include "kvsm/members.h"

namespace lockstep::runtime {

constexpr NodeId NodeOf(uint64_t member) { return {kvsm::NumberOf(member), kvsm::IncarnationOf(member)}; }
constexpr uint64_t MemberOf(NodeId node) { return kvsm::MemberId(node.number, node.incarnation); }

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_MEMBER_ID_H_
