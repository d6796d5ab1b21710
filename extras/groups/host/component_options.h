// These functions check GroupSetOptions, and derive from them the options of the components of a GroupSet.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_COMPONENT_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_COMPONENT_OPTIONS_H_

#include "absl/status/status.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/shared_log/options.h"
#include "runtime/group/group_options.h"

namespace lockstep::runtime {

// Returns InvalidArgument, naming the field, if the options are invalid.
absl::Status ValidateGroupSetOptions(const GroupSetOptions& options);

// Returns the options of the Group that runs the replica `id` of `group`.
GroupOptions MakeGroupOptions(const GroupSetOptions& options, const ReplicaOptions& replica, GroupId group, NodeId id);
MultiTransportOptions MakeTransportOptions(const GroupSetOptions& options);
SharedLogOptions MakeLogOptions(const GroupSetOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_COMPONENT_OPTIONS_H_
