// The id of a replica in its group is derived from the id of the process that hosts it.
//
//     replica.number      = process.number
//     replica.incarnation = process.incarnation * 65536 + generation
//
// The generation counts the replicas of the group that the process has hosted before. A replica that is created again,
// after a removal or on a new disk, is therefore a new node to its group, and its id still says where it is hosted.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_ID_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_ID_H_

#include <cstdint>

#include "core/types.h"

namespace lockstep::runtime {

inline constexpr uint32_t kGenerationMax = 0xffff;
inline constexpr uint32_t kProcessIncarnationMax = 0xffff;

// Requires: process.incarnation <= kProcessIncarnationMax and generation <= kGenerationMax.
constexpr NodeId ReplicaId(NodeId process, uint32_t generation) {
  return {process.number, process.incarnation << 16 | generation};
}
constexpr NodeId ProcessOf(NodeId replica) { return {replica.number, replica.incarnation >> 16}; }
constexpr uint32_t GenerationOf(NodeId replica) { return replica.incarnation & kGenerationMax; }

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_REPLICA_ID_H_
