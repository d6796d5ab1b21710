// These functions report the metrics and the health of a process that hosts many groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_METRICS_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_METRICS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/placement.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/worker_pool.h"

namespace lockstep::runtime {

// Returns the status of all replicas, in ascending order of their groups.
std::vector<ReplicaStatus> StatusOfReplicas(const GroupSet& groups);

// Returns the metrics that docs/groups.md lists, in Prometheus's text format.
std::string MetricsOf(GroupSet& groups, const PlacementStats& placement, const WorkerPool::Stats& workers,
                      const LoopTurns& turns);

// Returns an error if the shared log is damaged or about to run out of space. It also does so, with a line for each
// group, if a replica has failed or a voter cannot serve all requests.
absl::Status HealthOf(const GroupSet& groups);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_METRICS_H_
