// Lockstep::groups hosts many replicated groups in one process. It has the dependencies of Lockstep::node.
//
//     auto node = lockstep::MultiNode::Start(options, [](const lockstep::ReplicaContext&) {
//       return std::make_unique<lockstep::ReplicaWithSessions<Counter>>();  // `Counter` is your own StateMachine.
//     });
//     (*node)->CreateGroup(7, "counter", {{1, 0}, {2, 0}, {3, 0}});
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_GROUPS_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_GROUPS_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "extras/groups/node/multi_node.h"
#include "lockstep/node.h"

namespace lockstep {

using runtime::AdminOptions;
using runtime::GroupId;
using runtime::GroupSet;
using runtime::MachineFactory;
using runtime::MachineReport;
using runtime::MultiNode;
using runtime::MultiNodeOptions;
using runtime::NewReplica;
using runtime::Removal;
using runtime::ReplicaContext;
using runtime::ReplicaMachine;
using runtime::ReplicaOptions;
using runtime::ReplicaPhase;
using runtime::ReplicaStatus;
using runtime::ReplicaWithSessions;

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_GROUPS_H_
