// Starts the runtime::Group of a simulated member, with the small size limits that the run's scenario specifies.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_SIMULATED_NODE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_SIMULATED_NODE_H_

#include <memory>

#include "absl/status/statusor.h"
#include "server/member/environment.h"
#include "server/sim/member/context.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {

// Returns `options` with the small size limits of `scenario`.
runtime::GroupOptions WithLimitsOf(const Scenario& scenario, runtime::GroupOptions options);

// Each Raft step of the node is checked. `context` and `process` outlive it.
absl::StatusOr<std::unique_ptr<server::RunningNode>> StartSimulatedNode(Context& context, Process& process,
                                                                        const server::Settings& settings,
                                                                        const runtime::GroupOptions& options,
                                                                        const server::NodeParts& parts);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_SIMULATED_NODE_H_
