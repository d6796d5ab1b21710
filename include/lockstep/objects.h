// Lockstep::objects stores objects of any size in replicated groups. It has the dependencies of Lockstep::node.
//
// A process hosts object groups through the state machine factory of its MultiNode:
//
//     auto node = lockstep::MultiNode::Start(options, [](const lockstep::ReplicaContext& context) {
//       return lockstep::MakeObjectReplica(context);
//     });
//
// Any process can then use them:
//
//     lockstep::Client client({"host1:8001"}, {});
//     lockstep::ObjectClient(client).Put(7, "greeting", "hello");
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_OBJECTS_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_OBJECTS_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "extras/groups/client/objects/object_client.h"
#include "extras/groups/objects/object_replica.h"
#include "lockstep/client.h"
#include "lockstep/groups.h"

namespace lockstep {

using runtime::objects::kLostWritesPrefix;
using runtime::objects::MakeObjectReplica;
using runtime::objects::ObjectOptions;
using runtime::objects::ObjectReplica;
using runtime::objects::ObjectStatus;

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_OBJECTS_H_
