// TransportOf gives object replicas and the placement the parts of a replica's transport that GroupTransport lacks.
#ifndef LOCKSTEP_RUNTIME_MULTI_TRANSPORT_OF_H_
#define LOCKSTEP_RUNTIME_MULTI_TRANSPORT_OF_H_

#include "runtime/group/group.h"
#include "runtime/multi/forwarding_transport.h"
#include "runtime/multi/transport/replica_transport.h"

namespace lockstep::runtime {

// Requires: `group` is a replica of a GroupSet.
inline ReplicaTransport& TransportOf(Group& group) {
  GroupTransport* transport = &group.transport();
  while (auto* const wrapper = dynamic_cast<ForwardingTransport*>(transport)) transport = &wrapper->inner();
  return dynamic_cast<ReplicaTransport&>(*transport);
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_TRANSPORT_OF_H_
