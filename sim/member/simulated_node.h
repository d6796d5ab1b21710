// Starts the runtime::Group of a simulated member, with the small size limits that the run's scenario specifies.
#ifndef LOCKSTEP_SIM_MEMBER_SIMULATED_NODE_H_
#define LOCKSTEP_SIM_MEMBER_SIMULATED_NODE_H_

#include <memory>

#include "absl/status/statusor.h"
#include "server/member/environment.h"
#include "sim/member/context.h"

namespace lockstep::sim::member {

// The node adds each of its Raft steps to the simulation's counters and digest. `context` and `env` outlive it.
absl::StatusOr<std::unique_ptr<runtime::RunningNode>> StartSimulatedNode(
    Context& context, uint32_t server, runtime::MemberEnvironment& env, std::unique_ptr<runtime::Network> network,
    const runtime::Settings& settings, const runtime::GroupOptions& options, const runtime::NodeParts& parts);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_SIMULATED_NODE_H_
