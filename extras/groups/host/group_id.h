// GroupId names a Raft group among those of one cluster.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_ID_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_ID_H_

#include <cstdint>

namespace lockstep::runtime {

// A group id is any number above 0.
using GroupId = uint64_t;

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_GROUP_ID_H_
