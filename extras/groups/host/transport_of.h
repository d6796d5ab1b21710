// TransportOf gives object replicas and the placement the parts of a replica's transport that GroupTransport lacks.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_OF_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_OF_H_

#include "extras/groups/host/forwarding_transport.h"
#include "extras/groups/host/transport/replica_transport.h"
#include "runtime/group/group.h"

namespace lockstep::runtime {

// Requires: `group` is a replica of a GroupSet.
inline ReplicaTransport& TransportOf(Group& group) {
  GroupTransport* transport = &group.transport();
  while (auto* const wrapper = dynamic_cast<ForwardingTransport*>(transport)) transport = &wrapper->inner();
  return dynamic_cast<ReplicaTransport&>(*transport);
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_OF_H_
