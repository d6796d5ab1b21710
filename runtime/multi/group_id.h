// GroupId names a Raft group among those of one cluster.
#ifndef LOCKSTEP_RUNTIME_MULTI_GROUP_ID_H_
#define LOCKSTEP_RUNTIME_MULTI_GROUP_ID_H_

#include <cstdint>

namespace lockstep::runtime {

// A group id is any number above 0.
using GroupId = uint64_t;

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_GROUP_ID_H_
